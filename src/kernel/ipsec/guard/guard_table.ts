/**
 * The second guard as one nftables table for the whole host. Its sets have the ports of the encrypted networks. It sees
 * a packet just before it is cut into fragments, and just before a socket gets it. It also drops ICMP errors that quote a
 * decrypted packet.
 *
 * The rules check the packet's own route and history, so they depend on no device, peer, route or policy. Each
 * element counts the packets that were dropped because of it.
 */
import {
  type Connection,
  dumpNftElements,
  hasNftTable,
  IPPROTO,
  IPPROTO_ESP,
  type NftField,
  type NftRule,
  type NftSet,
  type NftStatement,
  type NftTable,
  packetField,
} from "../../../lib/netlink/mod.ts";
import { DATAGRAM_MAGIC } from "../../../lib/paths/mod.ts";
import { CARRIER_VNI } from "../../../protocol/mod.ts";
import { HOOKS, isLack } from "../../access/mod.ts";
import { IPPROTO_UDP } from "../operation.ts";

/** Its family and name. */
export const GUARD_TABLE = { family: "inet", name: "agent_guard" } as const;

/** Out of the host, or into it. */
export type GuardSide = "egress" | "ingress";

/** Both. */
export const GUARD_SIDES: readonly GuardSide[] = ["egress", "ingress"];

const IPPROTO_ICMP = 1;
const IPPROTO_ICMPV6 = 58;

/** Destination unreachable, source quench, redirect, time exceeded, parameter problem: RFC 1122, 3.2.2. */
const ICMP_ERRORS = [3, 4, 5, 11, 12] as const;
/** Lower types of ICMPv6 are errors: RFC 4443, 2.1. */
const ICMPV6_FIRST_INFORMATION = 128;

/** Length of an ICMP header; the packet that the error is about follows. */
const ICMP_BYTES = 8;
const UDP_BYTES = 8;
/** Lengths of IP headers without options (VXLAN packets have none), and offsets of the protocol in them. */
const QUOTED = {
  4: { headerBytes: 20, protocolOffset: 9 },
  6: { headerBytes: 40, protocolOffset: 6 },
} as const;

const { l4proto, thSport, thDport, icmpType, icmpv6Type, rtIpsec, metaIpsec } = packetField;
const isUdp = { field: l4proto, is: IPPROTO_UDP };

/** A NAT may give a far host the port of a network. The carrier's packets, and the datagrams that find paths, may go there. */
const OF_CARRIER: readonly NftRule[] = [
  [
    { field: payloadStart("integer16"), is: 0x0800 },
    { field: packetField.vxlanVni, is: CARRIER_VNI },
  ],
  [{ field: payloadStart("integer32"), is: DATAGRAM_MAGIC }],
];

function payloadStart(type: "integer16" | "integer32"): NftField {
  return { type, from: "transport", offset: UDP_BYTES };
}

/** The same ports as a different type: `nft` cannot compare bytes at an offset with an `inet_service`. */
const QUOTED_SET = {
  name: "quoted",
  key: ["integer16"],
  counting: true,
  typeOf: [quotedPort(4)],
} as const;

/** The set of ports of one side. */
function guardSet(side: GuardSide, ports: readonly number[]): NftSet {
  return {
    name: side,
    key: ["inet_service"],
    counting: true,
    elements: ports.map((port) => [port]),
  };
}

/**
 * How many packets the guard has dropped on one side, by port.
 *
 * @throws {NetlinkError} `ENOENT` when there is no guard
 */
export function readDropped(connection: Connection, side: GuardSide): ReadonlyMap<number, bigint> {
  const sets = side === "egress" ? [guardSet(side, []), QUOTED_SET] : [guardSet(side, [])];
  const dropped = new Map<number, bigint>();
  for (const set of sets) {
    for (
      const { key: [port], packets } of connection.dump(dumpNftElements(GUARD_TABLE, set)).flat()
    ) {
      dropped.set(Number(port), packets + (dropped.get(Number(port)) ?? 0n));
    }
  }
  return dropped;
}

/** How many packets the guard has dropped, by port. */
export type GuardDrops = Readonly<Record<GuardSide, ReadonlyMap<number, bigint>>>;

/** Reads what the guard has dropped on both sides; nothing when there is none. @throws {NetlinkError} */
export function readGuardDrops(connection: Connection): GuardDrops {
  try {
    if (hasNftTable(connection, GUARD_TABLE)) {
      return {
        egress: readDropped(connection, "egress"),
        ingress: readDropped(connection, "ingress"),
      };
    }
  } catch (error) {
    if (!isLack(error)) throw error;
  }
  return { egress: new Map(), ingress: new Map() };
}

/** The table for these ports. */
export function guardTable(ports: readonly number[]): NftTable {
  return {
    ...GUARD_TABLE,
    sets: [
      ...GUARD_SIDES.map((side) => guardSet(side, ports)),
      { ...QUOTED_SET, elements: ports.map((port) => [port]) },
    ],
    chains: [
      {
        ...HOOKS.host.guardOut,
        rules: [
          [{ field: rtIpsec, is: 1 }, "accept"],
          // No rule below concerns them. A packet comes by here again once it is encrypted.
          ...[IPPROTO_ESP, IPPROTO.tcp].map((is): NftRule => [{ field: l4proto, is }, "accept"]),
          ...OF_CARRIER.map((rule): NftRule => [isUdp, ...rule, "accept"]),
          [isUdp, { fields: [thDport], in: "egress" }, "drop"],
          [isUdp, { fields: [thSport], in: "egress" }, "drop"],
          ...ICMP_ERRORS.map((type): NftRule => [
            { field: l4proto, is: IPPROTO_ICMP },
            { field: icmpType, is: type },
            ...quotesOurs(4),
          ]),
          [
            { field: l4proto, is: IPPROTO_ICMPV6 },
            { field: icmpv6Type, below: ICMPV6_FIRST_INFORMATION },
            ...quotesOurs(6),
          ],
        ],
      },
      {
        ...HOOKS.host.guardIn,
        rules: [
          [{ field: metaIpsec, is: 1 }, "accept"],
          [isUdp, { fields: [thDport], in: "ingress" }, "drop"],
        ],
      },
    ],
  };
}

/** Drops ICMP errors about packets of an encrypted network, because they quote decrypted data. */
function quotesOurs(family: 4 | 6): NftRule {
  return [quotesUdp(family), { fields: [quotedPort(family)], in: QUOTED_SET.name }, "drop"];
}

/** Matches an ICMP error if it is about a packet of UDP. */
export function quotesUdp(family: 4 | 6): NftStatement {
  const offset = ICMP_BYTES + QUOTED[family].protocolOffset;
  return { field: { type: "inet_proto", from: "transport", offset }, is: IPPROTO_UDP };
}

/** The port that a packet was for, in an ICMP error about it. */
export function quotedPort(family: 4 | 6): Extract<NftField, { offset: number }> {
  const offset = ICMP_BYTES + QUOTED[family].headerBytes + thDport.offset;
  return { type: "integer16", from: "transport", offset } as const;
}
