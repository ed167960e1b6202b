/**
 * Reads questions and writes answers of DNS (RFC 1035 section 4). The header:
 *
 * | offset | bytes | field                                   |
 * |--------|-------|-----------------------------------------|
 * | 0      | 2     | id                                      |
 * | 2      | 2     | flags, opcode, response code            |
 * | 4      | 2     | number of questions                     |
 * | 6      | 2     | number of answers                       |
 * | 8      | 2     | number of records about the authority   |
 * | 10     | 2     | number of additional records            |
 */
import { type Bytes, concatBytes, encodeUtf8 } from "../../../base/mod.ts";
import {
  CLASS_IN,
  FLAG_AUTHORITATIVE,
  FLAG_RECURSION_AVAILABLE,
  FLAG_RECURSION_DESIRED,
  FLAG_RESPONSE,
  FLAG_TRUNCATED,
  HEADER_BYTES,
  MASK_OPCODE,
  TYPE_OPT,
  TYPE_SOA,
} from "./constants.ts";

/** How a message travels. */
export type DnsTransport = "udp" | "tcp";

/** A message that asks one question. */
export interface DnsQuery {
  /** The whole message. */
  readonly message: Bytes;
  /** The parts of the name in lower case, `["web", "shop"]`. Other bytes than ASCII are Latin-1 here. */
  readonly labels: readonly string[];
  /** Type of the wanted records. */
  readonly type: number;
  /** Class of the wanted records. */
  readonly recordClass: number;
  /** Offset of the byte after the question. */
  readonly questionEnd: number;
  /** Maximum size of a UDP answer that the sender accepts; null without EDNS (RFC 6891). */
  readonly payloadBytes: number | null;
}

/** A record of an answer. Its name is that of the question. */
export interface AnswerRecord {
  /** Its type. */
  readonly type: number;
  /** Its data, as it is on the wire. */
  readonly data: Bytes;
}

/** Size of a UDP answer that every sender accepts (RFC 1035 section 2.3.4). */
const PLAIN_UDP_BYTES = 512;
/** Maximum size of a UDP answer of ours: it fits one packet on every network. */
const EDNS_UDP_BYTES = 1232;
/** Maximum size of a TCP answer: its length is two bytes. */
const TCP_BYTES = 65_535;
/** Maximum length of a name on the wire. */
const NAME_BYTES = 255;
/**
 * How long others may keep an answer. Each question is answered from memory, and an address that was kept
 * would still be used after its endpoint has gone.
 */
const TTL_SECONDS = 0;
/** Points to the name of the question, which follows the header (RFC 1035 section 4.1.4). */
const QUESTION_NAME = [0xc0, HEADER_BYTES];

/** Reads a message that asks one question; null when it is anything else, or damaged. */
export function readQuery(message: Bytes): DnsQuery | null {
  if (message.length < HEADER_BYTES) return null;
  const view = new DataView(message.buffer, message.byteOffset, message.length);
  const [flags, questions, answers, authorities] = [2, 4, 6, 8].map((at) => view.getUint16(at));
  if (((flags ?? 0) & (FLAG_RESPONSE | MASK_OPCODE)) !== 0) return null;
  if (questions !== 1 || answers !== 0 || authorities !== 0) return null;
  const name = readName(message);
  if (name === null || name.end + 4 > message.length) return null;
  const questionEnd = name.end + 4;
  return {
    message,
    labels: name.labels,
    type: view.getUint16(name.end),
    recordClass: view.getUint16(name.end + 2),
    questionEnd,
    payloadBytes: readPayloadBytes(view, questionEnd),
  };
}

/** The name after the header. Nothing is before it that a compressed name could refer to. */
function readName(message: Bytes): { labels: string[]; end: number } | null {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (;;) {
    const length = message[at++];
    if (length === 0) return { labels, end: at };
    const end = at + (length ?? 0);
    if (length === undefined || length > 63 || end > message.length) return null;
    if (end - HEADER_BYTES >= NAME_BYTES) return null;
    labels.push(String.fromCharCode(...message.subarray(at, end)).toLowerCase());
    at = end;
  }
}

