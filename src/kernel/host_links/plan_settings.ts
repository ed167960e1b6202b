/** Settings of the host for its links. Pure. */
import { forwardingOf, type Setting } from "../gateway/mod.ts";
import type { HostLink } from "../round/desired.ts";
import { forwards } from "./desired.ts";

/** Without it, a pod's answer to a pod on the same bridge misses kube-proxy's translation. It exists with `br_netfilter`. */
export const BRIDGE_NETFILTER = "net/bridge/bridge-nf-call-iptables";

/** What a link has before it goes up. */
export function quietSettings(name: string): readonly Setting[] {
  return [
    [`net/ipv6/conf/${name}/disable_ipv6`, "1"],
    // ARP on the link names and answers only the link's own address.
    [`net/ipv4/conf/${name}/arp_ignore`, "1"],
    [`net/ipv4/conf/${name}/arp_announce`, "2"],
  ];
}

/** All that these links need, except forwarding at other interfaces. */
export function planLinkSettings(link: HostLink): readonly Setting[] {
  return [
    ...quietSettings(link.name),
    [forwardingOf(link.name), forwards(link) ? "1" : "0"],
    ...(link.pods === null ? [] : [[BRIDGE_NETFILTER, "1"] as const]),
  ];
}
