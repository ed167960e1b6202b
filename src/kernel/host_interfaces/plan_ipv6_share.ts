/**
 * The guard of the host's own interfaces for IPv6. It does what `plan_share.ts` does for a link without LANs.
 *
 * Pods have only IPv4, but a pod can send IPv6 by itself. With the source address of a member it would pass for that host at
 * VXLAN devices, and a node that forwards IPv6 would send it on. The setting `disable_ipv6` would come too late: a plugin
 * makes the bridge together with the first pod.
 */
import { Cidr, IpAddress } from "../../base/mod.ts";
import { IPPROTO, type NftRule, packetField, prefixSet } from "../../lib/netlink/mod.ts";
import { ICMPV6, subtractPrefixes } from "../filters/mod.ts";
import { from, type HostShare, REFUSE, to, vxlanPortSet } from "../host_namespace/mod.ts";
import { POD_BRIDGE } from "../access/mod.ts";
import type { DesiredInterface } from "../round/mod.ts";
import { chainOf, FENCED, fenceRules, fromLink } from "./plan_share.ts";

const NEIGHBOUR_DISCOVERY: NftRule = [
  { field: packetField.l4proto, is: IPPROTO.icmpv6 },
  {
    field: packetField.icmpv6Type,
    within: [ICMPV6.neighbourSolicitation, ICMPV6.neighbourAdvertisement],
  },
];

/**
 * What these interfaces need in IPv6; null when none has IPv6 or pods. Pure.
 *
 * @param open the parts of the networks' prefixes to which the host has routes of its own
 */
export function planIpv6Share(
  all: readonly DesiredInterface[],
  vxlanPorts: readonly number[],
  open: readonly Cidr[],
): HostShare | null {
  const ofPods: NftRule[] = all.some(({ pods }) => pods) ? [[from(POD_BRIDGE), "drop"]] : [];
  const links = all.flatMap(({ name, ipv6, openPorts }) =>
    ipv6 ? [{ name, openPorts, ...ipv6 }] : []
  );
  if (links.length === 0) return ofPods.length === 0 ? null : { rules: { arriving: ofPods } };
  const fenced = [
    ...subtractPrefixes(links.map(({ subnet }) => Cidr.parse(subnet)), open),
    ...links.map(({ ip }) => new Cidr(IpAddress.parse(ip), 128)),
  ];
  const names = links.map(({ name }) => name);
  return {
    sets: [prefixSet(FENCED, fenced, 6), vxlanPortSet(vxlanPorts)],
    rules: {
      arriving: [
        ...ofPods,
        ...[...names, "lo"].map((name): NftRule => [from(name), "accept"]),
        ...fenceRules(6, fenced),
      ],
      input: names.map((name) => [from(name), { jump: chainOf(name) }]),
      forward: names.flatMap((name) => [[from(name), REFUSE], [to(name), REFUSE]]),
    },
    chains: links.flatMap((link) =>
      fromLink(link, { first: [[...NEIGHBOUR_DISCOVERY, "accept"]] })
    ),
  };
}
