/**
 * The routes of a network, on the interface of each of its endpoints:
 *
 * ```
 * 192.168.7.0/24 via 10.64.0.5 dev eth0 metric 4278095 onlink
 * 10.64.9.0/24 dev eth0 metric 4278095                 # each other subnet of a network that has grown
 * 224.0.0.0/4 dev eth0 metric 4278095                  # these three on a network with multicast
 * 255.255.255.255 dev eth0 metric 4278095
 * ff00::/8 dev eth0 table local metric 255
 * 10.64.0.0/25 dev eth0 metric 4278095 mtu 1416        # each half of its own subnet, while the MTU shrinks
 * ```
 *
 * The metric marks them as ours. Every other route stays as it is, and goes first if it is for the same prefix.
 */
import { Cidr, IpAddress } from "../../base/mod.ts";
import {
  appendRoute,
  deleteRoute,
  replaceRoute,
  type Request,
  type Route,
  RT_TABLE_LOCAL,
  RT_TABLE_MAIN,
} from "../../lib/netlink/mod.ts";
import type { ProjectedNetwork } from "../../model/mod.ts";
import { IPV4_GROUPS } from "../../protocol/mod.ts";
import { type DesiredEndpoint, type DesiredRoute, type Mtus, routeMtuOn } from "../round/mod.ts";

/** Above the metrics that people and network managers choose, and below that of a host's `unreachable` routes. */
export const ROUTE_METRIC = 0x41474f;

const IPV6_GROUPS = Cidr.parse("ff00::/8");

/** Without them, a program that names no interface sends to the way out, and joins its groups there. */
export function multicastRoutes({ subnet6 }: ProjectedNetwork): readonly DesiredRoute[] {
  return [...IPV4_GROUPS, ...subnet6 === undefined ? [] : [`${IPV6_GROUPS}`]]
    .map((prefix) => ({ prefix }));
}

/** Whether a route is one of {@linkcode multicastRoutes}. */
export function isMulticastRoute({ prefix }: DesiredRoute): boolean {
  return prefix === `${IPV6_GROUPS}` || IPV4_GROUPS.includes(prefix);
}

/**
 * The routes of an endpoint on this link, with the MTU that they need. The kernel's routes to the endpoint's own subnets are not ours to change,
 * so two halves override each. Multicast routes get no MTU: several networks share their prefixes, and an update would reorder them.
 */
export function endpointRoutes(
  endpoint: DesiredEndpoint,
  link: Pick<Mtus, "mtuBytes"> = endpoint,
): readonly DesiredRoute[] {
  const { ip, prefixLength, ip6, routes = [] } = endpoint;
  const mtu = routeMtuOn(link, endpoint);
  if (mtu.mtuBytes === undefined) return routes;
  return [...routes, ...halvesOf(ip, prefixLength), ...ip6 === undefined ? [] : halvesOf(ip6, 64)]
    .map((route) => isMulticastRoute(route) ? route : { ...route, ...mtu });
}

function halvesOf(ip: string, prefixLength: number): readonly DesiredRoute[] {
  const subnet = Cidr.containing(IpAddress.parse(ip), prefixLength);
  return [0n, subnet.size / 2n].map((offset) => ({
    prefix: `${new Cidr(subnet.at(offset), prefixLength + 1)}`,
  }));
}

/** The kernel gives each interface a route to IPv6's groups, in the local table with the metric 256. Ours has to go first. */
function placeOf(destination: Cidr): { readonly table: number; readonly metric: number } {
  return destination.equals(IPV6_GROUPS)
    ? { table: RT_TABLE_LOCAL, metric: 255 }
    : { table: RT_TABLE_MAIN, metric: ROUTE_METRIC };
}

/** What is due on one interface. */
export interface RouteChanges {
  /** A route that has a different router or MTU is replaced in one step, so no packet takes the default route meanwhile. */
  readonly replaced: readonly (DesiredRoute & { readonly hasNewMtu?: true })[];
  /** Prefixes. */
  readonly deleted: readonly string[];
}

/** Whether a route is one of ours on an endpoint's interface. */
export function isEndpointRoute({ type, destination, metric, table }: Route): boolean {
  const place = placeOf(destination);
  // A kernel without `CONFIG_IPV6_MULTIPLE_TABLES` has all routes of IPv6 in the main table.
  return type === "unicast" && metric === place.metric &&
    [place.table, RT_TABLE_MAIN].includes(table);
}

/**
 * Compares the routes by one interface with what they should be; null when they are right. Pure.
 *
 * @param found ours in the interface's namespace
 */
export function planRouteChanges(
  wanted: readonly DesiredRoute[],
  found: readonly Route[],
  index: number,
): RouteChanges | null {
  const existing = new Map(
    found.filter(({ nextHops }) => nextHops[0]?.index === index)
      .map((route) => [`${route.destination}`, route]),
  );
  const replaced = wanted.flatMap((route): RouteChanges["replaced"] => {
    const old = existing.get(route.prefix);
    if (old === undefined || old.nextHops[0]?.gateway?.toString() !== route.via) return [route];
    return (old.mtuBytes ?? undefined) === route.mtuBytes ? [] : [{ ...route, hasNewMtu: true }];
  });
  for (const { prefix } of wanted) existing.delete(prefix);
  const deleted = [...existing.keys()];
  return replaced.length + deleted.length === 0 ? null : { replaced, deleted };
}

/** The requests for the interface with this ifindex. New routes come first: they may take over from those that go. */
export function routeRequests({ replaced, deleted }: RouteChanges, index: number): Request[] {
  const key = (to: string) => {
    const destination = Cidr.parse(to);
    return { destination, index, ...placeOf(destination) };
  };
  return [
    ...replaced.map(({ prefix, via, mtuBytes, hasNewMtu }) => {
      const route = { ...key(prefix), ...(mtuBytes !== undefined && { mtuBytes }) };
      // A workload can be on several networks with multicast. The first keeps it.
      if (via === undefined) return hasNewMtu ? replaceRoute(route) : appendRoute(route);
      // With `onlink`, the route does not depend on the one to the subnet, which is the workload's to change.
      return replaceRoute({ ...route, gateway: IpAddress.parse(via), onLink: true });
    }),
    ...deleted.map((prefix) => deleteRoute(key(prefix))),
  ];
}

/** As commands of iproute2. */
export function formatRouteChanges({ replaced, deleted }: RouteChanges): string {
  return [
    ...replaced.map(({ prefix, via, mtuBytes, hasNewMtu }) =>
      `route ${via || hasNewMtu ? "replace" : "append"} ${prefix}` + (via ? ` via ${via}` : "") +
      (mtuBytes ? ` mtu ${mtuBytes}` : "")
    ),
    ...deleted.map((prefix) => `route delete ${prefix}`),
  ].join(", ");
}
