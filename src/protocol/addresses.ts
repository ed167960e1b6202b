/** Rules about addresses and names that managers and hosts both apply. */
import { Cidr, formatMac, type Id, IpAddress, type MacText, parseMac } from "../base/mod.ts";
import type { EndpointNames, NodeAddresses, PublishedPort } from "../model/mod.ts";

/** Whole ranges for private use that are longer than /8 (RFC 1918, RFC 6598). */
const PRIVATE_RANGES = ["172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10"];

/** Whether a route leads a whole range into a company's network or a VPN, and so names no subnet that is in use. */
export function isSummaryRoute(destination: Cidr): boolean {
  return destination.prefixLength <= 8 || PRIVATE_RANGES.includes(`${destination}`);
}

/** The port of name servers, for UDP and TCP. */
export const DNS_PORT = 53;

/** The domain of workloads' names, first in their search lists. `internal` is reserved, so no public name is hidden. */
export const WORKLOAD_DOMAIN = "agent.internal";

/** The first address of a subnet. No endpoint gets it: it is that of the name server. */
export function nameServerIn(subnet: Cidr): IpAddress {
  return subnet.at(1n);
}

/** A network, as far as its addresses go. */
export interface WithSubnets {
  /** The first subnet, which has the name server. */
  readonly subnet: string;
  /** Absent: it has not grown. */
  readonly addedSubnets?: readonly string[] | undefined;
  /** Absent: it has only IPv4. */
  readonly subnet6?: string | undefined;
}

/** All IPv4 subnets of a network, oldest first. They are one link. */
export function subnetsOf({ subnet, addedSubnets = [] }: WithSubnets): readonly string[] {
  return [subnet, ...addedSubnets];
}

/** The subnet of an endpoint with this address. */
export function subnetAt({ subnet, addedSubnets }: WithSubnets, ip: string): string {
  return addedSubnets?.find((one) => Cidr.parse(one).contains(IpAddress.parse(ip))) ?? subnet;
}

/** The subnets to which that endpoint needs a route on its link. */
export function subnetsBeside(network: WithSubnets, ip: string): readonly string[] {
  const own = subnetAt(network, ip);
  return subnetsOf(network).filter((one) => one !== own);
}

/** Number of addresses for endpoints and services. Three of each subnet are never given out. */
export function capacityOf(network: WithSubnets): number {
  return subnetsOf(network).reduce((sum, one) => sum + Number(Cidr.parse(one).size) - 3, 0);
}

/**
 * The default MAC for an address of a network: `02`, the VNI's low byte, the IPv4 address. So an address
 * that is used again keeps its MAC, and a stale neighbour entry is still right.
 */
export function defaultMac(vni: number, ip: number): MacText {
  return formatMac(
    Uint8Array.of(2, vni & 0xff, ip >>> 24, (ip >>> 16) & 0xff, (ip >>> 8) & 0xff, ip & 0xff),
  );
}

/** The IPv4 destinations that stand for several workloads on every network: multicast and the limited broadcast. */
export const IPV4_GROUPS: readonly string[] = ["224.0.0.0/4", "255.255.255.255/32"];

/**
 * The IPv6 address that goes with an IPv4 address of a network: the prefix plus its offset in the subnet. So
 * 10.64.0.7 of 10.64.0.0/24 has `PREFIX::7`. In an added subnet, the offset is the whole IPv4 address.
 * Undefined: the network has only IPv4.
 *
 * All texts are canonical (RFC 5952). A host asks this for thousands of endpoints, so few of them are parsed.
 */
export function ipv6AddressOf(
  { subnet, subnet6 }: WithSubnets,
  ip: string,
): string | undefined {
  if (subnet6 === undefined) return undefined;
  const [start = "", length] = subnet.split("/");
  const value = Number(IpAddress.parse(ip).value);
  const within = value - Number(IpAddress.parse(start).value);
  // No subnet is larger than 0.0.0.0/8 or lies in it, so the two kinds of offset never meet.
  const offset = within >= 0 && within < 2 ** (32 - Number(length)) ? within : value;
  const prefix = subnet6.slice(0, subnet6.indexOf("/"));
  // The prefix ends with `::`, and three groups of zeros are still the longest run.
  if (offset > 0 && offset <= 0xffff) return prefix + offset.toString(16);
  return `${new IpAddress(6, IpAddress.parse(prefix).value + BigInt(offset))}`;
}

/** Undoes {@linkcode ipv6AddressOf}; null: no IPv4 address of the network goes with this one. */
export function ipv4AddressOf(network: WithSubnets, address: IpAddress): IpAddress | null {
  const prefix = network.subnet6 === undefined ? null : Cidr.parse(network.subnet6);
  if (!prefix?.contains(address)) return null;
  const [offset, first] = [address.value - prefix.address.value, Cidr.parse(network.subnet)];
  if (offset < first.size) return first.at(offset);
  const whole = offset >> 32n === 0n ? new IpAddress(4, offset) : null;
  return whole && subnetAt(network, `${whole}`) !== network.subnet ? whole : null;
}

/** The link-local address of an interface with this MAC address (RFC 4291 appendix A). */
export function linkLocalOf(mac: MacText): string {
  const [a = 0, b = 0, c = 0, ...rest] = parseMac(mac);
  const prefix = [0xfe, 0x80, 0, 0, 0, 0, 0, 0];
  return `${IpAddress.fromBytes(Uint8Array.of(...prefix, a ^ 2, b, c, 0xff, 0xfe, ...rest))}`;
}

/** The gateways' own IPv6 addresses. The kernel forwards no link-local one, so they are unique local. None is seen outside. */
export const GATEWAY_PREFIX6 = "fd61:6765:6e74::/48";

/** The address of a port that is published at all IPv6 addresses of a host. */
export const ALL_OF_IPV6 = "::";

/** Whether a published port is for IPv6 clients. Every other one is for IPv4 clients. */
export function isForIpv6({ hostAddress }: Pick<PublishedPort, "hostAddress">): boolean {
  return hostAddress?.includes(":") === true;
}

/** Whether both addresses are equal. */
export function sameAddresses(left: NodeAddresses, right: NodeAddresses): boolean {
  return left.controlAddress === right.controlAddress && left.vtepAddress === right.vtepAddress;
}

/** Whether the name is also one of the aliases. Endpoints of other hosts may then have it, too. */
export function sharesName({ name, aliases }: EndpointNames): boolean {
  return name !== null && aliases.includes(name);
}

/** The names of a claim that the leader would refuse because of a different endpoint. */
export function takenNames(
  claim: EndpointNames & { readonly nodeId: Id },
  other: EndpointNames & { readonly nodeId: Id },
): readonly string[] {
  const { name, aliases } = claim;
  if (claim.spoke !== other.spoke) return [];
  const hasName = name !== null &&
    (sharesName(claim)
      ? other.name === name && (!sharesName(other) || other.nodeId === claim.nodeId)
      : other.name === name || other.aliases.includes(name));
  return [
    ...hasName ? [name] : [],
    ...aliases.filter((alias) => other.name === alias && !sharesName(other)),
  ];
}

/** Whether two ports of a host have the same number. */
export function isSamePort(
  ...[one, other]: readonly Pick<PublishedPort, "protocol" | "hostPort">[]
): boolean {
  return one?.protocol === other?.protocol && one?.hostPort === other?.hostPort;
}
