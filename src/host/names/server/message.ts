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
  FLAG_CHECKING_DISABLED,
  FLAG_RECURSION_AVAILABLE,
  FLAG_RECURSION_DESIRED,
  FLAG_RESPONSE,
  FLAG_TRUNCATED,
  FORMERR,
  HEADER_BYTES,
  MASK_OPCODE,
  MASK_RESPONSE_CODE,
  NOTIMP,
  TYPE_OPT,
  TYPE_SOA,
} from "./constants.ts";

/** How a message travels. */
export type DnsTransport = "udp" | "tcp";

/** A message that asks one question. */
export interface DnsQuery {
  /** The whole message. */
  readonly message: Bytes;
  /** In lower case, `web.shop`. Other bytes than ASCII are Latin-1 here, and a dot within a label is `\046`. */
  readonly name: string;
  /** Type of the wanted records. */
  readonly type: number;
  /** Class of the wanted records. */
  readonly recordClass: number;
  /** Offset of the byte after the question. */
  readonly questionEnd: number;
  /** Maximum size of a UDP answer that the sender accepts; null without EDNS (RFC 6891). */
  readonly payloadBytes: number | null;
  /** The version of EDNS; 0 without it, too. */
  readonly ednsVersion: number;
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
const QUESTION_NAME = Uint8Array.of(0xc0, HEADER_BYTES);
/** A record before its data: name, type, class, TTL in four bytes, length in two. */
const RECORD_HEAD_BYTES = 12;
/** Offsets in an OPT record (RFC 6891 section 6.1.3). */
const OPT_FIELDS = { type: 1, payloadBytes: 3, upperCode: 5, version: 6, flags: 7 } as const;
/** In the first byte of its flags. A reply has that of the query (RFC 3225, section 3). */
const DNSSEC_OK = 0x80;
const DOT = 0x2e;

/** Reads a message that asks one question; null when it is anything else, or damaged. */
export function readQuery(message: Bytes): DnsQuery | null {
  if (message.length < HEADER_BYTES) return null;
  if ((get16(message, 2) & (FLAG_RESPONSE | MASK_OPCODE)) !== 0) return null;
  if (get16(message, 4) !== 1 || get16(message, 6) !== 0 || get16(message, 8) !== 0) return null;
  const found = readName(message);
  if (found === null || found.end + 4 > message.length) return null;
  const questionEnd = found.end + 4;
  // The OPT record comes first, unless the message is signed.
  const hasOpt = get16(message, 10) > 0 && questionEnd + OPT.length <= message.length &&
    message[questionEnd] === 0 && get16(message, questionEnd + OPT_FIELDS.type) === TYPE_OPT;
  return {
    message,
    name: found.name,
    type: get16(message, found.end),
    recordClass: get16(message, found.end + 2),
    questionEnd,
    payloadBytes: hasOpt ? get16(message, questionEnd + OPT_FIELDS.payloadBytes) : null,
    ednsVersion: hasOpt ? message[questionEnd + OPT_FIELDS.version] ?? 0 : 0,
  };
}

/** The name after the header. Nothing is before it that a compressed name could refer to. */
function readName(message: Bytes): { name: string; end: number } | null {
  const codes: number[] = [];
  let at = HEADER_BYTES;
  for (;;) {
    const length = message[at++];
    if (length === 0) return { name: String.fromCharCode(...codes).toLowerCase(), end: at };
    const end = at + (length ?? 0);
    if (length === undefined || length > 63 || end > message.length) return null;
    if (end - HEADER_BYTES >= NAME_BYTES) return null;
    if (codes.length > 0) codes.push(DOT);
    for (; at < end; at++) {
      if (message[at] === DOT) codes.push(...encodeUtf8("\\046"));
      else codes.push(message[at] ?? 0);
    }
  }
}

/** The response code in the header of a reply. */
export function responseCodeOf(reply: Bytes): number {
  return get16(reply, 2) & MASK_RESPONSE_CODE;
}

/** Whether a reply has records in its answer, or says that they did not fit. */
export function hasRecords(reply: Bytes): boolean {
  return get16(reply, 6) > 0 || (get16(reply, 2) & FLAG_TRUNCATED) !== 0;
}

/** A copy of a different server's reply to this query, which no cache may keep. A damaged one stays damaged. */
export function withoutTtls(reply: Bytes, { questionEnd }: DnsQuery): Bytes {
  const copy = reply.slice();
  for (let at = questionEnd; at < copy.length;) {
    // A name ends with the root, or with a pointer of two bytes.
    for (let length; (length = copy[at] ?? 0) > 0 && length < 0xc0;) at += 1 + length;
    at += copy[at] ? 2 : 1;
    // In an OPT record these bytes are flags.
    if (get16(copy, at) !== TYPE_OPT) copy.fill(0, at + 4, at + 8);
    at += 10 + get16(copy, at + 8);
  }
  return copy;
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
  const all = records.length > 0 ? records : [START_OF_AUTHORITY];
  let room = maxBytes(query, transport) - query.questionEnd - optBytes(query);
  const fitting = all.filter(({ data }) => (room -= RECORD_HEAD_BYTES + data.length) >= 0);
  const truncated = fitting.length < all.length ? FLAG_TRUNCATED : 0;
  const reply = writeReply(query, FLAG_AUTHORITATIVE | truncated, code, fitting);
  set16(reply, records.length > 0 ? 6 : 8, fitting.length);
  return reply;
}

/** Says that a query cannot be answered. */
export function writeFailure(query: DnsQuery, code: number): Bytes {
  return writeReply(query, 0, code, []);
}

/**
 * Refuses a request that {@linkcode readQuery} does not take: "not implemented" for one that is no query, such as an update, and
 * otherwise "format error". Null for a reply, and for less than a header.
 */
export function refuseMessage(message: Bytes): Bytes | null {
  const flags = get16(message, 2);
  const opcode = flags & MASK_OPCODE;
  if (message.length < HEADER_BYTES || (flags & FLAG_RESPONSE) !== 0) return null;
  const reply = message.slice(0, HEADER_BYTES).fill(0, 4);
  set16(reply, 2, replyFlags(message) | opcode | (opcode === 0 ? FORMERR : NOTIMP));
  return reply;
}

function maxBytes({ payloadBytes }: DnsQuery, transport: DnsTransport): number {
  if (transport === "tcp") return TCP_BYTES;
  return Math.min(Math.max(payloadBytes ?? 0, PLAIN_UDP_BYTES), EDNS_UDP_BYTES);
}

/** Each reply to a query with an OPT record has one, too (RFC 6891 section 7). */
function optBytes({ payloadBytes }: DnsQuery): number {
  return payloadBytes === null ? 0 : OPT.length;
}

/** The question, the records and OPT. The caller sets the number of records. */
function writeReply(
  query: DnsQuery,
  flags: number,
  code: number,
  records: readonly AnswerRecord[],
): Bytes {
  const { message, questionEnd } = query;
  const end = records.reduce((sum, { data }) => sum + RECORD_HEAD_BYTES + data.length, questionEnd);
  const reply = new Uint8Array(end + optBytes(query));
  for (let at = 0; at < questionEnd; at++) reply[at] = message[at] ?? 0;
  set16(reply, 2, replyFlags(message) | flags | (code & MASK_RESPONSE_CODE));
  set16(reply, 10, reply.length > end ? 1 : 0);
  let at = questionEnd;
  for (const { type, data } of records) {
    reply.set(QUESTION_NAME, at);
    set16(reply, at + 2, type);
    set16(reply, at + 4, CLASS_IN);
    set16(reply, at + 8, TTL_SECONDS);
    set16(reply, at + 10, data.length);
    reply.set(data, at + RECORD_HEAD_BYTES);
    at += RECORD_HEAD_BYTES + data.length;
  }
  if (reply.length > end) {
    reply.set(OPT, end);
    reply[end + OPT_FIELDS.upperCode] = code >> 4;
    reply[end + OPT_FIELDS.flags] = (message[questionEnd + OPT_FIELDS.flags] ?? 0) & DNSSEC_OK;
  }
  return reply;
}

/** RFC 4035, section 3.2.2, has CD copied. */
function replyFlags(request: Bytes): number {
  const copied = get16(request, 2) & (FLAG_RECURSION_DESIRED | FLAG_CHECKING_DISABLED);
  return FLAG_RESPONSE | FLAG_RECURSION_AVAILABLE | copied;
}

/** Not a `DataView`: V8 would move each small message out of its heap for that, which takes longer than answering. */
function get16(bytes: Bytes, at: number): number {
  return (bytes[at] ?? 0) << 8 | (bytes[at + 1] ?? 0);
}

function set16(bytes: Bytes, at: number, value: number): void {
  bytes[at] = value >> 8;
  bytes[at + 1] = value;
}

/** Names of server and mailbox, then serial number, three intervals, and the time for "there are none". */
export const START_OF_AUTHORITY: AnswerRecord = {
  type: TYPE_SOA,
  data: concatBytes(QUESTION_NAME, QUESTION_NAME, new Uint8Array(20)),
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
