/**
 * Keeps subnets, routes, pod ranges and service ranges apart from each other, from the pool and from hosts' addresses.
 * Each rule holds whichever of the two comes second.
 *
 * A host may have an address in a route only if that is a LAN, and the address is not public. Then it is the routing host,
 * or one of its site in a cluster with several. With one site, a LAN that has further hosts is the underlay.
 * The route of a spoke means nothing to the hosts of other spokes.
 *
 * The real prefix of a mapped route is kept apart from the same prefixes, but not from hosts, and not from other real prefixes.
 */
import { Cidr, hostOf, present } from "../../../base/mod.ts";
import type { Network, NetworkRoute, Node } from "../../../model/mod.ts";
import {
  isLan,
  isMapped,
  knowEachOther,
  routersOf,
  scopeOf,
  siteOf,
  type Spoke,
  spokeOf,
  subnetsOf,
} from "../../../protocol/mod.ts";
import { isInside } from "../networks/ipam.ts";
import { requireOutsideSubnets6 } from "../networks/ipv6.ts";
import { formatIpv4Prefix, type Ipv4Prefix, prefixSize } from "../networks/prefix_index.ts";
import { addressesOf } from "../nodes/host_routes.ts";
import { reject } from "../rejected.ts";
import { ipv4Number, type Tables } from "../tables.ts";
import { ipv4Prefix } from "./route_table.ts";

const EVERYWHERE: Ipv4Prefix = { start: 0, length: 0 };

/** A member, or a host that is about to be one. */
type Placed = Pick<Node, "id" | "facts" | "site" | "isSpoke" | "publicAddresses">;

/** A prefix that a network has. */
interface Claim {
  readonly kind: "subnet" | "route" | "pod range" | "device range" | "service range";
  readonly prefix: string;
  readonly network: Network;
}

/** An IPv4 address of a host. */
interface HostAddress {
  readonly address: string;
  readonly number: number;
  readonly isPublic: boolean;
}

/** One specification may compare 2,000 routes with as many nodes. Objects of the state never change. */
const parsedAddresses = new WeakMap<Placed, readonly HostAddress[]>();

/** Checks that no network has any part of a prefix. @throws {Rejected} naming the one that has */
export function requireUnclaimed(tables: Tables, prefix: string, field: string): void {
  requireOutsideClaims(tables, prefix, field);
  requireOutsideRealPrefixes(tables, prefix, field);
}

/** The same for a real prefix, which may overlap others of its kind. @throws {Rejected} */
export function requireOutsideClaims(tables: Tables, prefix: string, field: string): void {
  const claim = claimOn(tables, ipv4Prefix(prefix));
  if (claim !== null) rejectOverlap(prefix, claim, field);
}

/** Checks that a route or a range leaves the pool to future networks. @throws {Rejected} when it does not */
export function requireOutsidePool(tables: Tables, prefix: string, field: string): void {
  const { addressPool } = tables.requireCluster().settings;
  if (!overlap(prefix, addressPool)) return;
  reject(
    "subnet-taken",
    `${prefix} overlaps the pool ${addressPool}, from which networks get their subnets. ` +
      "Choose a different one, or change the setting address-pool",
    { field },
  );
}

/** The reverse of {@linkcode requireOutsidePool}. @throws {Rejected} naming the route or the range */
export function requirePoolFree(tables: Tables, pool: string, field: string): void {
  for (const id of [...tables.networks.keys()].sort()) {
    const network = present(tables.networks.get(id), "The network");
    const ranges = [
      network.kubernetes?.podRange ?? [],
      network.kubernetes?.serviceRange ?? [],
      tables.devices.get(id)?.gateway.range ?? [],
    ];
    const taken = [...ranges.flat(), ...tables.routes.ofNetwork(id).map(({ prefix }) => prefix)]
      .find((prefix) => overlap(prefix, pool));
    if (taken !== undefined) rejectOverlap(pool, claimOf(tables, network, taken), field);
  }
  requireOutsideRealPrefixes(tables, pool, field);
}

