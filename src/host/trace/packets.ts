/** The packets of a trace: how they are made, and by which bytes they and their answers are known. Pure. */
import { internetChecksum, IpAddress, type IpFamily } from "../../base/mod.ts";
import { IPPROTO } from "../../lib/netlink/mod.ts";
import type { CountRound, TraceProbe, TraceSighting } from "../../model/mod.ts";
import { COUNT_ROUNDS, TRACE_LIMITS } from "../../protocol/trace/mod.ts";

/** Length of an IP header without options. */
export const IP_BYTES = { 4: 20, 6: 40 } as const;

/** RFC 792 and RFC 4443. */
const ICMP = {
  4: { request: 8, reply: 0, unreachable: 3, closedPort: 3, exceeded: 11 },
  6: { request: 128, reply: 129, unreachable: 1, closedPort: 4, exceeded: 3 },
} as const;
const ICMP_BYTES = 8;
/** Flags of TCP, at byte 13. */
const [SYN, RST, ACK] = [0x02, 0x04, 0x10];
/** Some firewalls drop a SYN that announces no segment size. This one fits every path. */
const SEGMENT_BYTES = 1220;
/** The lower half of the connection's first sequence number. That of a probe is 0. */
const CONNECTION_SEQUENCE = 0xc000;

/** Bytes after the IP header that have a value, or one of a range. */
export interface Test {
  readonly offset: number;
  readonly bytes: 1 | 2;
  readonly first: number;
  readonly last?: number;
  readonly mask?: number;
}

/** What a kind of packet looks like. */
export interface Signature {
  /** `size` and `sizeAnswer`: the packets that try sizes. */
  readonly packet: Exclude<TraceSighting["packet"], "sealed"> | "size" | "sizeAnswer";
  readonly round?: TraceSighting["round"];
  readonly protocol: number;
  readonly tests: readonly Test[];
}

export function familyOf({ destination }: TraceProbe): IpFamily {
  return IpAddress.parse(destination).family;
}

/** The IP protocol number. */
export function protocolOf(probe: TraceProbe): number {
  return probe.protocol === "icmp" ? icmpOf(familyOf(probe)) : IPPROTO[probe.protocol];
}

function icmpOf(family: IpFamily): number {
  return family === 4 ? IPPROTO.icmp : IPPROTO.icmpv6;
}

/**
 * What follows the IP header: a SYN, a datagram with the tag, or a ping.
 *
 * @param number 0 for the probe, and above for the packets that try sizes or count
 * @param packetBytes of the whole packet, which is filled with zeros; 0: as small as it can be
 */
export function encodeProbe(
  probe: TraceProbe,
  source: IpAddress,
  { number, packetBytes }: { readonly number: number; readonly packetBytes: number },
): Uint8Array {
  const { protocol, port, tag } = probe;
  const { family } = source;
  const own = probe.firstPort + number;
  const length = (least: number) => Math.max(least, packetBytes - IP_BYTES[family]);
  const words = protocol === "tcp"
    ? [own, port, tag, 0, 0, 0, 6 << 12 | SYN, 0xffff, 0, 0, 0x0204, SEGMENT_BYTES]
    : protocol === "udp"
    ? [own, port, length(10), 0, tag]
    : [ICMP[family].request << 8, 0, own, tag];
  const bytes = new Uint8Array(length(2 * words.length));
  const view = new DataView(bytes.buffer);
  words.forEach((word, at) => view.setUint16(2 * at, word));
  const number16 = (value: number) => Uint8Array.of(value >> 8, value);
  const pseudoHeader = protocolOf(probe) === IPPROTO.icmp ? [] : [
    source.toBytes(),
    IpAddress.parse(probe.destination).toBytes(),
    number16(protocolOf(probe)),
    number16(bytes.length),
  ];
  // In UDP, 0 would say that there is none.
  const checksum = internetChecksum([...pseudoHeader, bytes]) || 0xffff;
  view.setUint16({ tcp: 16, udp: 6, icmp: 2 }[protocol], checksum);
  return bytes;
}

/** Where the answer to a packet has that one's source port, or the identifier of a ping. */
export function answerPortOffset({ protocol }: TraceProbe): number {
  return protocol === "icmp" ? 4 : 2;
}

/** The connection's port is not known before its SYN has left. So its packets are known by their sequence numbers. */
export function firstSequenceOf({ tag }: TraceProbe): number {
  return tag * 0x10000 + CONNECTION_SEQUENCE;
}

