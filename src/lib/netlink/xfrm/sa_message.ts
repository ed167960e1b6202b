import type { IpAddress } from "../../../base/mod.ts";
import { AttributeReader, type Filling, headView } from "../attribute_reader.ts";
import { blank, eachAttribute } from "../blank.ts";
import { ipFamily } from "../rtnl/family.ts";
import { readAddress } from "./address.ts";
import { type AeadInfo, readAead } from "./aead.ts";
import * as c from "./constants.ts";
import {
  blankLifetimeUse,
  type Lifetimes,
  type LifetimeUse,
  readLifetimes,
  readLifetimeUse,
} from "./lifetime.ts";
import { type Mark, readMark } from "./mark.ts";
import { decodeMode, type XfrmModeInfo } from "./mode.ts";
import { blankReplay, readReplay, readReplayEsn, type Replay } from "./replay.ts";
import { readSelector, type Selector } from "./selector.ts";

/** A security association (RFC 4301 section 4.1), as the kernel describes it, but without its key. */
export interface Sa {
  /** Sender's address. */
  readonly source: IpAddress;
  /** Receiver's address. */
  readonly destination: IpAddress;
  /** Security parameters index, which every packet carries. */
  readonly spi: number;
  /** Number of an IP protocol: 50 is ESP. */
  readonly protocol: number;
  /** Links the SA to policies whose templates have the same reqid. */
  readonly reqid: number;
  /** What the SA encapsulates: payloads, or whole packets. */
  readonly mode: XfrmModeInfo;
  /** Null for a larval SA, and for algorithms that are not AEAD. */
  readonly aead: AeadInfo | null;
  /**
   * The SA has no key yet. The kernel made it because a packet needs an SA (ACQUIRE), or a program reserved its
   * SPI. Adding an SA with that SPI fails; update the larval one instead.
   */
  readonly larval: boolean;
  /** Packets that the SA may carry; null is all, of either family. */
  readonly selector: Selector | null;
  /** The SA is only for packets with this mark. */
  readonly mark: Mark | null;
  /** The SA is only for packets of this xfrm interface. */
  readonly interfaceId: number | null;
  /** Sequence numbers have 64 bits (RFC 4303 section 2.2.1). */
  readonly esn: boolean;
  /** Null when the kernel does not send it. */
  readonly replay: Replay | null;
  /** Its limits. */
  readonly lifetimes: Lifetimes;
  /** Its use so far. */
  readonly use: LifetimeUse;
  /** Received packets that the SA refused. */
  readonly refused: SaRefusals;
}

/** `struct xfrm_stats`. */
export interface SaRefusals {
  /** Older than the replay window. */
  readonly late: number;
  /** Received before. */
  readonly replayed: number;
  /** Changed on the way, or encrypted with a different key. */
  readonly integrity: number;
}

/**
 * `struct xfrm_usersa_info`:
 *
 * | offset | bytes | field                                            |
 * |--------|-------|--------------------------------------------------|
 * | 0      | 56    | selector                                         |
 * | 56     | 16    | destination                                      |
 * | 72     | 4     | SPI, in network order                            |
 * | 76     | 1     | protocol                                         |
 * | 80     | 16    | source                                           |
 * | 96     | 64    | limits                                           |
 * | 160    | 32    | what has been used of them                       |
 * | 192    | 4 × 3 | packets refused: too old, seen before, integrity |
 * | 204    | 4     | number of the ACQUIRE that it answers            |
 * | 208    | 4     | reqid                                            |
 * | 212    | 2     | address family                                   |
 * | 214    | 1     | mode                                             |
 * | 215    | 1     | replay window, when it has no extended state     |
 * | 216    | 1     | flags (`XFRM_STATE_…`)                           |
 */
export const USERSA_INFO_BYTES = 224;

/**
 * Reads the struct and its attributes. They follow the struct; if the struct is an attribute itself, they are
 * beside it.
 *
 * @returns null for addresses that are neither IPv4 nor IPv6
 * @throws {DecodeError}
 */
