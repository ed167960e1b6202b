/**
 * The table that has the kernel trace a probe. Pure.
 *
 * At each hook it has a first and a last chain. The first jumps to a chain for the kind of packet, which switches the trace on.
 * So the events of this table tell what a packet is, at which hook, and whether it has come through.
 */
import type { IpAddress } from "../../base/mod.ts";
import {
  addressField,
  ETH_P,
  IPPROTO,
  IPPROTO_ESP,
  type NftChain,
  type NftRule,
  type NftStatement,
  type NftTable,
  type NftTableId,
  packetField,
} from "../../lib/netlink/mod.ts";
import type { TraceProbe, TraceSighting } from "../../model/mod.ts";
import { CARRIER_PORT } from "../../protocol/mod.ts";
import {
  familyOf,
  IP_BYTES,
  roundSignaturesOf,
  type Signature,
  signaturesOf,
  type Test,
} from "./packets.ts";

/** The hooks, in the order of the chains. */
export const TRACED_HOOKS: readonly TraceSighting["hook"][] = [
  "prerouting",
  "input",
  "forward",
  "output",
  "postrouting",
];

/** What a chain says of the packets that it marks. */
export interface TraceMark {
  readonly packet: Signature["packet"] | "sealed";
  readonly round?: TraceSighting["round"];
  readonly isWrapped: boolean;
}

/** What a table is for. */
export interface TableWish {
  readonly probe: TraceProbe;
  /** Whether the namespace has the socket of a VXLAN device. */
  readonly hasVxlan?: boolean;
  /** The other host: its underlay address, or its far address inside the carrier. */
  readonly peer?: { readonly side: "near" | "far"; readonly address: IpAddress } | undefined;
  /** Whether the packets that try sizes or count end here, so that no server gets them. */
  readonly keepsSizes?: boolean;
  /** Whether the trace can have counts and a connection. */
  readonly hasRounds?: boolean;
  /** Whether the probes start here. */
  readonly isOrigin?: boolean;
}

/** Before all other chains, and after them. */
const [FIRST, LAST] = [-0x7fffffff, 0x7fffffff];
/** From the outer UDP header to the inner IP header: UDP, VXLAN and Ethernet. */
const INNER_IP = 8 + 8 + 14;
/** Maximum rate at which ESP is traced. Nothing tells the probe's from that of workloads, and a firewall drops all alike. */
const SEALED_PER_SECOND = 20;

const SEALED: TraceMark = { packet: "sealed", isWrapped: true };

/** The name of the chain that sets a mark. */
export function chainOf({ packet, round, isWrapped }: TraceMark): string {
  return [isWrapped && "wrapped", round, packet].filter(Boolean).join("_");
}

/** Whether the table drops such packets. */
export function isKept(
  { packet, round }: Omit<TraceMark, "isWrapped">,
  { keepsSizes = false }: TableWish,
): boolean {
  return keepsSizes && (packet === "size" || (packet === "probe" && round !== undefined));
}

/** It has no verdict for any packet but those of {@linkcode TableWish.keepsSizes}. */
export function planTraceTable(id: NftTableId, wish: TableWish): NftTable {
  const marking = markingRules(wish);
  const marks = [...new Map(marking.map(({ mark }) => [chainOf(mark), mark]))];
  const sealed = sealedRules(wish);
  const chains: NftChain[] = [
    ...marks.map(([name, mark]): NftChain => ({
      name,
      rules: isKept(mark, wish) ? [["trace"], ["drop"]] : [["trace"]],
    })),
    {
      name: chainOf(SEALED),
      rules: sealed.length === 0
        ? []
        : [[{ overPacketsPerSecond: SEALED_PER_SECOND }, "return"], ["trace"]],
    },
    { name: "marks", rules: marking.map(({ mark, tests }) => [...tests, { jump: chainOf(mark) }]) },
    ...TRACED_HOOKS.flatMap((hook): NftChain[] => [
      {
        name: `${hook}_first`,
        hook,
        priority: FIRST,
        rules: [...sealed.filter((one) => one.hook === hook).map(({ rule }) => rule), [{
          jump: "marks",
        }]],
      },
      { name: `${hook}_last`, hook, priority: LAST, rules: [] },
    ]),
  ];
  return { ...id, sets: [], chains };
}

/** All marks that {@linkcode planTraceTable} can set. */
export function marksOf(wish: TableWish): readonly TraceMark[] {
  return [...markingRules(wish).map(({ mark }) => mark), SEALED];
}

function markingRules(wish: TableWish): { mark: TraceMark; tests: NftRule }[] {
  const { probe, hasVxlan, hasRounds, isOrigin } = wish;
  const family = familyOf(probe);
  // Each traced packet costs some events for each chain. So the first count is seen only where it ends.
  const signatures = [...signaturesOf(probe), ...hasRounds ? roundSignaturesOf(probe) : []]
    .filter((one) =>
      one.round !== "count" || isKept(one, wish) || (isOrigin && one.packet === "answer")
    );
  const plain = signatures.map(({ packet, round, protocol, tests }) => ({
    mark: { packet, round, isWrapped: false },
    tests: [{ field: packetField.l4proto, is: protocol }, ...tests.map((one) => matchOf(one, 0))],
  }));
  const wrapped = signatures.filter(({ packet, round }) =>
    hasVxlan && round !== "count" && !packet.startsWith("size")
  )
    .map(({ packet, round, protocol, tests }) => ({
      mark: { packet, round, isWrapped: true },
      tests: [
        { field: packetField.l4proto, is: IPPROTO.udp },
        matchOf({ offset: -2, bytes: 2, first: family === 4 ? ETH_P.ip : ETH_P.ipv6 }, INNER_IP),
        matchOf({ offset: family === 4 ? 9 : 6, bytes: 1, first: protocol }, INNER_IP),
        ...tests.map((one) => matchOf(one, INNER_IP + IP_BYTES[family])),
      ],
    }));
  return [...plain, ...wrapped];
}

function matchOf({ offset, bytes, first, last, mask }: Test, base: number): NftStatement {
  const type = bytes === 1 ? "inet_proto" : "integer16";
  const field = { type, from: "transport", offset: base + offset, mask } as const;
  return last === undefined ? { field, is: first } : { field, within: [first, last] };
}

/** ESP from the peer, and between sites also to it. Within a site, a traced packet stays traced when it is encrypted. */
function sealedRules({ peer }: TableWish): { hook: TraceSighting["hook"]; rule: NftRule }[] {
  if (peer === undefined) return [];
  const { side, address } = peer;
  const sample = { jump: chainOf(SEALED) };
  if (side === "near") {
    const rule = [
      { field: packetField.metaProtocol, is: address.family === 4 ? ETH_P.ip : ETH_P.ipv6 },
      { field: packetField.l4proto, is: IPPROTO_ESP },
      { field: addressField[address.family].saddr, is: address },
      sample,
    ];
    return [{ hook: "prerouting", rule }];
  }
  const inCarrier = (port: "thSport" | "thDport", offset: number): NftRule => [
    { field: packetField.l4proto, is: IPPROTO.udp },
    { field: packetField[port], is: CARRIER_PORT },
    { field: { type: "ipv4_addr", from: "transport", offset: INNER_IP + offset }, is: address },
    sample,
  ];
  return [
    { hook: "prerouting", rule: inCarrier("thDport", addressField[4].saddr.offset) },
    { hook: "output", rule: inCarrier("thSport", addressField[4].daddr.offset) },
  ];
}
