import type { IpAddress } from "../../../base/mod.ts";
import { AttributeWriter, checkRange, putU16, putU32 } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_DUMP, NLM_F_REQUEST } from "../constants.ts";
import { DecodeError } from "../errors.ts";
import type { ComparableDump, Dump, Query, Request } from "../request.ts";
import { addressFamily } from "../rtnl/family.ts";
import { checkOneFamily, encodeAddress, putAddress } from "./address.ts";
import { type Aead, writeAead } from "./aead.ts";
import * as c from "./constants.ts";
import { putU32be } from "./integer.ts";
import { type Lifetimes, putLifetimes } from "./lifetime.ts";
import { type Mark, writeMark } from "./mark.ts";
import { encodeMode, type XfrmMode } from "./mode.ts";
import { writeReplayWindow } from "./replay.ts";
import {
  blankSaUse,
  decodeSa,
  decodeSaCount,
  type Sa,
  type SaCount,
  USERSA_INFO_BYTES,
} from "./sa_message.ts";
import { putSelector, type Selector } from "./selector.ts";

/** Identifies an SA. A decoded {@linkcode Sa} can be used too. */
export interface SaId {
  /** Sender's address. The kernel ignores it if there is an SPI. */
  readonly source: IpAddress;
  /** Receiver's address, of the same family. */
  readonly destination: IpAddress;
  /** Security parameters index; 0 for a larval SA that waits for one. */
  readonly spi: number;
  /** By default ESP. */
  readonly protocol?: number;
  /** The mark that the SA requires of packets. */
  readonly mark?: Mark | null;
}

/** An ESP SA to make. */
export interface NewSa {
  /** Sender's address. */
  readonly source: IpAddress;
  /** Receiver's address, of the same family. */
  readonly destination: IpAddress;
  /** Security parameters index, 256 and above; those below are reserved (RFC 4303 section 2.1). */
  readonly spi: number;
  /** Links the SA to policies whose templates have the same reqid; 0 is no link. */
  readonly reqid: number;
  /** What the SA encapsulates: payloads, or whole packets. */
  readonly mode: XfrmMode;
  /** Algorithm and key. */
  readonly aead: Aead;
  /** Sequence numbers of 64 bits (RFC 4303 section 2.2.1), with a window of 1 … 32,768 packets. */
  readonly esn: boolean;
  /** Replay window in packets; without ESN at most 32, and 0 accepts replays. */
  readonly windowPackets: number;
  /** Packets that the SA may carry; by default all. */
  readonly selector?: Selector;
  /** The SA is only for packets with this mark. */
  readonly mark?: Mark;
  /** Its limits; by default none. */
  readonly lifetimes?: Partial<Lifetimes>;
}

/**
 * A request that contains a key. The bytes are in a private field, so that no log and no JSON of the object has
 * them; {@linkcode Request.payload} returns them.
 */
class KeyedRequest implements Request {
  readonly describe: () => string;
  readonly type: number;
  readonly flags = NLM_F_REQUEST | NLM_F_ACK;
  readonly #payload: Uint8Array;

  constructor(describe: () => string, type: number, payload: Uint8Array) {
    this.describe = describe;
    this.type = type;
    this.#payload = payload;
  }

  get payload(): Uint8Array {
    return this.#payload;
  }
}

/**
 * Makes an SA. `EEXIST` when there is one with the same destination, SPI and protocol, even a larval one;
 * `ENOSYS` or `EPROTONOSUPPORT` when the kernel lacks the algorithm or ESP.
 *
 * @throws {RangeError}
 */
export function addSa(sa: NewSa): Request {
  return new KeyedRequest(() => `add ${describeSa(sa)}`, c.XFRM_MSG_NEWSA, encodeNewSa(sa));
}

/**
 * Turns a larval SA into a complete one; `ESRCH` when there is none.
 *
 * Do not use it for an SA that has a key: the kernel reports success and takes over the limits, but keeps the
 * old key.
 *
 * @throws {RangeError}
 */
export function updateLarvalSa(sa: NewSa): Request {
  return new KeyedRequest(() => `update ${describeSa(sa)}`, c.XFRM_MSG_UPDSA, encodeNewSa(sa));
}

/**
 * Gives an SA new limits. Its key, its counters and its sequence numbers stay; `ESRCH` when there is none.
 *
 * The kernel demands a whole SA, and installs that if it finds a larval one instead. So pass a random key, never the SA's own.
 *
 * @throws {RangeError}
 */
export function updateSaLimits(sa: NewSa): Request {
  return new KeyedRequest(() => `limit ${describeSa(sa)}`, c.XFRM_MSG_UPDSA, encodeNewSa(sa));
}