export function readSa(struct: Uint8Array, attributes: AttributeReader): Sa | null {
  const view = headView(struct, USERSA_INFO_BYTES, "xfrm_usersa_info");
  const family = ipFamily(view.getUint16(212, true));
  if (family === null) return null;
  const sa: Filling<Sa> = {
    source: readAddress(view, 80, family),
    destination: readAddress(view, 56, family),
    spi: view.getUint32(72),
    protocol: view.getUint8(76),
    reqid: view.getUint32(208, true),
    mode: decodeMode(view.getUint8(214)),
    aead: null,
    larval: true,
    selector: readSelector(view, 0),
    mark: null,
    interfaceId: null,
    esn: (view.getUint8(216) & c.XFRM_STATE_ESN) !== 0,
    replay: null,
    lifetimes: readLifetimes(view, 96),
    use: readLifetimeUse(view, 160),
    refused: {
      late: view.getUint32(192, true),
      replayed: view.getUint32(196, true),
      integrity: view.getUint32(200, true),
    },
  };
  while (attributes.next()) readSaAttribute(sa, attributes, view.getUint8(215));
  return sa;
}

function readSaAttribute(sa: Filling<Sa>, reader: AttributeReader, windowPackets: number): void {
  switch (reader.type) {
    case c.XFRMA_ALG_AEAD:
      sa.aead = readAead(reader.bytes());
      sa.larval = false;
      break;
    case c.XFRMA_ALG_AUTH:
    case c.XFRMA_ALG_AUTH_TRUNC:
    case c.XFRMA_ALG_CRYPT:
    case c.XFRMA_ALG_COMP:
      sa.larval = false;
      break;
    case c.XFRMA_REPLAY_ESN_VAL:
      sa.replay = readReplayEsn(reader);
      break;
    case c.XFRMA_REPLAY_VAL:
      // The kernel sends either this or `XFRMA_REPLAY_ESN_VAL`.
      sa.replay = readReplay(reader, windowPackets);
      break;
    case c.XFRMA_MARK:
      sa.mark = readMark(reader);
      break;
    case c.XFRMA_IF_ID:
      sa.interfaceId = reader.u32();
      break;
  }
}

/**
 * Decodes `XFRM_MSG_NEWSA` and `XFRM_MSG_UPDSA`: the struct, then attributes.
 *
 * @returns as {@linkcode readSa}
 * @throws {DecodeError}
 */
export function decodeSa(payload: Uint8Array): Sa | null {
  return readSa(payload, new AttributeReader(payload, USERSA_INFO_BYTES));
}

/** What tells an SA from others, and its packets so far. */
export interface SaCount
  extends Pick<Sa, "source" | "destination" | "spi">, Pick<LifetimeUse, "packets"> {}

/** Like {@linkcode decodeSa}, at a fraction of its cost. Null also for an SA that has had no packet. */
export function decodeSaCount(payload: Uint8Array): SaCount | null {
  const view = headView(payload, USERSA_INFO_BYTES, "xfrm_usersa_info");
  const family = ipFamily(view.getUint16(212, true));
  const packets = view.getBigUint64(168, true);
  if (family === null || packets === 0n) return null;
  const [source, destination] = [readAddress(view, 80, family), readAddress(view, 56, family)];
  return { source, destination, spi: view.getUint32(72), packets };
}

/** Sets the counters and times of use of an SA to zero, and its sequence numbers as `blankReplay` does. Its key stays. */
export function blankSaUse(datagram: DataView, start: number, end: number): void {
  blankLifetimeUse(datagram, start + 160);
  blank(datagram, start + 192, start + 204);
  eachAttribute(datagram, start + USERSA_INFO_BYTES, end, blankUseIn);
}

function blankUseIn(type: number, datagram: DataView, start: number, end: number): void {
  if (type === c.XFRMA_LASTUSED) blank(datagram, start, end);
  else blankReplay(type, datagram, start, end);
}
