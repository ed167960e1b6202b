/**
 * The table `agent_connections`. It counts packets by client, server, protocol and port, and drops none. Pure.
 *
 * Each period has its own sets, so one transaction ends a period and begins the next. The chains never change, because that would
 * replace the table. The server is the source of the replies, which undoes any translation.
 *
 * A scan can fill a set. Its packets then go to a second one without ports, which also has the protocols that have none.
 */
import { Cidr, type IpAddress, type IpFamily, type MacText } from "../../base/mod.ts";
import {
  addressField,
  conntrackDirection,
  conntrackState,
  conntrackStatus,
  conntrackTuple,
  IPPROTO,
  isOfFamily,
  type NftChain,
  type NftField,
  type NftRule,
  type NftSet,
  type NftStatement,
  type NftTable,
  packetField,
} from "../../lib/netlink/mod.ts";
import { CLIENT_PORTS, IPV4_GROUPS } from "../../protocol/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { CONNECTIONS_TABLE } from "../round/mod.ts";
import { IS_FIRST, IS_PICKED_UP, IS_REOPENING, MARK_PICKED_UP } from "../rules/mod.ts";
import { BACK } from "../services/mod.ts";

/** Maximum number of elements in a set. */
export const MAX_ELEMENTS = 4096;

/** What a set counts: the first packets of connections, all packets of clients, or all packets of servers. */
export const MEASURES = ["opened", "sent", "received"] as const;
export type Measure = typeof MEASURES[number];

/** What a place counts. */
export type CountingScope =
  /** `local` has the MAC addresses to which this host delivers. */
  | { readonly place: "sandbox"; readonly local: readonly MacText[] }
  | { readonly place: "balancer" }
  | { readonly place: "gateway"; readonly workloads: readonly IpAddress[] }
  /** A container can send before dockerd has told its address. So all of the bridge is counted, except for `exempt`. */
  | { readonly place: "host"; readonly bridge: string; readonly exempt: readonly IpAddress[] };

/** A table without its periods. */
export interface TablePlan {
  readonly scope: CountingScope;
  readonly versions: readonly IpFamily[];
}

const { ctDirection, ctMark, ctProtocol, ctState, ctStatus, etherDaddr, etherSaddr } = packetField;
const { iifname, l4proto, oifname } = packetField;
const [ORIGINAL, REPLY] = [conntrackTuple("original"), conntrackTuple("reply")];
const REPLY_SOURCE_PORT: NftField = {
  type: "inet_service",
  from: "ct",
  key: "PROTO_SRC",
  direction: "reply",
};

const IS_ORIGINAL: NftStatement = { field: ctDirection, is: conntrackDirection.original };
const IS_REPLY: NftStatement = { field: ctDirection, is: conntrackDirection.reply };
const IS_TCP: NftStatement = { field: l4proto, is: IPPROTO.tcp };
const TO_LOCAL: NftStatement = { fields: [etherDaddr], in: "local" };
const FROM_LOCAL: NftStatement = { fields: [etherSaddr], in: "local" };
/** The first packet that conntrack saw went from a server's port to a client's. */
const LOOKS_REVERSED: NftRule = [
  { field: ORIGINAL.port, within: [CLIENT_PORTS.first, 65535] },
  { field: REPLY.port, below: CLIENT_PORTS.first },
];
/** An ICMP error belongs to the connection that it quotes, but is no traffic of it. */
const SKIP_ERRORS = [IPPROTO.icmp, IPPROTO.icmpv6].map((is): NftRule => [
  { field: l4proto, is },
  { field: ctState, hasAnyOf: conntrackState.related },
  "accept",
]);
/** Multicast is not logged. On Docker's bridge, it includes the group memberships that each kernel reports by itself. */
const SKIP_GROUPS = [...IPV4_GROUPS, "ff00::/8"].map(Cidr.parse).map((is): NftRule => [
  isOfFamily(is.family),
  { field: addressField[is.family].daddr, is },
  "return",
]);

/** One set of a period. */
export function countingSet(
  measure: Measure,
  detail: "ports" | "pairs",
  version: IpFamily,
  period: number,
): NftSet {
  const pair = [`ipv${version}_addr`, `ipv${version}_addr`, "inet_proto"] as const;
  return {
    name: `${measure}_${detail}_ip${version}_${period}`,
    key: detail === "ports" ? [...pair, "inet_service"] : pair,
    counting: false,
    maxElements: MAX_ELEMENTS,
    elements: [],
  };
}

