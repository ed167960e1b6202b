/**
 * A host has no route into a network. What its own programs send to a workload's address would take the default route,
 * in the clear. So every host closes the subnets of all networks, with an `unreachable` route and with a table.
 *
 * The route gives a program its error at once, and outlasts `nft flush ruleset`. The table stops what goes round the
 * main routing table, such as routing rules of a VPN and sockets that are bound to a device. An interface on a network
 * has an `accept` beside that of `lo`, and its own routes have a lower metric: see `host_interfaces`.
 *
 * Two kinds of addresses stay open, because closing them could cut the host off from its cluster: those of members, and
 * those to which the host has a route of its own. Managers give no new network such addresses.
 */
import { addressBits, Cidr, type IpAddress, type IpFamily } from "../../base/mod.ts";
import {
  addressField,
  type Dump,
  dumpRoutes,
  filterDump,
  type InterfaceAddress,
  type Link,
  type NewRoute,
  type NftRule,
  type NftTable,
  type NftTableId,
  packetField,
  prefixSet,
  type Route,
  RT_TABLE_MAIN,
} from "../../lib/netlink/mod.ts";
import { isSummaryRoute } from "../../protocol/mod.ts";
import { HOOKS, isHostInterface, lanBridges, POD_BRIDGE } from "../access/mod.ts";
import type { DesiredSubnets } from "../round/mod.ts";
import { dropRules } from "./prefix_drops.ts";
import { mergePrefixes, prefixFinder, subtractPrefixes } from "./prefixes.ts";

/** The table of each family. */
export const SUBNET_TABLES: Readonly<Record<IpFamily, NftTableId>> = {
  4: { family: "ip", name: "agent_subnets" },
  6: { family: "ip6", name: "agent_subnets" },
};

/** Marks the routes as ours. Every other route to the same prefix goes first. */
const METRIC = 0xff41474e;

/** Minimum length of a summary route. A shorter one is a default route, or a VPN's half of one. */
const MIN_SUMMARY_LENGTH = 8;

/** What a host closes. */
export interface SubnetGuard {
  /** Disjoint. */
  readonly closed: readonly Cidr[];
  /** What is closed only to its containers. */
  readonly forwarded: readonly Cidr[];
  /** The rest of the subnets lies in these: addresses of members, and what the host has a route to. */
  readonly open: readonly Cidr[];
  /** Routes of the host that keep a part of the subnets open, other than a LAN. */
  readonly overlaps: readonly Cidr[];
  /** The host's routes into the subnets that leave by an interface. */
  readonly own: readonly OwnRoute[];
}

/** A route that is not the agent's. */
export interface OwnRoute {
  readonly prefix: Cidr;
  readonly interfaceName: string;
  /** That interface is the bridge of a container runtime. */
  readonly isOfRuntime?: true;
}

/** The subnets of one family, all in `prefixes`. */
export function subnetsOfFamily(
  { prefixes6 = [], ...ofIpv4 }: DesiredSubnets,
  family: IpFamily,
): DesiredSubnets {
  return family === 4 ? ofIpv4 : { prefixes: prefixes6, memberAddresses: [] };
}

/** Makes a function that tells whether the guard depends on the routes to a prefix. */
export function guardedFinder(
  { prefixes, forwarded = [], routedHere = [] }: DesiredSubnets,
): (prefix: Cidr) => boolean {
  return prefixFinder(
    [...prefixes, ...forwarded, ...routedHere].map((prefix) => Cidr.parse(prefix)),
  );
}

/** Asks for the routes that the guard depends on, and for its own. It keeps no others: a router has a million. */
export function dumpRoutesInSubnets(subnets: DesiredSubnets, family: IpFamily): Dump<Route> {
  const isInSubnets = guardedFinder(subnets);
  // A kernel without IPv6 answers with the routes of all its families.
  return filterDump(
    dumpRoutes({ family }),
    (route) =>
      route.destination.family === family &&
      (isGuardRoute(route) || isInSubnets(route.destination)),
  );
}

/**
 * What to close on a host with these routes. Pure.
 *
 * @param links the host's, read after the routes
 * @param pods the prefixes of this host's pods
 */
export function planSubnetGuard(
  desired: DesiredSubnets,
  routes: readonly Route[],
  links: readonly Link[],
  pods: readonly string[] = [],
): SubnetGuard {
  const { prefixes, memberAddresses, lans = [], routedHere = [], forwarded = [] } = desired;
  const parse = (prefix: string) => Cidr.parse(prefix);
  const subnets = prefixes.map(parse);
  const [isInSubnets, isOfPods] = [guardedFinder(desired), prefixFinder(pods.map(parse))];
  const byIndex = new Map(links.map((link) => [link.index, link]));
  // The routes of a link that is gone have gone with it.
  const isOurs = ({ destination, nextHops }: Route) =>
    nextHops.some(({ index }) => {
      const link = byIndex.get(index);
      return link === undefined || isHostInterface(link) ||
        link.name === POD_BRIDGE && isOfPods(destination);
    });
  const ownLans = routedHere.map(parse);
  const withSource = (desired.withSource ?? []).map(parse);
  const foreign = [
    ...routes.filter((route) =>
      leadsSomewhere(route) && isInSubnets(route.destination) && !isOurs(route)
    ).flatMap((route) => countingParts(route, ownLans)),
    ...routes.filter((route) => isDefaultRoute(route) && !isOurs(route)).flatMap((route) =>
      withSource.filter((one) => one.overlaps(route.destination))
        .map((destination) => ({ ...route, destination }))
    ),
  ];
  const toLans = lanBridges(links);
  const wayBy = ({ name, info }: Link): Omit<OwnRoute, "prefix"> => ({
    interfaceName: name,
    ...(info?.kind === "bridge" && !toLans.includes(name) && { isOfRuntime: true }),
  });
  const routed = foreign.map(({ destination }) => destination);
  const open = [
    ...mergePrefixes(routed, Infinity),
    ...memberAddresses.map((ip) => parse(`${ip}/32`)),
  ];
  const isInNetworks = prefixFinder(subtractPrefixes(subnets, lans.map(parse)));
  return {
    closed: subtractPrefixes(subnets, open),
    forwarded: subtractPrefixes(forwarded.map(parse), open),
    open,
    overlaps: mergePrefixes(routed.filter(isInNetworks), Infinity),
    own: foreign.filter(({ type }) => type === "unicast").flatMap(({ destination, nextHops }) =>
      nextHops.flatMap(({ index }) => byIndex.get(index) ?? [])
        .map((link) => ({ prefix: destination, ...wayBy(link) }))
    ),
  };
}

