import { Cidr, IpAddress, type IpFamily } from "../base/mod.ts";
import {
  addRoute,
  Connection,
  dumpAddresses,
  dumpLinks,
  dumpRoutes,
  getRoute,
  type Link,
  NetlinkError,
  type NextHop,
  type Route,
  RT_TABLE_MAIN,
} from "../lib/netlink/mod.ts";
import { GATEWAY_PREFIX6, isSummaryRoute } from "../protocol/mod.ts";
import { connected, type Host, isHostInterface, POD_BRIDGE } from "./access/mod.ts";
import {
  dumpRoutesInSubnets,
  guardRoutes,
  isGuardRoute,
  mergePrefixes,
  planSubnetGuard,
  subnetsOfFamily,
} from "./filters/mod.ts";
import { type DesiredSubnets, endpointOfAlias } from "./round/mod.ts";

/** The address that a host would send from. */
export type SourceAddress =
  | { readonly kind: "found"; readonly address: string }
  /** The host has several, and a person has to choose. Empty: the host has none. */
  | { readonly kind: "ambiguous"; readonly choices: readonly SourceChoice[] };

/** An address of the host. */
export interface SourceChoice {
  /** As text. */
  readonly address: string;
  /** The interface that has it, or that its route leaves by. */
  readonly interfaceName: string;
}

/** A network interface of the host. */
export interface UnderlayInterface {
  /** `eth0`. */
  readonly name: string;
  /** Its hardware address; tunnels have none. */
  readonly mac: string | null;
  /** Its addresses that are valid beyond the link, except temporary ones; prefix lengths are in bits. */
  readonly addresses: readonly { readonly address: string; readonly prefixLength: number }[];
}

/** Maximum number of routes of a host: every node's are in the cluster's state, and more are of no use. */
export const MAX_HOST_ROUTES = 256;

/** `RT_SCOPE_UNIVERSE`: an address that is good beyond its link. */
const SCOPE_UNIVERSE = 0;

/** Addresses that no host has (RFC 5737, RFC 3849), to ask for the route of a packet to the outside. */
const OUTSIDE: Readonly<Record<IpFamily, string>> = { 4: "203.0.113.1", 6: "2001:db8::1" };

/** Addresses that are out of use (RFC 7526, RFC 7343), and in no example: only a default route leads to them. */
const NOWHERE: Readonly<Record<IpFamily, string>> = { 4: "192.88.99.1", 6: "2001:10::1" };

/** RFC 3927 and RFC 4291. */
const LINK_LOCAL: Readonly<Record<IpFamily, Cidr>> = {
  4: Cidr.parse("169.254.0.0/16"),
  6: Cidr.parse("fe80::/10"),
};

/** Types of routes that lead nowhere a workload could be. */
const IRRELEVANT: ReadonlySet<Route["type"]> = new Set(["broadcast", "multicast", "unspec"]);

/**
 * The source address of packets to a target, or, without one, of the default route. Where there is
 * no default route, the host's only address.
 */
export function sourceAddressFor(host: Host, target: string | null): SourceAddress {
  return inHost(host, (connection, links) => {
    if (target !== null) {
      const source = sourceTo(connection, IpAddress.parse(target), undefined);
      if (source !== null && !isLoopback(source) && !isLinkLocal(source)) {
        return { kind: "found", address: `${source}` };
      }
      return choose(globalAddresses(connection, links));
    }
    for (const family of [4, 6] as const) {
      const hops = defaultNextHops(connection, family);
      const choices = hops.flatMap(({ index, gateway }) => {
        // The source towards a link-local gateway is link-local too, and no other host can reach that.
        const destination = gateway?.family === family && !isLinkLocal(gateway)
          ? gateway
          : IpAddress.parse(OUTSIDE[family]);
        const source = sourceTo(connection, destination, index);
        const interfaceName = links.get(index)?.name ?? `ifindex ${index}`;
        return source === null || isLinkLocal(source)
          ? []
          : [{ address: `${source}`, interfaceName }];
      });
      if (choices.length > 0) return choose(choices);
    }
    return choose(globalAddresses(connection, links));
  });
}

/** The source address of packets to the outside; null: there is no route. It reads neither links nor routes, so it is cheap. */
export function uplinkAddress(host: Host, family: IpFamily): string | null {
  const source = connected(
    host,
    (connection) => sourceTo(connection, IpAddress.parse(NOWHERE[family]), undefined),
  );
  return source === null || isLoopback(source) || isLinkLocal(source) ? null : `${source}`;
}