/** The period of a set with this name; null if it belongs to none. */
export function periodOfSet(name: string): number | null {
  const digits = /_ip[46]_([0-9]+)$/.exec(name)?.[1];
  return digits === undefined ? null : Number(digits);
}

/** The addresses and ports of the servers whose TCP connections conntrack has picked up at a packet of the server. */
export function pickedUpSet(version: IpFamily): NftSet {
  const key = [`ipv${version}_addr`, "inet_service"] as const;
  return { name: `picked_up_ip${version}`, key, counting: false, maxElements: 1024, elements: [] };
}

/** The whole table. @param periods oldest first; the rules count in the last */
export function planTable(
  family: "bridge" | "inet",
  { scope, versions }: TablePlan,
  periods: readonly number[],
): NftTable {
  const period = periods.at(-1) ?? 0;
  const tally = (name: string, measure: Measure, ends: Ends): NftChain =>
    tallyChain(name, ends, versions, (detail, one) => countingSet(measure, detail, one, period));
  const entry = entryOf(scope, versions);
  return {
    family,
    name: CONNECTIONS_TABLE,
    sets: [
      ...entry.sets,
      ...periods.flatMap((one) =>
        versions.flatMap((version) =>
          MEASURES.flatMap((measure) =>
            (["ports", "pairs"] as const).map((to) => countingSet(measure, to, version, one))
          )
        )
      ),
    ],
    chains: [
      ...entry.chains,
      {
        name: "tally",
        rules: [
          [IS_REPLY, { jump: "received" }],
          [IS_FIRST, { jump: "first" }],
          [...IS_REOPENING, { jump: "opened" }],
          [IS_ORIGINAL, { jump: "sent" }],
          ["accept"],
        ],
      },
      // A TCP connection that began before the table was there is not new.
      {
        name: "first",
        rules: [[IS_TCP, { field: { ...packetField.tcpFlags, mask: 2 }, is: 0 }, "return"], [
          { jump: "opened" },
        ]],
      },
      ...MEASURES.map((measure) => tally(measure, measure, AS_TRACKED)),
      ...scope.place === "sandbox"
        ? [tally("sent_back", "sent", REVERSED), tally("received_back", "received", REVERSED)]
        : [],
    ],
  };
}

/** Where a key's fields are in conntrack's entry. */
interface Ends {
  readonly client: typeof ORIGINAL.source;
  readonly server: typeof ORIGINAL.source;
  readonly port: NftField;
}

const AS_TRACKED: Ends = { client: ORIGINAL.source, server: REPLY.source, port: REPLY_SOURCE_PORT };
const REVERSED: Ends = { client: REPLY.source, server: ORIGINAL.source, port: REPLY.port };

/** `nft` can load a saved rule with a port only if the rule names its protocol. */
function tallyChain(
  name: string,
  { client, server, port }: Ends,
  versions: readonly IpFamily[],
  setOf: (detail: "ports" | "pairs", version: IpFamily) => NftSet,
): NftChain {
  const pairOf = (version: IpFamily): NftField[] => [client[version], server[version], ctProtocol];
  return {
    name,
    rules: [
      ...[IPPROTO.tcp, IPPROTO.udp].flatMap((is) =>
        versions.map((version): NftRule => [
          { field: l4proto, is },
          { fields: [...pairOf(version), port], countIn: setOf("ports", version).name },
          "return",
        ])
      ),
      ...SKIP_ERRORS,
      ...versions.map((version): NftRule => [
        { fields: pairOf(version), countIn: setOf("pairs", version).name },
      ]),
    ],
  };
}

