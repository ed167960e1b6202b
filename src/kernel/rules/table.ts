/**
 * The table of a network that is not open, in the network's namespace. A connection that a rule allows gets the generation
 * as its mark, and its later packets pass by that mark. `lookups.ts` finds the rule.
 *
 * The generation is a digest of the rules and of the endpoints that they name. After a change, no connection has it. So the
 * next packet of each is judged again, by the tuple of the connection's first packet. ICMP errors belong to the connection
 * that they quote. Conntrack puts fragments together before this chain.
 *
 * Conntrack takes the first packet that it sees for the client's. That is wrong for half of the connections which were open
 * before the table. The two jumps to `ends_reply` keep those of them that a rule allows:
 *
 * - In TCP, a connection whose first packet was no SYN and went to a client's port is judged the other way round, too. It
 *   never gets the generation, so no SYN passes by it, and it cannot become a new connection.
 * - In UDP, an answer that a rule would allow as a first packet counts as one.
 */
import {
  conntrackDirection,
  conntrackState,
  conntrackStatus,
  conntrackTuple,
  ETH_P,
  IPPROTO,
  type NftChain,
  type NftRule,
  type NftSet,
  type NftStatement,
  type NftTable,
  type NftVerdict,
  packetField,
} from "../../lib/netlink/mod.ts";
import { BY_NODE, CLIENT_PORTS } from "../../protocol/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { AT_FRONT, type DesiredRules } from "../round/mod.ts";
import { ALLOWED, REFUSED, REFUSED_KINDS } from "./counts.ts";
import { type Direction, type ElementMemos, planLookups } from "./lookups.ts";

/** Its name in each family. */
export const RULES_TABLE = "agent_rules";

/** All of the table but its family and flags, which depend on the kernel. */
export interface RulesContent extends Pick<NftTable, "sets" | "chains"> {
  /** The id of each rule, by its number in {@linkcode ALLOWED}. */
  readonly ruleIds: ReadonlyMap<number, string>;
}

/** Bits of a connection's mark. No generation has them. */
const FROM_SERVER = 1;
const COUNTED = 2;
/** Every generation has this bit, so a connection without a mark has none. */
const JUDGED = 4;

const NEIGHBOUR_DISCOVERY = [135, 136] as const;
const TCP_SYN = 2;
const TCP_ACK = 0x10;
const GROUP_BIT = "01:00:00:00:00:00";
/** The MAC addresses of this host's endpoints. */
const LOCAL = "local";

const { ctDirection, ctMark, ctProtocol, ctState, ctStatus, etherDaddr, etherSaddr } = packetField;
const { icmpv6Type, l4proto, metaMark, metaPriority, metaProtocol, tcpFlags, thDport } =
  packetField;

/** No packet of the connection has passed yet. */
export const IS_FIRST: NftStatement = {
  field: { ...ctStatus, mask: conntrackStatus.confirmed },
  is: 0,
};
/**
 * The SYN of a new connection with the ports of an earlier one. After a reset by the server, conntrack uses the old entry again, so
 * this is not {@linkcode IS_FIRST}. A SYN that is only repeated belongs to an entry that is not assured.
 */
export const IS_REOPENING: NftRule = [
  { field: l4proto, is: IPPROTO.tcp },
  { field: { ...tcpFlags, mask: TCP_SYN | TCP_ACK }, is: TCP_SYN },
  { field: ctStatus, hasAnyOf: conntrackStatus.assured },
];
const IS_NO_SYN: NftRule = [
  { field: l4proto, is: IPPROTO.tcp },
  { field: { ...tcpFlags, mask: TCP_SYN }, is: 0 },
];
const IS_FROM_SERVER: NftStatement = { field: ctMark, hasAnyOf: FROM_SERVER };

/** The first packet that conntrack sees of an older TCP connection, if it seems to come from the server. */
export const IS_PICKED_UP: NftRule = [
  IS_FIRST,
  ...IS_NO_SYN,
  { field: thDport, within: [CLIENT_PORTS.first, CLIENT_PORTS.last] },
];
/** Has the rules judge such a connection the other way round, too. */
export const MARK_PICKED_UP: NftStatement = { set: ctMark, to: FROM_SERVER };

/** A packet passes the bridge before and after the balancer. It is judged on the side that has the replica's address. */
const PASS_FRONT: NftRule = [{ field: metaMark, is: AT_FRONT }, {
  field: ctState,
  hasAnyOf: conntrackState.untracked,
}, "accept"];

/** The VXLAN device would route and queue the outer packet by them. */
const CLEAR_GROUPS: NftRule = [{ set: metaMark, to: 0 }, { set: metaPriority, to: 0 }];

