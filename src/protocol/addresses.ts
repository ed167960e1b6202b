/** Rules about addresses and names that managers and hosts both apply. */
import { type Cidr, formatMac, type Id, IpAddress, type MacText, parseMac } from "../base/mod.ts";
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
 * 10.64.0.7 of 10.64.0.0/24 has `PREFIX::7`. Undefined: the network has only IPv4.
 *
 * All texts are canonical (RFC 5952). A host asks this for thousands of endpoints, so few of them are parsed.
 */
export function ipv6AddressOf(
  { subnet, subnet6 }: { readonly subnet: string; readonly subnet6?: string | undefined },
  ip: string,
): string | undefined {
  if (subnet6 === undefined) return undefined;
  const size = 2 ** (32 - Number(subnet.slice(subnet.indexOf("/") + 1)));
  const offset = Number(IpAddress.parse(ip).value) % size;
  const prefix = subnet6.slice(0, subnet6.indexOf("/"));
  // The prefix ends with `::`, and three groups of zeros are still the longest run.
  if (offset > 0 && offset <= 0xffff) return prefix + offset.toString(16);
  return `${new IpAddress(6, IpAddress.parse(prefix).value + BigInt(offset))}`;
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