/**
 * Routes of the host that overlap a pool of addresses. A subnet there would cut the host off from the
 * destinations of these routes. Default and summary routes and our own routes are left out.
 *
 * @returns at most 256 prefixes in ascending order, none within a wider one; if there were more, the
 *   narrowest have been widened
 */
export function hostRoutes(host: Host, pool: Cidr): readonly string[] {
  return inHost(host, (connection, links) => {
    const isOurs = ({ index }: NextHop) =>
      endpointOfAlias(links.get(index)?.alias ?? null) !== null;
    const routes = connection.dump(dumpRoutes({ family: pool.family })).filter((route) =>
      !isSummaryRoute(route.destination) && !IRRELEVANT.has(route.type) &&
      route.destination.overlaps(pool) && !route.nextHops.some(isOurs) && !isGuardRoute(route)
    );
    const prefixes = routes.map(({ destination }) => destination);
    return mergePrefixes(prefixes, MAX_HOST_ROUTES).map(String);
  });
}

/** The /64s of the host's own IPv6 addresses. A network with such a prefix would cut the cluster off from that LAN. */
export function hostPrefixes6(host: Host): readonly string[] {
  const addresses = inHost(host, globalAddresses).map(({ address }) => IpAddress.parse(address));
  const gateways = Cidr.parse(GATEWAY_PREFIX6);
  const own = addresses.filter((address) => address.family === 6 && !gateways.contains(address));
  return [...new Set(own.map((address) => `${Cidr.containing(address, 64)}`))].sort();
}

/**
 * Adds the routes that close these subnets, on a host that has none of them, as after a boot. The reconciler takes them
 * over with its first round.
 */
export function closeSubnets(host: Host, all: DesiredSubnets): void {
  connected(host, (connection) => {
    for (const family of all.prefixes6 === undefined ? [4] as const : [4, 6] as const) {
      const subnets = subnetsOfFamily(all, family);
      const routes = connection.dump(dumpRoutesInSubnets(subnets, family));
      if (routes.some(isGuardRoute)) continue;
      const guard = planSubnetGuard(subnets, routes, connection.dump(dumpLinks()));
      const closing = guardRoutes(guard, subnets, connection.dump(dumpAddresses({ family })));
      // A kernel without IPv6 sends none.
      const failure = connection.batch(closing.map((route) => addRoute(route)))
        .find((error) => error !== null && error.code !== "EOPNOTSUPP");
      if (failure) throw failure;
    }
  });
}

/**
 * The largest packet, in bytes, that the host's underlay carries: the minimum of the link of its VTEP address
 * and the routes to its peers, learned path MTUs included.
 *
 * @param peers VTEP addresses of the other members, as far as they are known
 */
export function underlayMtu(host: Host, vtepAddress: string, peers: readonly string[]): number {
  return inHost(host, (connection, links) => {
    const mtus: number[] = [];
    const addresses = connection.dump(dumpAddresses());
    for (const { index, address } of addresses) {
      const link = links.get(index);
      if (`${address}` === vtepAddress && link?.loopback === false) mtus.push(link.mtuBytes);
    }
    for (const peer of peers) {
      const route = routeTo(connection, IpAddress.parse(peer), undefined);
      const hops = (route?.nextHops ?? []).flatMap(({ index }) => links.get(index) ?? []);
      // A peer on this very host sets no limit.
      for (const link of hops.filter(({ loopback }) => !loopback)) {
        mtus.push(Math.min(route?.mtuBytes ?? link.mtuBytes, link.mtuBytes));
      }
    }
    if (mtus.length > 0) return Math.min(...mtus);
    // A VTEP address on the loopback link, and no peer yet: any link may be the way.
    const others = [...links.values()].filter((link) =>
      link.up && !link.loopback && !leadsInside(link)
    );
    return Math.min(65_535, ...others.map(({ mtuBytes }) => mtuBytes));
  });
}

/** The name of an interface that has one of these addresses, and is down or has no carrier; or null. */
export function deadInterface(host: Host, wanted: readonly string[]): string | null {
  return inHost(host, (connection, links) => {
    const ips = wanted.map((text) => IpAddress.parse(text));
    return connection.dump(dumpAddresses())
      .filter(({ address }) => ips.some((ip) => ip.equals(address)))
      .map(({ index }) => links.get(index))
      .find((link) => link?.lowerUp === false)?.name ?? null;
  });
}