/** Two hosts see a connection that passes. The receiver's counts it; for a multicast group, the sender's does. */
const COUNTS_HERE: readonly NftRule[] = [
  [{ fields: [etherDaddr], in: LOCAL }],
  [{ field: { ...etherDaddr, mask: GROUP_BIT }, is: GROUP_BIT }, {
    fields: [etherSaddr],
    in: LOCAL,
  }],
];

/** The content of the table for a network on this host. It does not look at the kernel. */
export function planRules(network: DesiredRules, memos?: ElementMemos): RulesContent {
  const { sets, chains, ruleIds, digest } = planLookups(network, memos);
  const generation = (digest & ~(FROM_SERVER | COUNTED) | JUDGED) >>> 0;
  const setGeneration: NftStatement = { set: ctMark, to: generation };
  const countAllowed = [[IS_FIRST], IS_REOPENING].flatMap((isNew) =>
    COUNTS_HERE.map((
      here,
    ): NftRule => [...isNew, ...here, { fields: [metaMark], in: ALLOWED.name }])
  );
  const local = BY_NODE.of(network.endpoints, network.nodeId);
  const counters: readonly NftSet[] = [
    { name: LOCAL, key: ["ether_addr"], counting: false, elements: local.map(({ mac }) => [mac]) },
    { ...ALLOWED, counting: true, elements: [...ruleIds.keys()].map((number) => [number]) },
    { ...REFUSED, counting: true, elements: [[ETH_P.ip], [ETH_P.ipv6]] },
    REFUSED_KINDS[4],
    REFUSED_KINDS[6],
  ];
  return {
    sets: [...counters, ...sets],
    chains: [
      forwardChain(generation, network),
      ...chains,
      {
        name: "allowed_original",
        rules: [...countAllowed, [setGeneration, ...CLEAR_GROUPS, "accept"]],
      },
      {
        name: "allowed_reply",
        rules: [
          ...countAllowed,
          [{ field: ctProtocol, isNot: IPPROTO.tcp }, setGeneration],
          [...CLEAR_GROUPS, "accept"],
        ],
      },
      { name: "count_refused", rules: COUNT_REFUSED },
    ],
    ruleIds,
  };
}

function forwardChain(generation: number, network: DesiredRules): NftChain {
  const otherwise: NftVerdict = network.defaultAction === "deny" ? "drop" : "accept";
  const rules: readonly NftRule[] = [
    [...IS_REOPENING, { field: { ...ctMark, mask: FROM_SERVER }, is: 0 }, { set: ctMark, to: 0 }],
    [{ field: ctMark, is: generation }, "accept"],
    ...(network.hasServices ? [PASS_FRONT] : []),
    [{ field: metaProtocol, is: ETH_P.arp }, "accept"],
    [
      { field: metaProtocol, is: ETH_P.ipv6 },
      { field: l4proto, is: IPPROTO.icmpv6 },
      { field: icmpv6Type, within: NEIGHBOUR_DISCOVERY },
      "accept",
    ],
    [{ field: ctState, hasAnyOf: conntrackState.invalid | conntrackState.untracked }, otherwise],
    [...IS_PICKED_UP, MARK_PICKED_UP],
    [{ jump: "ends_original" }],
    [IS_FROM_SERVER, ...IS_NO_SYN, { jump: "ends_reply" }],
    [
      { field: ctDirection, is: conntrackDirection.reply },
      ...[IPPROTO.tcp, IPPROTO.icmp, IPPROTO.icmpv6].map((isNot) => ({ field: l4proto, isNot })),
      { jump: "ends_reply" },
    ],
    // A packet that is dropped reaches no second host.
    ...(otherwise === "drop" ? [[]] : COUNTS_HERE).map((here): NftRule => [
      { field: ctDirection, is: conntrackDirection.original },
      { field: { ...ctMark, mask: COUNTED }, is: 0 },
      // Kernels report their groups unasked, and the bridge needs no reports.
      { field: l4proto, isNot: IPPROTO.igmp },
      ...here,
      { jump: "count_refused" },
    ]),
    [...CLEAR_GROUPS, otherwise],
  ];
  return { ...HOOKS.network.rules, rules };
}

const COUNT_REFUSED: readonly NftRule[] = [
  [{ set: ctMark, to: { withBits: COUNTED } }, { fields: [metaProtocol], in: REFUSED.name }],
  ...countKind({ field: { ...ctMark, mask: FROM_SERVER }, is: 0 }, "original"),
  ...countKind(IS_FROM_SERVER, "reply"),
];

function countKind(condition: NftStatement, direction: Direction): readonly NftRule[] {
  const { source, destination, port } = conntrackTuple(direction);
  return ([4, 6] as const).map((family) => [condition, {
    fields: [source[family], destination[family], ctProtocol, port],
    countIn: REFUSED_KINDS[family].name,
  }]);
}