function entryOf(
  scope: CountingScope,
  versions: readonly IpFamily[],
): Pick<NftTable, "sets" | "chains"> {
  const { forward, input, output } = HOOKS.connections;
  const tally: NftStatement = { jump: "tally" };
  switch (scope.place) {
    case "sandbox":
      return sandboxEntry(scope.local, versions);
    case "balancer": {
      // The sandbox counts what passes that link.
      const bypasses = [iifname, oifname].map((field) => ({ field, isNot: BACK.name }));
      return { sets: [], chains: [{ ...forward, rules: [[...bypasses, tally]] }] };
    }
    case "gateway": {
      const rules = versions.flatMap((version) =>
        [ORIGINAL, REPLY].map(({ source }): NftRule => [
          { fields: [source[version]], in: `workloads_ip${version}` },
          tally,
        ])
      );
      return {
        sets: addressSets("workloads", scope.workloads, versions),
        chains: [{ ...forward, rules }],
      };
    }
    case "host": {
      const from: NftRule = [{ field: iifname, is: scope.bridge }, { jump: "from_container" }];
      const to: NftRule = [{ field: oifname, is: scope.bridge }, { jump: "to_container" }];
      // When the host calls its own published port, the output hook still names the interface from before the translation.
      const toOwnPort: NftRule = [
        { field: oifname, is: "lo" },
        IS_ORIGINAL,
        { field: ctStatus, hasAnyOf: conntrackStatus.dnat },
        { jump: "to_container" },
      ];
      const unlessExempt = (name: string, end: "saddr" | "daddr"): NftChain => ({
        name,
        rules: versions.map((version): NftRule => [
          isOfFamily(version),
          { fields: [addressField[version][end]], in: `exempt_ip${version}` },
          "return",
        ]).concat(SKIP_GROUPS, [[tally]]),
      });
      return {
        sets: addressSets("exempt", scope.exempt, versions),
        chains: [
          { ...forward, rules: [from, to] },
          { ...input, rules: [from] },
          { ...output, rules: [to, toOwnPort] },
          unlessExempt("from_container", "saddr"),
          unlessExempt("to_container", "daddr"),
        ],
      };
    }
  }
}

/**
 * Two hosts see a connection within a network. In TCP, the server's host counts both directions. In other protocols the two can
 * disagree about who the server is, so each counts the packets that it delivers.
 */
function sandboxEntry(
  local: readonly MacText[],
  versions: readonly IpFamily[],
): Pick<NftTable, "sets" | "chains"> {
  const serverOf = (version: IpFamily): NftField[] => [ORIGINAL.source[version], REPLY.port];
  const tally: NftStatement = { jump: "tally" };
  return {
    sets: [
      { name: "local", key: ["ether_addr"], counting: false, elements: local.map((mac) => [mac]) },
      ...versions.map(pickedUpSet),
    ],
    chains: [{
      ...HOOKS.connections.forward,
      rules: [
        [IS_TCP, { jump: "stream" }],
        [{ field: l4proto, is: IPPROTO.udp }, ...LOOKS_REVERSED, TO_LOCAL, { jump: "reversed" }],
        [TO_LOCAL, tally],
      ],
    }, {
      name: "stream",
      rules: [
        // Rules that are set later never see this connection's first packet, and would cut it without the mark.
        [...IS_PICKED_UP, { field: ctMark, is: 0 }, MARK_PICKED_UP],
        [IS_TCP, ...LOOKS_REVERSED, { jump: "doubtful" }],
        [IS_ORIGINAL, TO_LOCAL, tally],
        [IS_REPLY, FROM_LOCAL, tally],
        ["accept"],
      ],
    }, {
      // The rules overwrite a connection's mark, so a set remembers the servers.
      name: "doubtful",
      rules: versions.flatMap((version): NftRule[] => [
        [...IS_PICKED_UP, { fields: serverOf(version), addTo: pickedUpSet(version).name }],
        [IS_TCP, { fields: serverOf(version), in: pickedUpSet(version).name }, {
          jump: "picked_up",
        }],
      ]),
    }, {
      name: "picked_up",
      rules: [
        [IS_REPLY, TO_LOCAL, { jump: "reversed" }],
        [IS_ORIGINAL, FROM_LOCAL, { jump: "reversed" }],
        ["accept"],
      ],
    }, {
      name: "reversed",
      rules: [[IS_REPLY, { jump: "sent_back" }], [IS_ORIGINAL, { jump: "received_back" }], [
        "accept",
      ]],
    }],
  };
}

function addressSets(
  name: string,
  addresses: readonly IpAddress[],
  versions: readonly IpFamily[],
): readonly NftSet[] {
  return versions.map((version) => ({
    name: `${name}_ip${version}`,
    key: [`ipv${version}_addr`],
    counting: false,
    elements: addresses.filter(({ family }) => family === version).map((one) => [one]),
  }));
}
