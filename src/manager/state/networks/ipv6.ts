/** The IPv6 prefixes of networks, and the MTU that they need. Each rule holds whichever of its two sides comes second. */
import { Cidr, encodeUtf8, hostOf, type Id, IpAddress, sha256 } from "../../../base/mod.ts";
import type { Network, Node } from "../../../model/mod.ts";
import { GATEWAY_PREFIX6, MIN_IPV6_MTU_BYTES, underlayMtuBytesFor } from "../../../protocol/mod.ts";
import { addressesOf } from "../nodes/host_routes.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";

/** Number of addresses in the prefix of a network. */
const SUBNET_SIZE = 1n << 64n;

const NEEDED = `IPv6 needs an MTU of at least ${MIN_IPV6_MTU_BYTES}`;

/** A member, or a host that is about to be one. */
type Addressed = Pick<Node, "facts" | "publicAddresses">;

/** The cluster's unique local /48. Its global id is as random as the cluster's id (RFC 4193 section 3.2). */
export function clusterPrefixOf(clusterId: Id): Cidr {
  const bytes = new Uint8Array(16);
  bytes.set([0xfd, ...sha256(encodeUtf8(clusterId)).subarray(0, 5)]);
  return new Cidr(IpAddress.fromBytes(bytes), 48);
}

/** What every host closes, ascending. The cluster's prefix stands for all networks in it, so a further one changes nothing. */
export function closedPrefixes6(tables: Tables): string[] {
  if (tables.subnets6.size === 0) return [];
  const own = clusterPrefixOf(tables.requireCluster().clusterId);
  const starts = [...tables.subnets6.keys()].map((value) => new IpAddress(6, value));
  const chosen = starts.filter((start) => !own.contains(start)).map((start) => new Cidr(start, 64));
  return [...chosen, ...(chosen.length < starts.length ? [own] : [])]
    .sort((one, other) => one.address.compare(other.address)).map(String);
}

/** The prefix that a network has after a command; undefined: none. @throws {Rejected} when it cannot have that */
export function subnet6After(
  tables: Tables,
  { name, subnet6: before }: Pick<Network, "name" | "subnet6">,
  { ipv6, subnet6 }: { readonly ipv6?: boolean; readonly subnet6?: string },
): string | undefined {
  if (ipv6 === false && (subnet6 ?? before) !== undefined) {
    rejectValue(
      "/ipv6",
      before === undefined
        ? "An IPv6 prefix requires IPv6 to be enabled on the network"
        : `IPv6 cannot be disabled on ${name}. Create a new network`,
    );
  }
  if (before !== undefined && (subnet6 ?? before) !== before) {
    rejectValue("/subnet6", `${name} has the prefix ${before}, which cannot be changed`);
  }
  if (before !== undefined) return before;
  if (subnet6 !== undefined) return chosenSubnet6(tables, Cidr.parse(subnet6));
  return ipv6 === true ? automaticSubnet6(tables) : undefined;
}

/** Checks that a host has no address that all other hosts close. @throws {Rejected} naming the prefix */
export function requireOutsideSubnets6(tables: Tables, node: Addressed, field: string): void {
  const own = tables.subnets6.size === 0 ? [] : ipv6AddressesOf(node);
  if (own.length === 0) return;
  for (const closed of closedPrefixes6(tables).map((prefix) => Cidr.parse(prefix))) {
    const address = own.find((one) => closed.contains(one));
    if (address === undefined) continue;
    reject(
      "address-taken",
      `The address ${address} of ${node.facts.hostname} is in ${closed}, which is for workloads. ` +
        "Give the host a different address",
      { field, details: { route: `${closed}` } },
    );
  }
}

/** Checks the MTU that a person has chosen. @throws {Rejected} when it is too small for the network's IPv6 */
export function requireChosenIpv6Mtu(
  { name, subnet6, mtuBytes }: Pick<Network, "name" | "subnet6" | "mtuBytes">,
): void {
  if (subnet6 === undefined || mtuBytes === null || mtuBytes >= MIN_IPV6_MTU_BYTES) return;
  rejectValue("/mtuBytes", `${NEEDED}, but the MTU of ${name} would be ${mtuBytes}`);
}

/**
 * Checks that the underlay of a host carries the MTU that a network with IPv6 needs. The way between sites need not:
 * there ESP passes in fragments inside the carrier, which no router sees.
 *
 * @throws {Rejected} naming the host
 */
export function requireIpv6Mtu(
  { name, subnet6, keys }: Network,
  { facts }: Node,
  field: string,
): void {
  if (subnet6 === undefined) return;
  const { hostname, vtepAddress, underlayMtuBytes } = facts;
  const neededBytes = underlayMtuBytesFor(MIN_IPV6_MTU_BYTES, {
    vtepAddress,
    encrypted: keys !== null,
  });
  if (underlayMtuBytes >= neededBytes) return;
  rejectValue(
    field,
    `${NEEDED}. For ${name}, the underlay of ${hostname} must then have an MTU of ${neededBytes}, ` +
      `and it has ${underlayMtuBytes}`,
  );
}

function automaticSubnet6(tables: Tables): string {
  const own = clusterPrefixOf(tables.requireCluster().clusterId);
  for (let offset = SUBNET_SIZE; offset < own.size; offset += SUBNET_SIZE) {
    if (!tables.subnets6.has(own.address.value + offset)) return `${new Cidr(own.at(offset), 64)}`;
  }
  reject("pool-exhausted", `The cluster's prefix ${own} has no free /64. Specify a prefix`);
}

function chosenSubnet6(tables: Tables, prefix: Cidr): string {
  if (prefix.overlaps(Cidr.parse(GATEWAY_PREFIX6))) {
    rejectValue(
      "/subnet6",
      `The hosts' gateways use ${GATEWAY_PREFIX6}. Choose a different prefix`,
    );
  }
  const field = "/subnet6";
  const holder = tables.networks.get(tables.subnets6.get(prefix.address.value) ?? "");
  if (holder !== undefined) {
    reject(
      "subnet-taken",
      `${prefix} is the prefix of the network ${holder.name}. Choose a different one`,
      { field, details: { network: holder.id } },
    );
  }
  for (const node of [...tables.nodes.values()].sort((one, other) => one.index - other.index)) {
    const address = ipv6AddressesOf(node).find((one) => prefix.contains(one));
    if (address === undefined && !node.facts.hostRoutes.includes(`${prefix}`)) continue;
    const [what, route] = address === undefined
      ? ["an address", `${prefix}`]
      : [`the address ${address}`, `${address}/128`];
    reject(
      "subnet-in-use-on-host",
      `${prefix} contains ${what} of the host ${node.facts.hostname}. Choose a different one`,
      { field, details: { node: node.id, route } },
    );
  }
  return `${prefix}`;
}

function ipv6AddressesOf(node: Addressed): IpAddress[] {
  return [...addressesOf(node), ...(node.publicAddresses ?? []).map(hostOf)]
    .filter((text) => text.includes(":")).map((text) => IpAddress.parse(text));
}
