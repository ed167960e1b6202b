import {
  type Bytes,
  encodeUtf8,
  equalBytes,
  type Id,
  type MacText,
  parseMac,
  sha256,
} from "../../base/mod.ts";
import type { ProbeSize } from "../../model/mod.ts";
import { PROBE_SOURCE } from "../access/mod.ts";

/** IEEE Std 802 local experimental EtherType 1. */
export const PROBE_ETHER_TYPE = 0x88b5;

export const NONCE_BYTES = 16;
const PAIR_BYTES = 16;

/** The Ethernet header. */
const HEADER_BYTES = 14;
export const SMALL_BYTES = 64;
const MAGIC = new TextEncoder().encode("AGPC");
const VERSION = 2;

/** `small`, `full` and `burst` ask for an answer. `counted` is sent once, and its `way` is its number. */
export type ProbeKind = ProbeSize | "answer" | "counted" | "burst";

const KINDS: Readonly<Record<ProbeKind, number>> = {
  small: 1,
  full: 2,
  answer: 3,
  counted: 4,
  burst: 5,
};

/** A frame between the two ends of a pair. */
export interface Probe {
  readonly kind: ProbeKind;
  /** Number of this probe's way, 0 … `ways` - 1. Probes of one size to one host go different ways. */
  readonly way: number;
  /** Number of ways. */
  readonly ways: number;
  /** Made by {@linkcode pairTag}. */
  readonly pair: Bytes;
  /** Random; an answer repeats the nonce of its question. */
  readonly nonce: Bytes;
}

/** Identifies a check, the sender and the receiver: 16 bytes that only the two ends can make. */
export function pairTag(checkId: Id, sender: Id, receiver: Id): Bytes {
  return sha256(encodeUtf8(`${checkId} ${sender} ${receiver}`)).slice(0, PAIR_BYTES);
}

/**
 * | offset | bytes | field                                                             |
 * |--------|-------|-------------------------------------------------------------------|
 * | 0      | 6     | Ethernet destination: an endpoint on the receiving host           |
 * | 6      | 6     | Ethernet source: {@linkcode PROBE_SOURCE}                          |
 * | 12     | 2     | EtherType 0x88b5                                                  |
 * | 14     | 4     | "AGPC"                                                            |
 * | 18     | 1     | version, 2                                                        |
 * | 19     | 1     | kind: 1 small, 2 full, 3 answer, 4 counted, 5 burst               |
 * | 20     | 2 + 2 | way, number of ways                                               |
 * | 24     | 16    | pair                                                              |
 * | 40     | 16    | nonce                                                             |
 * | 56     |       | zeros, up to 64 bytes, or to the MTU                              |
 *
 * @param mtuBytes of the network: a full frame has as much behind its Ethernet header
 * @param paddedBytes as much follows the header of a frame that is not a full one
 */
export function encodeProbe(
  probe: Probe,
  destination: MacText,
  mtuBytes: number,
  paddedBytes: number = SMALL_BYTES - HEADER_BYTES,
): Bytes {
  const { kind, way, ways, pair, nonce } = probe;
  const frame = new Uint8Array(HEADER_BYTES + (kind === "full" ? mtuBytes : paddedBytes));
  const view = new DataView(frame.buffer);
  frame.set(parseMac(destination), 0);
  frame.set(parseMac(PROBE_SOURCE), 6);
  view.setUint16(12, PROBE_ETHER_TYPE);
  frame.set(MAGIC, 14);
  view.setUint8(18, VERSION);
  view.setUint8(19, KINDS[kind]);
  view.setUint16(20, way);
  view.setUint16(22, ways);
  frame.set(pair, 24);
  frame.set(nonce, 40);
  return frame;
}

/**
 * Decodes a probe. Null when the frame is not a probe, or is cut off: a full one has to be as long as the MTU
 * says. Bytes after that are ignored.
 */
export function decodeProbe(frame: Uint8Array, mtuBytes: number): Probe | null {
  if (frame.length < SMALL_BYTES) return null;
  const view = new DataView(frame.buffer, frame.byteOffset, frame.length);
  if (view.getUint16(12) !== PROBE_ETHER_TYPE || view.getUint8(18) !== VERSION) return null;
  if (!equalBytes(frame.subarray(14, 18), MAGIC)) return null;
  if (!equalBytes(frame.subarray(6, 12), parseMac(PROBE_SOURCE))) return null;
  const kind = kindOf(view.getUint8(19));
  const [way, ways] = [view.getUint16(20), view.getUint16(22)];
  if (kind === null || way >= ways) return null;
  if (kind === "full" && frame.length < HEADER_BYTES + mtuBytes) return null;
  return { kind, way, ways, pair: frame.slice(24, 40), nonce: frame.slice(40, 56) };
}

function kindOf(value: number): ProbeKind | null {
  for (const kind of ["small", "full", "answer", "counted", "burst"] as const) {
    if (KINDS[kind] === value) return kind;
  }
  return null;
}
