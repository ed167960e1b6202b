/** The VXLAN devices of a sandbox, and which of them send. */
import type { SwitchoverStep } from "../../model/mod.ts";
import { isBefore, type Reach } from "../../protocol/mod.ts";
import { FAR_VXLAN, FAR_VXLAN_INDEX, VXLAN, VXLAN_INDEX } from "./names.ts";

/** A device for each side. */
export type SideDevices = Readonly<
  Record<Reach["side"], { readonly name: string; readonly index: number }>
>;

/** The network's own devices. */
export const OWN_DEVICES: SideDevices = {
  near: { name: VXLAN, index: VXLAN_INDEX },
  far: { name: FAR_VXLAN, index: FAR_VXLAN_INDEX },
};

/** The encrypted devices that exist only during a switchover. The links of a balancer have the two indexes in between. */
export const DETOUR_DEVICES: SideDevices = {
  near: { name: "vxlan2", index: FAR_VXLAN_INDEX - 3 },
  far: { name: "vxlan3", index: FAR_VXLAN_INDEX - 4 },
};

/** Whether a link is a device of the detour. */
export function isDetour({ index }: { readonly index: number }): boolean {
  return index === DETOUR_DEVICES.near.index || index === DETOUR_DEVICES.far.index;
}

/**
 * The device by which frames leave to one side. The far side goes first: on newer kernels, all encrypted devices of a sandbox share one
 * source port, and the test of the near side needs that to be the network's.
 */
export function sendingDevice(
  side: Reach["side"],
  step: SwitchoverStep | undefined,
): SideDevices["near"] {
  const isUsed = isBefore(step, "return") && !isBefore(step, side === "far" ? "test" : "send");
  return (isUsed ? DETOUR_DEVICES : OWN_DEVICES)[side];
}
