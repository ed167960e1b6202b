import { formatMac, type IpFamily, type MacText } from "../../base/mod.ts";

/** Name of the namespace in which a host has its far address. */
export const FAR_NAMESPACE = "agent_far";

/**
 * The devices of the carrier, which takes ESP packets to wherever a peer is. A VXLAN device sends in one family only. No link
 * of the host has one of these ifindexes, and no device that is made from the far side.
 */
export const CARRIERS: Readonly<
  Record<IpFamily, { readonly name: string; readonly index: number }>
> = {
  4: { name: "carrier0", index: 0x41474d00 },
  6: { name: "carrier6", index: 0x41474d06 },
};

/** The keys of {@linkcode CARRIERS}. */
export const CARRIER_FAMILIES: readonly IpFamily[] = [4, 6];

/** Alias of the namespace's `lo`, which marks it as ours. */
export const FAR_MARK = "agent far side";

/** MAC address of the carrier of the node with this index. */
export function carrierMacOf(index: number): MacText {
  return formatMac(Uint8Array.of(2, 0, 240, 65, index >> 8, index & 255));
}