/** A summary route names no address that is in use. But it is the way to a LAN that a person has routed by this host. */
function countingParts(route: Route, ownLans: readonly Cidr[]): readonly Route[] {
  const { destination } = route;
  if (!isSummaryRoute(destination)) return [route];
  return ownLans.filter((lan) => lan.overlaps(destination))
    .map((lan) =>
      lan.prefixLength > destination.prefixLength ? { ...route, destination: lan } : route
    );
}

/** Whether it is a default route, or a VPN's half of one. It is the way only to a prefix with a fixed source. */
export function isDefaultRoute({ type, destination }: Route): boolean {
  return type === "unicast" && destination.prefixLength < MIN_SUMMARY_LENGTH;
}

/** Whether a route may name addresses that are in use outside the networks. */
export function leadsSomewhere({ type, destination }: Route): boolean {
  return (type === "unicast" || type === "local") && destination.prefixLength >= MIN_SUMMARY_LENGTH;
}

/**
 * The routes that close a guard's prefixes. Pure.
 *
 * Docker chooses no subnet for a bridge that overlaps a route with the scope of a link. Only subnets get that scope: routes may
 * cover all of Docker's pools.
 *
 * No route is narrower than the prefix of an own address. While its link is down, that prefix is not open yet. A narrower route
 * would hide the link's own, and the kernel would refuse a gateway there until the next round. The exception is a prefix with a
 * member in it, which may lie behind the default route.
 *
 * @param addresses the host's
 */
export function guardRoutes(
  { closed, open }: SubnetGuard,
  { routed = [] }: DesiredSubnets,
  addresses: readonly Pick<InterfaceAddress, "address" | "prefixLength">[],
): readonly NewRoute[] {
  const [isOpen, isClosed] = [prefixFinder(open), prefixFinder(closed)];
  const isAround = (address: IpAddress) => isOpen(new Cidr(address, addressBits(address.family)));
  const hosts = addresses.map(({ address }) => new Cidr(address, addressBits(address.family)));
  const hasMember = prefixFinder(subtractPrefixes(open, hosts));
  const own = mergePrefixes(
    addresses.filter(({ address }) => isAround(address))
      .map(({ address, prefixLength }) => Cidr.containing(address, prefixLength))
      .filter((prefix) => !isSummaryRoute(prefix) && isClosed(prefix) && !hasMember(prefix)),
    Infinity,
  );
  // A prefix that reaches beyond the subnets is closed by the table alone.
  const isWithin = (prefix: Cidr) => subtractPrefixes([prefix], [...closed, ...open]).length === 0;
  const all = [...subtractPrefixes(closed, own), ...own.filter(isWithin)];
  const subnets = subtractPrefixes(all, routed.map((prefix) => Cidr.parse(prefix)));
  const rest = routed.length === 0 ? [] : subtractPrefixes(all, subnets);
  return [
    ...subnets.map(guardRoute),
    ...rest.map((prefix) => ({ ...guardRoute(prefix), hasLinkScope: false })),
  ];
}

/** The route that closes a subnet. */
export function guardRoute(destination: Cidr): NewRoute {
  return { destination, type: "unreachable", hasLinkScope: true, metric: METRIC };
}

/** Whether a route of the host is one of {@linkcode guardRoutes}. */
export function isGuardRoute({ type, metric, table }: Route): boolean {
  return type === "unreachable" && metric === METRIC && table === RT_TABLE_MAIN;
}

/**
 * The table that closes these prefixes of one family; null when there are none. Pure.
 *
 * @param passing the packets that may leave all the same
 */
export function subnetTable(
  closed: readonly Cidr[],
  passing: readonly NftRule[] = [],
): NftTable | null {
  const family = closed[0]?.family;
  if (family === undefined) return null;
  const { saddr, daddr } = addressField[family];
  const set = prefixSet("closed", closed, family);
  return {
    ...SUBNET_TABLES[family],
    sets: [set],
    chains: [{
      ...HOOKS.host.subnets,
      rules: [
        ...passing.map((rule): NftRule => [...rule, "accept"]),
        [{ field: packetField.oifname, is: "lo" }, "accept"],
        ...dropRules([daddr, saddr], set.name, closed),
      ],
    }],
  };
}
