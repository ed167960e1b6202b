import { blank } from "../blank.ts";
import { checkBigRange, putU64 } from "./integer.ts";

/** Limits of an SA or a policy; null is no limit. */
export interface Lifetimes {
  /** Bytes after which the kernel reports once that it expires (`soft`). */
  readonly softBytes: bigint | null;
  /** Bytes after which the kernel deletes it. */
  readonly hardBytes: bigint | null;
  /** Like the limit in bytes, but in packets. */
  readonly softPackets: bigint | null;
  /** Like the limit in bytes, but in packets. */
  readonly hardPackets: bigint | null;
  /** Seconds after it was made. */
  readonly softAddSeconds: bigint | null;
  /** Seconds after it was made. */
  readonly hardAddSeconds: bigint | null;
  /** Seconds after its first packet. */
  readonly softUseSeconds: bigint | null;
  /** Seconds after its first packet. */
  readonly hardUseSeconds: bigint | null;
}

/** Traffic and times of an SA or a policy, as counted against its limits. */
export interface LifetimeUse {
  /** Bytes of the packets, without the outer header. */
  readonly bytes: bigint;
  /** Packets. */
  readonly packets: bigint;
  /** When it was made, in seconds of the wall clock since 1970. */
  readonly addedSeconds: bigint;
  /** Time of its first packet, in the same unit; null before it. */
  readonly usedSeconds: bigint | null;
}

/** `struct xfrm_lifetime_cur`: bytes, packets, time added, time used; each u64. */
export const LIFETIME_USE_BYTES = 32;

/**
 * `struct xfrm_lifetime_cfg` is eight u64, in the order of {@linkcode Lifetimes}.
 *
 * For bytes and packets, this value means no limit: 0 expires with the first packet. For seconds, 0 means no
 * limit: the kernel adds them to the time as they are, where this value is −1 and expires at once.
 */
const XFRM_INF = 0xffffffffffffffffn;

const COUNTS = ["softBytes", "hardBytes", "softPackets", "hardPackets"] as const;
const SECONDS = ["softAddSeconds", "hardAddSeconds", "softUseSeconds", "hardUseSeconds"] as const;

/**
 * Writes limits; an omitted limit is no limit.
 *
 * @throws {RangeError}
 */
export function putLifetimes(bytes: Uint8Array, offset: number, limits: Partial<Lifetimes>): void {
  bytes.fill(0xff, offset, offset + 32);
  for (const [index, name] of COUNTS.entries()) {
    const limit = limits[name] ?? null;
    if (limit === null) continue;
    checkBigRange(name, limit, 1n, XFRM_INF - 1n);
    putU64(bytes, offset + index * 8, limit);
  }
  for (const [index, name] of SECONDS.entries()) {
    const limit = limits[name] ?? null;
    if (limit === null) continue;
    // The kernel calculates with signed seconds.
    checkBigRange(name, limit, 1n, 0xffffffffn);
    putU64(bytes, offset + 32 + index * 8, limit);
  }
}

/** Reads limits within a payload whose length is known to suffice. */
export function readLifetimes(view: DataView, offset: number): Lifetimes {
  return {
    softBytes: readCount(view, offset),
    hardBytes: readCount(view, offset + 8),
    softPackets: readCount(view, offset + 16),
    hardPackets: readCount(view, offset + 24),
    softAddSeconds: readSeconds(view, offset + 32),
    hardAddSeconds: readSeconds(view, offset + 40),
    softUseSeconds: readSeconds(view, offset + 48),
    hardUseSeconds: readSeconds(view, offset + 56),
  };
}

function readCount(view: DataView, offset: number): bigint | null {
  // Almost always there is no limit: this finds that out without making a bigint.
  const unlimited = view.getUint32(offset, true) === 0xffffffff &&
    view.getUint32(offset + 4, true) === 0xffffffff;
  return unlimited ? null : view.getBigUint64(offset, true);
}

function readSeconds(view: DataView, offset: number): bigint | null {
  const none = view.getUint32(offset, true) === 0 && view.getUint32(offset + 4, true) === 0;
  return none ? null : view.getBigUint64(offset, true);
}

/** Reads counters within a payload whose length is known to suffice. */
export function readLifetimeUse(view: DataView, offset: number): LifetimeUse {
  return {
    bytes: view.getBigUint64(offset, true),
    packets: view.getBigUint64(offset + 8, true),
    addedSeconds: view.getBigUint64(offset + 16, true),
    usedSeconds: readSeconds(view, offset + 24),
  };
}

/** Sets all that {@linkcode readLifetimeUse} reads to zero, except the time when the object was made. */
export function blankLifetimeUse(datagram: DataView, offset: number): void {
  blank(datagram, offset, offset + 16);
  blank(datagram, offset + 24, offset + LIFETIME_USE_BYTES);
}