/** The number of the first packet of a round. */
export function firstNumberOf(round: CountRound): number {
  return (1 + COUNT_ROUNDS.indexOf(round)) * TRACE_LIMITS.ports;
}

const word = (offset: number, first: number): Test => ({ offset, bytes: 2, first });
const byte = (offset: number, first: number): Test => ({ offset, bytes: 1, first });
const flags = (first: number, mask: number): Test => ({ ...byte(13, first), mask });

/** The packets of the counts and of the connection. */
export function roundSignaturesOf(probe: TraceProbe): readonly Signature[] {
  const counted = COUNT_ROUNDS.flatMap((round) =>
    exchangeSignatures(probe, firstNumberOf(round), TRACE_LIMITS.ports).map((one) => ({
      ...one,
      round,
    }))
  );
  if (probe.protocol !== "tcp") return counted;
  const of = (
    round: "syn" | "fin",
    packet: Signature["packet"],
    after: number,
    set: number,
  ): Signature => {
    const at = packet === "probe" ? 4 : 8;
    const tests = [
      word(at, probe.tag),
      word(at + 2, CONNECTION_SEQUENCE + after),
      flags(set, SYN | RST),
    ];
    return { round, packet, protocol: IPPROTO.tcp, tests };
  };
  return [
    ...counted,
    of("syn", "probe", 0, SYN),
    of("syn", "answer", 1, SYN),
    of("syn", "closed", 1, RST),
    of("fin", "probe", 1, 0),
    of("fin", "answer", 2, 0),
  ];
}

/** The probe and the sizes. Of two that fit, the later one counts. No address is in them, because NAT changes those. */
export function signaturesOf(probe: TraceProbe): readonly Signature[] {
  const sizes = exchangeSignatures(probe, 1, TRACE_LIMITS.ports - 1)
    .filter(({ packet }) => packet === "probe" || packet === "answer")
    .map((one): Signature => ({ ...one, packet: one.packet === "probe" ? "size" : "sizeAnswer" }));
  return [...exchangeSignatures(probe, 0, 1), ...sizes];
}

/** Some packets of {@linkcode encodeProbe}, and all that can come back for them. */
function exchangeSignatures(
  probe: TraceProbe,
  firstNumber: number,
  count: number,
): readonly Signature[] {
  const { tag } = probe;
  const firstPort = probe.firstPort + firstNumber;
  const family = familyOf(probe);
  const [protocol, icmp, types] = [protocolOf(probe), icmpOf(family), ICMP[family]];
  // The tag is the upper half of the sequence number, and so of the number that acknowledges it.
  const { portAt, there, back } = {
    tcp: {
      portAt: 0,
      there: [word(4, tag), flags(SYN, SYN | RST | ACK)],
      back: [word(8, tag), flags(SYN | ACK, SYN | RST | ACK)],
    },
    udp: { portAt: 0, there: [word(8, tag)], back: [word(0, probe.port)] },
    icmp: {
      portAt: 4,
      there: [word(6, tag), byte(0, types.request)],
      back: [word(6, tag), byte(0, types.reply)],
    },
  }[probe.protocol];
  const answerAt = answerPortOffset(probe);
  const ports = (offset: number): Test => ({
    ...word(offset, firstPort),
    last: firstPort + count - 1,
  });
  // An error quotes the IP header, and at least 8 bytes after it.
  const quoted = [ports(portAt), ...there.filter(({ offset }) => offset < 8)]
    .map((test) => ({ ...test, offset: ICMP_BYTES + IP_BYTES[family] + test.offset }));
  const reset = [ports(answerAt), word(8, tag), flags(RST, RST)];
  const closedPort = word(0, types.unreachable << 8 | types.closedPort);
  return [
    { packet: "probe", protocol, tests: [ports(portAt), ...there] },
    { packet: "answer", protocol, tests: [ports(answerAt), ...back] },
    { packet: "error", protocol: icmp, tests: [byte(0, types.unreachable), ...quoted] },
    { packet: "error", protocol: icmp, tests: [byte(0, types.exceeded), ...quoted] },
    { packet: "closed", protocol: icmp, tests: [closedPort, ...quoted] },
    ...probe.protocol === "tcp" ? [{ packet: "closed", protocol, tests: reset } as const] : [],
  ];
}
