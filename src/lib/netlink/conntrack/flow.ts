import type { IpAddress, IpFamily } from "../../../base/mod.ts";
import { AttributeReader, type Filling } from "../attribute_reader.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_DUMP, NLM_F_REQUEST } from "../constants.ts";
import type { Message } from "../message.ts";
import { encodeNfgenmsg, NFGENMSG_BYTES } from "../nft/nfgenmsg.ts";
import type { Dump, Request } from "../request.ts";
import * as c from "./constants.ts";

/**
 * A connection of TCP, or the packets of UDP between two ports. The kernel translates the addresses of later packets
 * as it did for the first one, even when the rules have changed since.
 */
export interface Flow {
  /** Number of the protocol: 6 for TCP, 17 for UDP. */
  readonly protocol: number;
  /** Source of the first packet, before any translation. */
  readonly source: IpAddress;
  /** Port of the source. */
  readonly sourcePort: number;
  /** Destination of the first packet, before any translation. */
  readonly destination: IpAddress;
  /** Port of the destination. */
  readonly destinationPort: number;
  /** Source of the answers: where the packets go after any translation. */
  readonly answeredBy: IpAddress;
  /** Port of that source. */
  readonly answeredByPort: number;
  /** Destination of the answers: where the packets come from after any translation. */
  readonly answeredTo: IpAddress;
  /** The mark that a rule has given it; 0: none. */
  readonly mark: number;
}

/** The protocol, addresses and ports of a flow's first packet, which identify it. */
export type FlowId = Omit<Flow, "answeredBy" | "answeredByPort" | "answeredTo" | "mark">;

/** Limits a dump of flows. */
export interface FlowFilter {
  /** Only IPv4 or only IPv6. */
  readonly family: IpFamily;
  /** Only those of this protocol. */
  readonly protocol: number;
  /** Only those whose first packet was for this port, before any translation. By default all. */
  readonly destinationPort?: number;
  /** Only those that have had a packet in the other direction, or only the others. By default all. */
  readonly isAnswered?: boolean;
  /** With `isAnswered`: also the unanswered ones whose destination is translated. */
  readonly orTranslated?: true;
  /** Without the connections of TCP that have ended. By default all. */
  readonly isOpen?: true;
  /** With `isOpen`: also without those that the server has closed, and whose client has all its bytes. */
  readonly isServed?: true;
}

/** Asks for the flows that conntrack follows in the namespace. */
export function dumpFlows(
  { family, protocol, destinationPort, isAnswered, orTranslated, isOpen, isServed }: FlowFilter,
): Dump<Flow> {
  const status = c.IPS_SEEN_REPLY | (orTranslated ? c.IPS_DST_NAT : 0);
  return {
    answer: "many",
    describe: () => `dump flows of protocol ${protocol} to port ${destinationPort ?? "any"}`,
    type: c.IPCTNL_MSG_CT_GET,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    payload: encodeNfgenmsg(family === 4 ? "ip" : "ip6"),
    // Kernels before 5.8 cannot filter by port.
    decode(message) {
      if (isOpen && hasEnded(message, isServed)) return null;
      const flow = decodeFlow(message);
      const isAskedFor = flow?.protocol === protocol &&
        (destinationPort === undefined || flow.destinationPort === destinationPort);
      return isAskedFor && (isAnswered === undefined || hasStatus(message, status) === isAnswered)
        ? flow
        : null;
    },
  };
}

/** Asks for the flows with ports, in both families. */
export function dumpAllFlows(): Dump<Flow> {
  return {
    answer: "many",
    describe: () => "dump all flows",
    type: c.IPCTNL_MSG_CT_GET,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    // The family is `AF_UNSPEC`.
    payload: new Uint8Array(NFGENMSG_BYTES),
    decode: decodeFlow,
  };
}

/** Makes the kernel forget a flow: its next packet meets the rules as a new one. `ENOENT` when there is none. */
export function deleteFlow(flow: FlowId): Request {
  const { source, destination, destinationPort } = flow;
  return {
    describe: () => `delete flow from ${source} to port ${destinationPort} of ${destination}`,
    type: c.IPCTNL_MSG_CT_DELETE,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: writeFlowId(flow).finish(),
  };
}

