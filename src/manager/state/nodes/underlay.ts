/** Rules for what members say about their underlay. Other hosts build on it, so a lie must harm only the liar. */
import { Cidr, IpAddress, present } from "../../../base/mod.ts";
import type { Network, Node, NodeFacts, Settings } from "../../../model/mod.ts";
import {
  farMtuBytes,
  Level,
  MIN_IPV6_MTU_BYTES,
  overlayMtuBytes,
  QUIC_MTU_BYTES,
  siteMtuBytesOf,
  siteOf,
  type Spoke,
  spokeOf,
  type WithKeys,
} from "../../../protocol/mod.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { areInSeveralSites } from "./sites.ts";

/**
 * Addresses by which no host reaches a different one (RFC 6890). Some would do harm: a gateway has link-local
 * addresses of its own, and numbers a routing table by each peer's address, so 0.0.0.254 would be its main table.
 */
const UNROUTABLE = ["0.0.0.0/8", "169.254.0.0/16", "::ffff:0:0/96", "fe80::/10"];
const LOOPBACK = ["127.0.0.0/8", "::1/128"];

/**
 * Checks that a node can have this VTEP address beside the other members of its site. Other sites have underlays of
 * their own.
 *
 * @param except members that do not count: the node itself, or those that leave with the same command
 * @throws {Rejected} when it cannot
 */
export function requireUsableVtep(
  tables: Tables,
  { vtepAddress, site }: { readonly vtepAddress: string; readonly site: string },
  field: string,
  except: readonly Node[],
): void {
  const refusal = refusalOfVtep(vtepAddress, tables.sites.vtepSamples(site, except));
  if (refusal !== null) rejectValue(field, refusal);
  if (!tables.memberAddresses.has(vtepAddress)) return;
  // Two members at one address would get each other's packets, and their SAs would conflict.
  const holder = tables.nodes.values().find((node) =>
    node.facts.vtepAddress === vtepAddress && siteOf(node) === site && !except.includes(node)
  );
  if (holder === undefined) return;
  const { hostname } = holder.facts;
  reject(
    "node-exists",
    `The member ${hostname} has the underlay address ${vtepAddress}. If that host has moved, start its agent. ` +
      `If it's gone: agent node rm ${hostname}`,
    { field, details: { node: holder.id } },
  );
}

/**
 * Checks that the new facts of these members only exchange their VTEP addresses. Each address then keeps one holder.
 *
 * @throws {Rejected} when they do not
 */
export function requireExchange(changes: ReadonlyMap<Node, NodeFacts>): void {
  const taken = new Set(changes.values().map(({ vtepAddress }) => vtepAddress));
  const isOneSite = new Set(changes.keys().map(siteOf)).size === 1;
  if (isOneSite && changes.keys().every(({ facts }) => taken.has(facts.vtepAddress))) return;
  rejectValue("/partners", "The addresses to be swapped are not currently held by both members");
}

/**
 * Why a host cannot have this VTEP address beside members with these; null when it can. A VXLAN device sends in one
 * address family only, so all members of a site have the same. Loopback addresses are for a cluster on one machine.
 *
 * @throws {TypeError} when one is not an IP address
 */
export function refusalOfVtep(vtepAddress: string, ofMembers: readonly string[]): string | null {
  const own = IpAddress.parse(vtepAddress);
  const others = ofMembers.map((address) => IpAddress.parse(address));
  const other = others.find(({ family }) => family !== own.family);
  if (other !== undefined) {
    return `The hosts of this site carry their networks over IPv${other.family}, and ${own} is an ` +
      `IPv${own.family} address: give this host's IPv${other.family} address (--advertise, --vtep)`;
  }
  const isApart = isIn(LOOPBACK, own) && others.length > 0 &&
    !others.some((address) => isIn(LOOPBACK, address));
  if (isApart || isIn(UNROUTABLE, own)) {
    return `The hosts of this cluster cannot exchange packets with ${own}. ` +
      "Pick a different address (--advertise, --vtep)";
  }
  return null;
}

/**
 * The underlay MTU with which these nodes send to each other, in bytes: the smallest that one of them has. A node
 * below `minUnderlayMtuBytes` does not count, unless all are. It loses its own large packets, and checks say so.
 */
export function commonMtuBytes({ minUnderlayMtuBytes }: Settings, nodes: readonly Node[]): number {
  const all = nodes.map(({ facts }) => facts.underlayMtuBytes);
  const counted = all.filter((mtuBytes) => mtuBytes >= minUnderlayMtuBytes);
  return Math.min(...(counted.length > 0 ? counted : all));
}

/** What the MTU of a network depends on. */
export type SizedNetwork = Pick<Network, "id" | "mtuBytes" | "subnet6"> & WithKeys;

/**
 * The MTU of a network on these hosts, in bytes: what passes between all of them, and never more than a person has
 * chosen. With IPv6 it is never below 1280, also between sites or after an underlay has shrunk.
 *
 * @param spoke the one for which it is. The underlays of other spokes do not count while the network has further hosts
 */
export function networkMtuBytes(
  tables: Tables,
  network: SizedNetwork,
  hosts: readonly Node[],
  spoke?: Spoke,
): number {
  const counted = hosts.filter((node) => node.isSpoke !== true || spokeOf(node) === spoke);
  const carriedBytes = carriedMtuBytes(
    tables,
    network,
    counted.length > 0 ? counted : hosts,
    areInSeveralSites(hosts),
  );
  const leastBytes = network.subnet6 === undefined ? 0 : MIN_IPV6_MTU_BYTES;
  return Math.max(leastBytes, Math.min(network.mtuBytes ?? Infinity, carriedBytes));
}

/**
 * The largest packet of a network that passes between these hosts. Between sites it has more headers than in any site. If that
 * leaves too little for QUIC, the hosts send larger packets in pieces.
 */
function carriedMtuBytes(
  tables: Tables,
  network: SizedNetwork,
  hosts: readonly Node[],
  isFar: boolean,
): number {
  const { settings } = tables.requireCluster();
  const { hasIpv6 } = tables.sites;
  const underlayBytes = commonMtuBytes(settings, hosts);
  // All members of a site have the same address family.
  const { vtepAddress } = present(hosts[0], "A host of a network").facts;
  const encrypted = network.keys !== null;
  if (!isFar) return overlayMtuBytes(underlayBytes, { vtepAddress, encrypted });
  const siteBytes = siteMtuBytesOf(settings);
  const wholeBytes = farMtuBytes({ mtuBytes: Math.min(underlayBytes, siteBytes), hasIpv6 });
  // Pieces are as large as the setting allows, and within a site nothing is cut.
  const nearBytes = overlayMtuBytes(underlayBytes, {
    vtepAddress: hasIpv6 ? "::" : "0.0.0.0",
    encrypted,
  });
  const fitsQuic = underlayBytes >= siteBytes && nearBytes >= QUIC_MTU_BYTES &&
    hosts.every(({ facts }) => facts.featureLevel >= Level.edge);
  return fitsQuic ? Math.max(wholeBytes, QUIC_MTU_BYTES) : wholeBytes;
}

function isIn(prefixes: readonly string[], address: IpAddress): boolean {
  return prefixes.some((prefix) => Cidr.parse(prefix).contains(address));
}
