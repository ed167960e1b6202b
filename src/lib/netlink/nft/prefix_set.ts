import { addressBits, type Cidr, IpAddress, type IpFamily } from "../../../base/mod.ts";
import type { NftSet } from "./set.ts";

/**
 * A set with `flags interval` that has the addresses of these prefixes of one family. The kernel holds a range as two elements:
 * its first address, and the address after its last. Prefixes that overlap or touch become one range.
 */
export function prefixSet(name: string, prefixes: readonly Cidr[], family: IpFamily = 4): NftSet {
  const bounds: bigint[] = [];
  for (const { address, size } of prefixes.toSorted((a, b) => a.address.compare(b.address))) {
    const end = address.value + size;
    const lastEnd = bounds.at(-1) ?? -1n;
    if (address.value > lastEnd) bounds.push(address.value, end);
    else if (end > lastEnd) bounds[bounds.length - 1] = end;
  }
  const elements = bounds.filter((bound) => bound < 1n << BigInt(addressBits(family)))
    .map((bound) => [new IpAddress(family, bound)]);
  return { name, key: [`ipv${family}_addr`], counting: false, isInterval: true, elements };
}