/** The interfaces of the host, without those that lead to networks and pods. */
export function hostInterfaces(host: Host): readonly UnderlayInterface[] {
  return inHost(host, (connection, links) => {
    const usable = connection.dump(dumpAddresses()).filter((
      { address, scope, tentative, temporary },
    ) => scope === SCOPE_UNIVERSE && !tentative && !temporary && !isLinkLocal(address));
    const byLink = Map.groupBy(usable, ({ index }) => index);
    return [...links.values()].filter((link) => !leadsInside(link)).map((
      { index, name, address: mac },
    ) => ({
      name,
      mac,
      addresses: (byLink.get(index) ?? []).map(({ address, prefixLength }) => (
        { address: `${address}`, prefixLength }
      )),
    }));
  });
}

/** The addresses that the host does not reach by its interface on a network, or by its pods' bridge. */
export function outsideOverlay(host: Host, addresses: readonly IpAddress[]): readonly IpAddress[] {
  return inHost(
    host,
    (connection, links) =>
      addresses.filter((address) =>
        !routeTo(connection, address, undefined)?.nextHops
          .flatMap(({ index }) => links.get(index) ?? []).some((link) =>
            leadsInside(link) || endpointOfAlias(link.alias) !== null
          )
      ),
  );
}

/** Such a link is never the underlay, and its address is not one of the node. */
function leadsInside(link: Link): boolean {
  return isHostInterface(link) || link.name === POD_BRIDGE;
}

function inHost<T>(
  host: Host,
  action: (connection: Connection, links: ReadonlyMap<number, Link>) => T,
): T {
  return connected(host, (connection) => {
    const links = connection.dump(dumpLinks());
    return action(connection, new Map(links.map((link) => [link.index, link])));
  });
}

/** Null when there is no route. */
function routeTo(
  connection: Connection,
  destination: IpAddress,
  index: number | undefined,
): Route | null {
  try {
    return connection.get(getRoute(index === undefined ? { destination } : { destination, index }));
  } catch (error) {
    // ENETUNREACH, EHOSTUNREACH, or the error of a route of type blackhole or prohibit.
    if (error instanceof NetlinkError) return null;
    throw error;
  }
}

/** In the place of a temporary address, the one from which the kernel has made it. */
function sourceTo(
  connection: Connection,
  destination: IpAddress,
  index: number | undefined,
): IpAddress | null {
  const source = routeTo(connection, destination, index)?.preferredSource ?? null;
  if (source === null) return null;
  const addresses = connection.dump(dumpAddresses({ family: source.family }));
  const own = addresses.find(({ address }) => address.equals(source));
  if (own?.temporary !== true) return source;
  const subnet = Cidr.containing(source, own.prefixLength);
  return addresses.find(({ index, address, temporary }) =>
    index === own.index && !temporary && subnet.contains(address)
  )?.address ?? source;
}

/**
 * Next hops of the default routes with the lowest metric. With `net.ipv4.nexthop_compat_mode=0` the kernel
 * lists a route by a next hop object (`ip nexthop`) without its next hops: then the next hop of a packet to
 * the outside.
 */
function defaultNextHops(connection: Connection, family: IpFamily): readonly NextHop[] {
  const defaults = connection.dump(dumpRoutes({ family, table: RT_TABLE_MAIN })).filter((route) =>
    route.destination.prefixLength === 0 && route.type === "unicast"
  );
  const lowest = Math.min(...defaults.map(({ metric }) => metric));
  const hops = defaults.filter(({ metric }) => metric === lowest)
    .flatMap(({ nextHops }) => nextHops);
  if (defaults.length === 0 || hops.length > 0) return hops;
  return routeTo(connection, IpAddress.parse(OUTSIDE[family]), undefined)?.nextHops ?? [];
}

function globalAddresses(
  connection: Connection,
  links: ReadonlyMap<number, Link>,
): readonly SourceChoice[] {
  return connection.dump(dumpAddresses()).flatMap(({ index, address, scope, temporary }) => {
    const link = links.get(index);
    const usable = scope === SCOPE_UNIVERSE && !temporary && link?.up === true && !link.loopback &&
      !isLinkLocal(address) && endpointOfAlias(link.alias) === null && !leadsInside(link);
    return usable ? [{ address: `${address}`, interfaceName: link.name }] : [];
  });
}

function choose(choices: readonly SourceChoice[]): SourceAddress {
  const addresses = [...new Set(choices.map(({ address }) => address))];
  const [only] = addresses;
  if (only !== undefined && addresses.length === 1) return { kind: "found", address: only };
  return { kind: "ambiguous", choices };
}

function isLinkLocal(address: IpAddress): boolean {
  return LINK_LOCAL[address.family].contains(address);
}

function isLoopback(address: IpAddress): boolean {
  return address.family === 4 ? address.value >> 24n === 127n : address.value === 1n;
}