/** The class of an OPT record is the size. The record comes first, unless the message is signed. */
function readPayloadBytes(view: DataView, at: number): number | null {
  const hasOpt = view.getUint16(10) > 0 && at + 5 <= view.byteLength && view.getUint8(at) === 0 &&
    view.getUint16(at + 1) === TYPE_OPT;
  return hasOpt ? view.getUint16(at + 3) : null;
}

/**
 * Answers a query from our own data. Without records, the answer has an SOA record, which says for how long
 * others may remember that there are none (RFC 2308). If the records do not fit a datagram, the answer has those
 * that do, and says so: then most clients ask again by TCP.
 */
export function writeAnswer(
  query: DnsQuery,
  transport: DnsTransport,
  code: number,
  records: readonly AnswerRecord[],
): Bytes {
  const options = query.payloadBytes === null ? [] : [OPT];
  const encoded = (records.length > 0 ? records : [START_OF_AUTHORITY]).map(encodeRecord);
  let length = query.questionEnd + OPT.length * options.length;
  const limit = maxBytes(query, transport);
  const fitting = encoded.filter((record) => (length += record.length) <= limit);
  const truncated = fitting.length < encoded.length ? FLAG_TRUNCATED : 0;
  const counts = records.length > 0 ? [fitting.length, 0] : [0, fitting.length];
  return writeHeader(
    concatBytes(query.message.subarray(0, query.questionEnd), ...fitting, ...options),
    code | FLAG_AUTHORITATIVE | truncated,
    [...counts, options.length],
  );
}

/** Says that a query cannot be answered. */
export function writeFailure({ message, questionEnd }: DnsQuery, code: number): Bytes {
  return writeHeader(message.slice(0, questionEnd), code, [0, 0, 0]);
}

function maxBytes({ payloadBytes }: DnsQuery, transport: DnsTransport): number {
  if (transport === "tcp") return TCP_BYTES;
  return Math.min(Math.max(payloadBytes ?? 0, PLAIN_UDP_BYTES), EDNS_UDP_BYTES);
}

/** Makes the answer's header from that of the query. @param counts answers, authority, additional records */
function writeHeader(bytes: Bytes, flags: number, counts: readonly number[]): Bytes {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const asked = view.getUint16(2) & FLAG_RECURSION_DESIRED;
  view.setUint16(2, FLAG_RESPONSE | FLAG_RECURSION_AVAILABLE | asked | flags);
  for (const [index, count] of counts.entries()) view.setUint16(6 + 2 * index, count);
  return bytes;
}

/** Name, type, class, TTL in four bytes, length in two, data. */
function encodeRecord({ type, data }: AnswerRecord): Bytes {
  const head = [...QUESTION_NAME, 0, type, 0, CLASS_IN, 0, 0, 0, TTL_SECONDS];
  return concatBytes(Uint8Array.of(...head, data.length >> 8, data.length & 255), data);
}

/** Names of server and mailbox, then serial number, three intervals, and the time for "there are none". */
const START_OF_AUTHORITY: AnswerRecord = {
  type: TYPE_SOA,
  data: concatBytes(Uint8Array.of(...QUESTION_NAME, ...QUESTION_NAME), new Uint8Array(20)),
};

/** RFC 6891 section 6.1.2: the root's name, type, size of accepted datagrams, version 0, no options. */
const OPT = concatBytes(
  Uint8Array.of(0, 0, TYPE_OPT, EDNS_UDP_BYTES >> 8, EDNS_UDP_BYTES & 255),
  new Uint8Array(6),
);

/** A name on the wire, as the data of a PTR record. */
export function encodeName(labels: readonly string[]): Bytes {
  const parts = labels.map(encodeUtf8).flatMap((label) => [Uint8Array.of(label.length), label]);
  return concatBytes(...parts, Uint8Array.of(0));
}
