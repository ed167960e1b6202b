/**
 * The two guards of the far side: blocking policies, and a table. Each alone lets nothing but ESP out or in. They do not depend
 * on networks or peers. A relay also forwards ESP between far addresses.
 */
import { Cidr } from "../../base/mod.ts";
import {
  IPPROTO_ESP,
  isOfFamily,
  type NewPolicy,
  type NftRule,
  type NftTable,
  packetField,
  type Policy,
  type Selector,
} from "../../lib/netlink/mod.ts";
import { FAR_PREFIX } from "../../protocol/mod.ts";
import { HOOKS } from "../access/mod.ts";

/** Family and name of the table. */
export const FAR_TABLE = { family: "inet", name: "agent_far" } as const;

/** All far addresses. */
export const FAR_ADDRESSES: Cidr = Cidr.parse(FAR_PREFIX);

function between(prefix: Cidr, protocol: number | null): Selector {
  const anyPort = { sourcePort: null, destinationPort: null };
  return { source: prefix, destination: prefix, protocol, ...anyPort, index: null };
}

/** They come after the policies of peers, and drop all else. */
export const BLOCKS: readonly NewPolicy[] = (["out", "in", "fwd"] as const).map((direction) => ({
  direction,
  selector: between(Cidr.parse("0.0.0.0/0"), null),
  priority: 2000,
  action: "block",
  // Also ICMP errors, which quote decrypted packets.
  icmp: direction === "out",
}));

/** They let ESP of other hosts through. The kernel checks a forwarded packet in both directions. */
export const RELAY_POLICIES: readonly NewPolicy[] = (["fwd", "out"] as const).map((direction) => ({
  direction,
  selector: between(FAR_ADDRESSES, IPPROTO_ESP),
  priority: 500,
  action: "allow",
}));

/** Whether the policy that the kernel has in the place of one of these is as we make it. Pure. */
export function isAsMade(found: Policy, { priority, action, icmp = false }: NewPolicy): boolean {
  return found.priority === priority && found.action === action && found.icmp === icmp &&
    !found.localOk && found.templates.length === 0;
}

/** The table. Pure. */
export function farTable({ isRelay }: { readonly isRelay: boolean }): NftTable {
  const { l4proto, rtIpsec, metaIpsec, ipSaddr, ipDaddr } = packetField;
  const acceptEsp: NftRule = [{ field: l4proto, is: IPPROTO_ESP }, "accept"];
  const passOn: NftRule = [
    isOfFamily(4),
    { field: ipSaddr, is: FAR_ADDRESSES },
    { field: ipDaddr, is: FAR_ADDRESSES },
    ...acceptEsp,
  ];
  const { egress, ingress, forward } = HOOKS.far;
  return {
    ...FAR_TABLE,
    sets: [],
    chains: [
      { ...egress, rules: [[{ field: rtIpsec, is: 1 }, "accept"], acceptEsp] },
      { ...ingress, rules: [[{ field: metaIpsec, is: 1 }, "accept"], acceptEsp] },
      { ...forward, rules: isRelay ? [passOn] : [] },
    ],
  };
}
