import { Cidr, IpAddress } from "../../../base/mod.ts";
import type { Network } from "../../../model/mod.ts";
import { type Ipv4Prefix, type PrefixIndex, prefixSize, toIpv4Prefix } from "./prefix_index.ts";

/**
 * The lowest free subnet of this length in the pool, from the address `from` on, or null. Each step skips a
 * whole taken prefix, however large it is.
 */
export function lowestFreeSubnet(
  pool: Ipv4Prefix,
  length: number,
  taken: readonly PrefixIndex[],
  from: number,
): Ipv4Prefix | null {
  const size = prefixSize(length);
  const end = pool.start + prefixSize(pool.length);
  let candidate = from;
  search: while (candidate + size <= end) {
    const prefix = { start: candidate, length };
    for (const index of taken) {
      const obstacle = index.overlap(prefix);
      if (obstacle === null) continue;
      const behind = obstacle.start + prefixSize(obstacle.length);
      candidate = Math.max(candidate + size, Math.ceil(behind / size) * size);
      continue search;
    }
    return prefix;
  }
  return null;
}

/** Whether an address in a network is taken, by an existing endpoint or by a new one of the same command. */
export type IsTaken = (ip: number) => boolean;

/** Addresses from one to another, with both. */
export interface AddressSpan {
  readonly first: number;
  readonly last: number;
}

/**
 * The addresses that the cluster may choose. The lowest address of a subnet, the one above it and the highest are never given out:
 * network, reserved, broadcast.
 */
export function automaticAddresses(
  { subnet, ipRange = subnet }: Pick<Network, "subnet" | "ipRange">,
): AddressSpan {
  const [outer, inner] = [toIpv4Prefix(Cidr.parse(subnet)), toIpv4Prefix(Cidr.parse(ipRange))];
  return {
    first: Math.max(outer.start + 2, inner.start),
    last: Math.min(
      outer.start + prefixSize(outer.length) - 2,
      inner.start + prefixSize(inner.length) - 1,
    ),
  };
}

/** The automatic addresses of each subnet of a network, ascending. A range limits only the first subnet. */
export function automaticSpans(
  network: Pick<Network, "subnet" | "ipRange" | "addedSubnets">,
): readonly AddressSpan[] {
  return [network, ...(network.addedSubnets ?? []).map((subnet) => ({ subnet }))].map(
    automaticAddresses,
  )
    .sort((one, other) => one.first - other.first);
}

/** What helps a network whose addresses run out. */
export function howToGrow({ name, kubernetes }: Network): string {
  return kubernetes ? "use a larger subnet" : `run \`agent network update ${name} --grow\``;
}

/** Whether the address is one of these. */
export function isWithin(spans: readonly AddressSpan[], ip: number): boolean {
  return spans.some(({ first, last }) => ip >= first && ip <= last);
}

/** The lowest of these addresses from `from` on that is not taken, or null. */
export function lowestFreeAddress(
  { first, last }: AddressSpan,
  from: number,
  isTaken: IsTaken,
): number | null {
  for (let ip = Math.max(from, first); ip <= last; ip++) {
    if (!isTaken(ip)) return ip;
  }
  return null;
}

/** Whether the address is in the subnet. */
export function isInside(prefix: Ipv4Prefix, ip: number): boolean {
  return ip >= prefix.start && ip < prefix.start + prefixSize(prefix.length);
}

/** Whether the address is one of the three that are never given out. */
export function isReserved(prefix: Ipv4Prefix, ip: number): boolean {
  return ip < prefix.start + 2 || ip === prefix.start + prefixSize(prefix.length) - 1;
}

/** The address in this network that has this MAC by default, or null. */
export function defaultMacOwner(
  network: { readonly vni: number; readonly prefix: Ipv4Prefix },
  mac: Uint8Array,
): number | null {
  const [first, second, a = 0, b = 0, c = 0, d = 0] = mac;
  if (first !== 2 || second !== (network.vni & 0xff)) return null;
  const ip = ((a * 256 + b) * 256 + c) * 256 + d;
  return isInside(network.prefix, ip) ? ip : null;
}

/** Text of an IPv4 address. */
export function formatIpv4(ip: number): string {
  return new IpAddress(4, BigInt(ip)).toString();
}