/** Begins a request about one flow. */
export function writeFlowId(flow: FlowId): AttributeWriter {
  const { protocol, source, sourcePort, destination, destinationPort } = flow;
  const isIpv4 = source.family === 4;
  const writer = new AttributeWriter(encodeNfgenmsg(isIpv4 ? "ip" : "ip6"));
  writer.flaggedNest(c.CTA_TUPLE_ORIG, () =>
    writer
      .flaggedNest(c.CTA_TUPLE_IP, () =>
        writer.ip(isIpv4 ? c.CTA_IP_V4_SRC : c.CTA_IP_V6_SRC, source)
          .ip(isIpv4 ? c.CTA_IP_V4_DST : c.CTA_IP_V6_DST, destination))
      .flaggedNest(c.CTA_TUPLE_PROTO, () =>
        writer.u8(c.CTA_PROTO_NUM, protocol)
          .u16be(c.CTA_PROTO_SRC_PORT, sourcePort)
          .u16be(c.CTA_PROTO_DST_PORT, destinationPort)));
  return writer;
}

/** Null for a protocol without ports. @throws {DecodeError} */
function decodeFlow({ payload }: Message): Flow | null {
  const reader = new AttributeReader(payload, NFGENMSG_BYTES);
  let first: FlowId | null = null;
  let answer: FlowId | null = null;
  let mark = 0;
  while (reader.next()) {
    if (reader.type === c.CTA_TUPLE_ORIG) first = readTuple(reader.nest());
    else if (reader.type === c.CTA_TUPLE_REPLY) answer = readTuple(reader.nest());
    else if (reader.type === c.CTA_MARK) mark = reader.u32be();
  }
  return first === null || answer === null ? null : {
    ...first,
    answeredBy: answer.source,
    answeredByPort: answer.sourcePort,
    answeredTo: answer.destination,
    mark,
  };
}

function hasEnded({ payload }: Message, orByServer = false): boolean {
  let reader = new AttributeReader(payload, NFGENMSG_BYTES);
  const finds = (type: number): boolean => {
    while (reader.next()) if (reader.type === type) return true;
    return false;
  };
  for (const nest of [c.CTA_PROTOINFO, c.CTA_PROTOINFO_TCP]) {
    if (!finds(nest)) return false;
    reader = reader.nest();
  }
  if (!finds(c.CTA_PROTOINFO_TCP_STATE)) return false;
  const state = reader.u8();
  if (c.TCP_CONNTRACK_ENDED.includes(state)) return true;
  // `struct nf_ct_tcp_flags` has the flags, and then a mask.
  return orByServer && state === c.TCP_CONNTRACK_CLOSE_WAIT &&
    finds(c.CTA_PROTOINFO_TCP_FLAGS_REPLY) &&
    (reader.u16be() >> 8 & c.IP_CT_TCP_FLAG_CLOSE_INIT) !== 0;
}

function hasStatus({ payload }: Message, anyOf: number): boolean {
  const reader = new AttributeReader(payload, NFGENMSG_BYTES);
  while (reader.next()) {
    if (reader.type === c.CTA_STATUS) return (reader.u32be() & anyOf) !== 0;
  }
  return false;
}

/** Reads the addresses and ports of the packets in one direction. Null for a protocol without ports. */
export function readTuple(tuple: AttributeReader): FlowId | null {
  const flow: Partial<Filling<FlowId>> = {};
  while (tuple.next()) {
    const part = tuple.nest();
    if (tuple.type === c.CTA_TUPLE_IP) {
      while (part.next()) {
        if (part.type === c.CTA_IP_V4_SRC || part.type === c.CTA_IP_V6_SRC) flow.source = part.ip();
        else flow.destination = part.ip();
      }
    } else if (tuple.type === c.CTA_TUPLE_PROTO) {
      while (part.next()) {
        if (part.type === c.CTA_PROTO_NUM) flow.protocol = part.u8();
        else if (part.type === c.CTA_PROTO_SRC_PORT) flow.sourcePort = part.u16be();
        else if (part.type === c.CTA_PROTO_DST_PORT) flow.destinationPort = part.u16be();
      }
    }
  }
  const { protocol, source, sourcePort, destination, destinationPort } = flow;
  if (
    protocol === undefined || source === undefined || sourcePort === undefined ||
    destination === undefined || destinationPort === undefined
  ) return null;
  return { protocol, source, sourcePort, destination, destinationPort };
}
