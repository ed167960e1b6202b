import type { Link } from "../../lib/netlink/mod.ts";
import { HOST_LINK_PREFIX } from "../../protocol/mod.ts";
import { ipv6SwitchOf } from "./compare.ts";
import type { Setting } from "./step.ts";

/** The host's end of the link to the gateway. */
export const GATEWAY_LINK = "agent0";

/**
 * Its ifindex. It is far above those that the kernel chooses, and different from the ifindex of VXLAN devices, which must
 * be free in the host's namespace.
 */
export const GATEWAY_LINK_INDEX = 0x41474e55;

/** Name of the host's bridge for the pods of Kubernetes. The CNI plugin `bridge` makes it. */
export const POD_BRIDGE = "cni0";

/** Whether a link of the host is {@linkcode GATEWAY_LINK}, and not only has its name. */
export function isGatewayLink({ name, index }: Pick<Link, "name" | "index">): boolean {
  return name === GATEWAY_LINK && index === GATEWAY_LINK_INDEX;
}

/** Whether a link of the host is its own interface on a network. It has an endpoint's alias before it goes up. */
export function isHostInterface({ name, alias }: Pick<Link, "name" | "alias">): boolean {
  return name.startsWith(HOST_LINK_PREFIX) && alias?.startsWith("agent endpoint ") === true;
}

/** What such an interface has before it goes up. */
export function quietSettings(name: string): readonly Setting[] {
  return [
    [ipv6SwitchOf(name), "1"],
    // ARP on the link names and answers only the link's own address.
    [`net/ipv4/conf/${name}/arp_ignore`, "1"],
    [`net/ipv4/conf/${name}/arp_announce`, "2"],
  ];
}
