/**
 * Copying the inner DSCP to the outer header, so that routers can prioritize overlay traffic.
 *
 * Only VXLAN devices need the option: ESP in transport mode keeps the IP header that it is given. Between sites a packet passes two
 * devices, and a relay's device copies the class again from the ESP packet. Decapsulation never changes the inner DSCP.
 *
 * The kernel changes the option in place (`vxlan_changelink`), so a device is never replaced because of it.
 */
import { type Link, setLink } from "../../lib/netlink/mod.ts";
import { batch, type Step } from "./step.ts";

/** Part of the desired state of every VXLAN device. */
export interface DscpOption {
  /** Whether the outer header carries the inner DSCP. Absent: no. */
  readonly copiesDscp?: boolean;
}

/** Whether a VXLAN device has the wrong option. */
export function needsDscpChange({ info }: Link, { copiesDscp = false }: DscpOption): boolean {
  return info?.kind === "vxlan" && info.copiesDscp !== copiesDscp;
}

/** The change as an iproute2 command. */
export function formatDscpChange(device: string, { copiesDscp }: DscpOption): string {
  return `link set ${device} type vxlan tos ${copiesDscp ? "inherit" : "0"}`;
}

/** Corrects the option of an existing device in the namespace `where`. */
export function planDscp(where: string, link: Link, wanted: DscpOption): readonly Step[] {
  if (!needsDscpChange(link, wanted)) return [];
  const change = setLink(link.index, { vxlan: { copiesDscp: wanted.copiesDscp ?? false } });
  return [{ ...batch(where, [change]), lines: [formatDscpChange(link.name, wanted)] }];
}
