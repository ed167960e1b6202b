/**
 * Multicast and broadcast between hosts, by head-end replication. A VXLAN device sends a frame without an entry of its own
 * to each VTEP of the all-zero address:
 *
 * ```
 * 00:00:00:00:00:00 dev vxlan0 dst 192.0.2.2 self permanent
 * 00:00:00:00:00:00 dev vxlan0 dst 192.0.2.3 self permanent
 * ```
 *
 * Each copy is a unicast packet on the underlay, so IPsec and the filter of members treat it like any other. The bridge floods no
 * unknown unicast, and the device keeps ARP and neighbour solicitations to itself. No copy is copied again: a bridge sends nothing
 * back to the port that it came from, and the two VXLAN devices are isolated from each other.
 */
import type { MacText } from "../../base/mod.ts";
import type { Device, Operation } from "./operation.ts";

/** Changes of forwarding entries and neighbours. */
export interface EntryPlan {
  readonly removals: readonly Operation[];
  readonly additions: readonly Operation[];
}

/** In a VXLAN device, it matches every address without an entry. */
export const ANY_MAC: MacText = "00:00:00:00:00:00";

/**
 * Plans one copy for each of these VTEPs, and none for any other. Pure.
 *
 * @param found the VTEPs that get copies now
 */
export function planCopies(
  vteps: readonly string[],
  found: ReadonlySet<string> | undefined,
  { index, name }: Device,
): EntryPlan {
  const device = { index, name };
  const deletion = { kind: "delete-vxlan-entry", mac: ANY_MAC, device } as const;
  if (vteps.length === 0) return { removals: found?.size ? [deletion] : [], additions: [] };
  const wanted = new Set(vteps);
  return {
    removals: [...found ?? []].filter((one) => !wanted.has(one))
      .map((vtepAddress) => ({ ...deletion, vtepAddress })),
    additions: [...wanted].filter((one) => !found?.has(one)).map((vtepAddress): Operation => (
      { kind: "append-vxlan-entry", mac: ANY_MAC, vtepAddress, device }
    )),
  };
}
