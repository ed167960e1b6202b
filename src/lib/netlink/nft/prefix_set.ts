import { type Cidr, IpAddress } from "../../../base/mod.ts";
import type { NftSet } from "./set.ts";

/** One more than the highest IPv4 address. */
const END_OF_ADDRESSES = 1n << 32n;

/**
 * A set with `flags interval` that has the addresses of these IPv4 prefixes. The kernel holds a range as two elements:
 * its first address, and the address after its last. Prefixes that overlap or touch become one range.
 */
export function prefixSet(name: string, prefixes: readonly Cidr[]): NftSet {
  const bounds: bigint[] = [];
  for (const { address, size } of prefixes.toSorted((a, b) => a.address.compare(b.address))) {
    const end = address.value + size;
    const lastEnd = bounds.at(-1) ?? -1n;
    if (address.value > lastEnd) bounds.push(address.value, end);
    else if (end > lastEnd) bounds[bounds.length - 1] = end;
  }
  const elements = bounds.filter((bound) => bound < END_OF_ADDRESSES)
    .map((bound) => [new IpAddress(4, bound)]);
  return { name, key: ["ipv4_addr"], counting: false, isInterval: true, elements };
}