/**
 * Checks that no member has an address in a prefix, but for those that may stand in a LAN.
 *
 * @param routers the hosts whose own interfaces route the prefix; none: it is no LAN
 * @param spoke that of the route's routers
 * @throws {Rejected} naming the member
 */
export function requireNoHostsIn(
  tables: Tables,
  prefix: string,
  routers: readonly Placed[],
  field: string,
  spoke?: Spoke,
): void {
  const range = ipv4Prefix(prefix);
  const end = range.start + prefixSize(range.length);
  // That index has all addresses of hosts but the public ones.
  const isNearHosts = tables.hostPrefixes.overlap(range) !== null;
  const inside = [...tables.nodes.values()].filter((node) =>
    (isNearHosts || node.publicAddresses !== undefined) && knowEachOther(spoke, spokeOf(node)) &&
    hostAddressesOf(node).some(({ number }) => number >= range.start && number < end)
  );
  const [first] = inside.flatMap((node) =>
    addressesIn(node, range).filter((own) => !mayStandIn(tables, routers, node, own)).map((
      own,
    ) => ({
      node,
      own,
    }))
  ).sort((left, right) => left.node.index - right.node.index);
  if (first === undefined) return;
  const { node, own } = first;
  const [router] = routers;
  const rule = router === undefined || own.isPublic
    ? "choose a prefix without it"
    : tables.sites.areSeveral
    ? `a LAN that ${router.facts.hostname} routes may contain only hosts from the same site`
    : "in a single-site cluster, a LAN that contains other hosts is the underlay, which " +
      "workloads reach through egress";
  reject(
    "subnet-in-use-on-host",
    `${prefix} contains the ${
      own.isPublic ? "public " : ""
    }address ${own.address} of the host ${node.facts.hostname}: ${rule}`,
    { field, details: { node: node.id, route: `${own.address}/32` } },
  );
}

/**
 * The reverse of {@linkcode requireNoHostsIn}, for a host that joins, or has new addresses or a new site. Other hosts would
 * send to its address outside the network. An address that it keeps in its site is not checked again.
 *
 * @throws {Rejected} naming the route or the range
 */
export function requireOutsideRoutes(tables: Tables, node: Placed, field: string): void {
  requireOutsideSubnets6(tables, node, field);
  const before = tables.nodes.get(node.id);
  const isMoved = before !== undefined &&
    (siteOf(before) !== siteOf(node) || spokeOf(before) !== spokeOf(node));
  const kept = before === undefined || isMoved ? [] : addressesIn(before, EVERYWHERE);
  for (const own of addressesIn(node, EVERYWHERE)) {
    if (kept.some((old) => old.address === own.address && old.isPublic === own.isPublic)) continue;
    const claim = claimOn(tables, ipv4Prefix(`${own.address}/32`));
    if (claim === null || claim.kind === "subnet") continue;
    const route = claim.kind === "route" ? tables.routes.get(claim.prefix) : undefined;
    if (route !== undefined && !knowEachOther(tables.spokeOfNode(route.nodeId), spokeOf(node))) {
      continue;
    }
    if (route !== undefined && mayStandIn(tables, lanRoutersOf(tables, route), node, own)) continue;
    const remedy = route === undefined
      ? ""
      : `, or remove the route: agent route rm ${claim.network.name} ${claim.prefix}`;
    const mayVisit = route !== undefined && before !== undefined && !isMoved && !own.isPublic;
    reject(
      "address-taken",
      `The address ${own.address} of ${node.facts.hostname} is in ${wordsOf(claim)}. ` +
        (mayVisit
          ? "If the host is there temporarily, this clears when it leaves. Otherwise, change its IP address"
          : `Give the host a different address${remedy}`),
      { field, details: { network: claim.network.id, route: claim.prefix } },
    );
  }
  if (!isMoved) return;
  for (const route of tables.routes.ofNode(node.id).filter(isLan)) {
    const others = lanRoutersOf(tables, route).filter(({ id }) => id !== node.id);
    requireNoHostsIn(tables, route.prefix, [node, ...others], field, spokeOf(node));
  }
}

