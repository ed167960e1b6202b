/**
 * Each connection of a workload has its own outer source port. If conntrack followed these packets, they would fill its
 * table, and the host would drop new flows of all its programs. So the table of `vxlan_filter.ts` exempts them. It
 * also exempts ICMP errors about them, which would count as invalid.
 *
 * A firewall that opens the port only for `ct state new` drops untracked packets. The counters show that. Then the table
 * goes without these chains. An agent that finds it so leaves it so, also after an upgrade, which thus loses no packet.
 *
 * An encrypted network needs none of this: its packets have one source port.
 */
import type { IpFamily } from "../../base/mod.ts";
import { type NftChain, type NftRule, packetField } from "../../lib/netlink/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { quotedPort, quotesUdp } from "../ipsec/mod.ts";

const { untrackIn, untrackOut, passedIn, passedOut } = HOOKS.host;

/** Whether conntrack follows the packets of plain networks. */
export type Tracking = "tracked" | "untracked";

/** Where the check of senders drops a member's frame, and holds it against the member. It counts, because no firewall has dropped it. */
export const REFUSE_CHAIN = "refuse";
/** The same for a frame that an honest member may send. */
export const DISCARD_CHAIN = "discard";

/** For each direction, the chain that counts before other programs' filters, and those in which the packets end otherwise. */
export const UNTRACKED_COUNTERS = [
  { before: untrackIn.name, after: [passedIn.name, REFUSE_CHAIN, DISCARD_CHAIN] },
  { before: untrackOut.name, after: [passedOut.name] },
] as const;

/** The errors that teach a path's MTU: RFC 1191, section 4; RFC 4443, section 3.2. */
const TOO_BIG: Readonly<Record<IpFamily, NftRule>> = {
  4: [{ field: packetField.l4proto, is: 1 }, { field: packetField.icmpType, is: 3 }],
  6: [{ field: packetField.l4proto, is: 58 }, { field: packetField.icmpv6Type, is: 2 }],
};

/** What the packets of plain networks on one port look like. */
export interface VxlanPackets {
  readonly port: number;
  readonly toPort: NftRule;
  readonly fromMember: NftRule;
  readonly ofOwnNetwork: NftRule;
}

/** The chains that keep conntrack from following these packets. Pure. */
export function untrackingChains(
  family: IpFamily,
  all: readonly VxlanPackets[],
): readonly NftChain[] {
  const counted = all.map(({ toPort }): NftRule => [...toPort, "counter"]);
  const received = all.flatMap(({ port, fromMember }): NftRule[] => [
    [...fromMember, "counter", "notrack"],
    [...TOO_BIG[family], quotesUdp(family), { field: quotedPort(family), is: port }, "notrack"],
  ]);
  const sent = all.map(({ ofOwnNetwork }): NftRule => [...ofOwnNetwork, "counter", "notrack"]);
  return [
    { ...untrackIn, rules: received },
    { ...untrackOut, rules: sent },
    { ...passedIn, rules: counted },
    { ...passedOut, rules: counted },
  ];
}