/** Room for an algorithm with a key of 36 bytes, a mark and the extended replay state, each with its header. */
const ATTRIBUTES_BYTES = 112 + 12 + 28;

function encodeNewSa(sa: NewSa): Uint8Array {
  const { source, destination, spi, reqid, mode, esn, windowPackets, selector } = sa;
  checkOneFamily("SA", source, destination);
  checkRange("SPI", spi, 256, 0xffffffff);
  checkRange("reqid", reqid, 0, 0xffffffff);
  const head = new Uint8Array(USERSA_INFO_BYTES);
  if (selector !== undefined) putSelector(head, 0, selector);
  putAddress(head, 56, destination);
  putU32be(head, 72, spi);
  head[76] = c.IPPROTO_ESP;
  putAddress(head, 80, source);
  putLifetimes(head, 96, sa.lifetimes ?? {});
  putU32(head, 208, reqid);
  putU16(head, 212, addressFamily(source.family));
  head[214] = encodeMode(mode);
  if (!esn) {
    checkRange("replay window without ESN", windowPackets, 0, 32);
    head[215] = windowPackets;
  }
  head[216] = esn ? c.XFRM_STATE_ESN : 0;
  const writer = new AttributeWriter(head, ATTRIBUTES_BYTES);
  writeAead(writer, sa.aead);
  writeMark(writer, sa.mark);
  if (esn) writeReplayWindow(writer, windowPackets);
  return writer.finish();
}

/**
 * Deletes an SA; `ESRCH` when there is none.
 *
 * @throws {RangeError}
 */
export function deleteSa(id: SaId): Request {
  return {
    describe: () => `delete ${describeSa(id)}`,
    type: c.XFRM_MSG_DELSA,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: encodeSaId(id),
  };
}

/**
 * Asks for one SA; `ESRCH` when there is none.
 *
 * @throws {RangeError}
 */
export function getSa(id: SaId): Query<Sa> {
  return {
    answer: "one",
    describe: () => `get ${describeSa(id)}`,
    type: c.XFRM_MSG_GETSA,
    flags: NLM_F_REQUEST,
    payload: encodeSaId(id),
    decode(message) {
      const sa = decodeSa(message.payload);
      if (sa === null) throw new DecodeError(`The answer to get ${describeSa(id)} has no family`);
      return sa;
    },
  };
}

/** Asks for all SAs of the namespace. */
export function dumpSas(): ComparableDump<Sa> {
  return {
    answer: "many",
    describe: () => "dump SAs",
    type: c.XFRM_MSG_GETSA,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    payload: new Uint8Array(),
    decode: (message) => decodeSa(message.payload),
    blank: blankSaUse,
  };
}

/** Asks for the packet counts of those SAs that have had any. */
export function dumpSaCounts(): Dump<SaCount> {
  const { answer, describe, type, flags, payload } = dumpSas();
  return { answer, describe, type, flags, payload, decode: (one) => decodeSaCount(one.payload) };
}

/**
 * `struct xfrm_usersa_id`:
 *
 * | offset | bytes | field                 |
 * |--------|-------|-----------------------|
 * | 0      | 16    | destination           |
 * | 16     | 4     | SPI, in network order |
 * | 20     | 2     | address family        |
 * | 22     | 1     | protocol              |
 */
export const USERSA_ID_BYTES = 24;

/** Writes the struct at the head of a message. @throws {RangeError} */
export function putSaId(bytes: Uint8Array, id: Omit<SaId, "source" | "mark">): void {
  checkRange("SPI", id.spi, 0, 0xffffffff);
  const protocol = id.protocol ?? c.IPPROTO_ESP;
  checkRange("protocol", protocol, 1, 255);
  putAddress(bytes, 0, id.destination);
  putU32be(bytes, 16, id.spi);
  putU16(bytes, 20, addressFamily(id.destination.family));
  bytes[22] = protocol;
}

function encodeSaId(id: SaId): Uint8Array {
  checkOneFamily("SA", id.source, id.destination);
  const head = new Uint8Array(USERSA_ID_BYTES);
  putSaId(head, id);
  const writer = new AttributeWriter(head);
  writer.bytes(c.XFRMA_SRCADDR, encodeAddress(id.source));
  writeMark(writer, id.mark);
  return writer.finish();
}

function describeSa(id: Pick<SaId, "source" | "destination" | "spi">): string {
  return `SA from ${id.source} to ${id.destination} with SPI ${formatSpi(id.spi)}`;
}

/** `0x20010001`, as `ip` and `tcpdump` print it. */
export function formatSpi(spi: number): string {
  return `0x${spi.toString(16).padStart(8, "0")}`;
}
