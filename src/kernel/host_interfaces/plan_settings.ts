/** Settings of the host for its links. Pure. */
import { ipv6SwitchOf, quietSettings, type Setting } from "../access/mod.ts";
import { BRIDGE_NETFILTER, forwardingOf } from "../host_namespace/mod.ts";
import type { DesiredInterface } from "../round/mod.ts";
import { forwards } from "./desired.ts";

/** All that these links need, except forwarding at other interfaces. */
export function planLinkSettings(link: DesiredInterface): readonly Setting[] {
  return [
    // On a network with IPv6, the link gets it together with its addresses.
    ...quietSettings(link.name).filter(([name]) => !link.ipv6 || name !== ipv6SwitchOf(link.name)),
    [forwardingOf(link.name), forwards(link) ? "1" : "0"],
    // Without it, a pod's answer to a pod on the same bridge misses kube-proxy's translation.
    ...(link.pods === null ? [] : [[BRIDGE_NETFILTER, "1"] as const]),
  ];
}