/** The hosts that route a LAN by its own addresses; none for any other route. */
export function lanRoutersOf(tables: Tables, route: NetworkRoute): readonly Node[] {
  return (isLan(route) && !isMapped(route) ? routersOf(route) : []).map(({ nodeId }) =>
    present(tables.nodes.get(nodeId), "The node of a route")
  );
}

/** Whether two prefixes have an address in common. */
export function overlap(left: string, right: string): boolean {
  return Cidr.parse(left).overlaps(Cidr.parse(right));
}

function requireOutsideRealPrefixes(tables: Tables, prefix: string, field: string): void {
  const route = tables.routes.mappedInto(ipv4Prefix(prefix));
  if (route === undefined) return;
  const { id, name } = present(tables.networks.get(route.networkId), "The network of a route");
  reject(
    "subnet-taken",
    `${prefix} overlaps ${route.to}, to which the route ${route.prefix} of the network ` +
      `${name} is mapped. Choose a different prefix. ` +
      "A second LAN with the same addresses also needs a mapped route",
    { field, details: { network: id } },
  );
}

function mayStandIn(
  tables: Tables,
  routers: readonly Placed[],
  node: Placed,
  own: HostAddress,
): boolean {
  return !own.isPublic &&
    routers.some((router) =>
      node.id === router.id || (tables.sites.areSeveral && siteOf(node) === siteOf(router))
    );
}

function addressesIn(node: Placed, range: Ipv4Prefix): HostAddress[] {
  return hostAddressesOf(node).filter(({ number }) => isInside(range, number));
}

function hostAddressesOf(node: Placed): readonly HostAddress[] {
  const known = parsedAddresses.get(node) ?? parseAddresses(node);
  parsedAddresses.set(node, known);
  return known;
}

function parseAddresses(node: Placed): readonly HostAddress[] {
  const named = (node.publicAddresses ?? []).map(hostOf);
  return [...named, ...addressesOf(node)]
    .filter((address) => /^[0-9.]+$/.test(address))
    .map((address) => ({
      address,
      number: ipv4Number(address),
      isPublic: named.includes(address) || scopeOf(address) === "public",
    }));
}

function claimOn(tables: Tables, prefix: Ipv4Prefix): Claim | null {
  for (const index of [tables.subnets, tables.serviceRanges]) {
    const found = index.overlap(prefix);
    if (found === null) continue;
    const network = tables.networks.get(present(index.holderOf(found), "The holder of a prefix"));
    return claimOf(tables, present(network, "The holder of a prefix"), formatIpv4Prefix(found));
  }
  return null;
}

function claimOf(tables: Tables, network: Network, prefix: string): Claim {
  const { kubernetes } = network;
  if (subnetsOf(network).includes(prefix)) return { kind: "subnet", prefix, network };
  if (prefix === tables.devices.get(network.id)?.gateway.range) {
    return { kind: "device range", prefix, network };
  }
  if (prefix === kubernetes?.podRange) return { kind: "pod range", prefix, network };
  return { kind: prefix === kubernetes?.serviceRange ? "service range" : "route", prefix, network };
}

function wordsOf({ kind, prefix, network }: Claim): string {
  return `${kind === "subnet" ? "" : `the ${kind} `}${prefix} of the network ${network.name}`;
}

function rejectOverlap(prefix: string, claim: Claim, field: string): never {
  reject("subnet-taken", `${prefix} overlaps ${wordsOf(claim)}. Choose a different prefix`, {
    field,
    details: { network: claim.network.id },
  });
}
