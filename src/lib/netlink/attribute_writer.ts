import { type Bytes, encodeUtf8, type IpAddress, type MacText, parseMac } from "../../base/mod.ts";
import { align4 } from "./align.ts";
import { NLA_F_NESTED, NLA_HDRLEN, NLA_TYPE_MASK } from "./constants.ts";

/** Such a text needs no encoder, which would allocate memory outside of V8's heap for each name. */
const PLAIN_TEXT = /^[ -~]*$/;

/**
 * Checks that a number fits its field.
 *
 * @throws {RangeError} when it is not a whole number in `low`..`high`
 */
export function checkRange(what: string, value: number, low: number, high: number): void {
  if (!Number.isInteger(value) || value < low || value > high) {
    throw new RangeError(`Cannot encode ${what}: ${value} is not in ${low}..${high}`);
  }
}

/**
 * Writes a message's payload: the family's struct first, then attributes.
 *
 * Batches have tens of thousands of requests of about 50 bytes. V8 keeps arrays of up to 64 bytes in its
 * own heap, which is faster, as long as no code reads their `buffer`.
 */
export class AttributeWriter {
  #bytes: Bytes;
  #length: number;

  /**
   * Starts a message payload.
   *
   * @param head the family's struct (`struct ifinfomsg`, …)
   * @param room expected length of the attributes in bytes, if known: it saves growing the buffer
   */
  constructor(head: Uint8Array, room = 0) {
    this.#length = align4(head.length);
    this.#bytes = new Uint8Array(Math.max(64, this.#length + room));
    this.#bytes.set(head);
  }

  /** Appends a `__u8`. */
  u8(type: number, value: number): this {
    if (value !== (value & 0xff)) refuse(type, value, 0, 0xff);
    const offset = this.#open(type, 1);
    this.#bytes[offset] = value;
    return this;
  }

  /** Appends a `__u16`. */
  u16(type: number, value: number): this {
    if (value !== (value & 0xffff)) refuse(type, value, 0, 0xffff);
    const offset = this.#open(type, 2);
    putU16(this.#bytes, offset, value);
    return this;
  }

  /** In network order (`__be16`), as ports are. */
  u16be(type: number, value: number): this {
    if (value !== (value & 0xffff)) refuse(type, value, 0, 0xffff);
    const offset = this.#open(type, 2);
    putU16(this.#bytes, offset, (value >>> 8) | ((value & 0xff) << 8));
    return this;
  }

  /** Appends a `__u32`. */
  u32(type: number, value: number): this {
    if (value !== value >>> 0) refuse(type, value, 0, 0xffffffff);
    const offset = this.#open(type, 4);
    putU32(this.#bytes, offset, value);
    return this;
  }

  /** In network order (`__be32`), as all numbers of nfnetlink; a negative one as its two's complement. */
  u32be(type: number, value: number): this {
    if (value !== value >>> 0 && value !== (value | 0)) {
      refuse(type, value, -0x80000000, 0xffffffff);
    }
    const offset = this.#open(type, 4);
    for (let byte = 0; byte < 4; byte++) this.#bytes[offset + byte] = value >>> (24 - 8 * byte);
    return this;
  }

  /** In network order (`__be64`). */
  u64be(type: number, value: number): this {
    checkRange(`attribute ${type}`, value, 0, Number.MAX_SAFE_INTEGER);
    const bytes = new Uint8Array(8);
    new DataView(bytes.buffer).setBigUint64(0, BigInt(value));
    return this.bytes(type, bytes);
  }

  /** Appends a `__s32`. */
  i32(type: number, value: number): this {
    if (value !== (value | 0)) refuse(type, value, -0x80000000, 0x7fffffff);
    const offset = this.#open(type, 4);
    putU32(this.#bytes, offset, value);
    return this;
  }

  /** Appends raw bytes. */
  bytes(type: number, value: Uint8Array): this {
    const offset = this.#open(type, value.length);
    this.#bytes.set(value, offset);
    return this;
  }

  /** Appends an IP address. */
  ip(type: number, address: IpAddress): this {
    return this.bytes(type, address.toBytes());
  }

  /** Appends a MAC address. */
  mac(type: number, address: MacText): this {
    return this.bytes(type, parseMac(address));
  }

  /** Text with the closing zero (`NLA_NUL_STRING`). */
  string(type: number, text: string): this {
    if (!PLAIN_TEXT.test(text)) return this.bytes(type, encodeUtf8(`${text}\0`));
    const offset = this.#open(type, text.length + 1);
    for (let at = 0; at < text.length; at++) this.#bytes[offset + at] = text.charCodeAt(at);
    return this;
  }

  /** Text without a closing zero (`NLA_STRING`), as iproute2 sends the names of link kinds. */
  bareString(type: number, text: string): this {
    return this.bytes(type, encodeUtf8(text));
  }

  /**
   * A nest without the flag `NLA_F_NESTED`: the kernel's older families do not ask for it, and
   * iproute2 does not set it.
   */
  nest(type: number, write: (inner: this) => void): this {
    const start = this.#open(type, 0) - NLA_HDRLEN;
    write(this);
    const length = this.#length - start;
    checkLength(type, length);
    putU16(this.#bytes, start, length);
    return this;
  }

  /** A nest with the flag `NLA_F_NESTED`. Newer families refuse it without the flag (`IFLA_PROTINFO`: EINVAL). */
  flaggedNest(type: number, write: (inner: this) => void): this {
    return this.nest(type | NLA_F_NESTED, write);
  }

  /** Appends bytes without a header of their own: a struct inside a nest (`VETH_INFO_PEER`). */
  raw(bytes: Uint8Array): this {
    const offset = this.#reserve(align4(bytes.length));
    this.#bytes.set(bytes, offset);
    return this;
  }

  /** The payload so far: a view, which later writes may change. */
  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /** Writes the header and returns the offset of the value. Read `#bytes` after this call: it may replace them. */
  #open(type: number, valueBytes: number): number {
    const length = NLA_HDRLEN + valueBytes;
    checkLength(type, length);
    const offset = this.#reserve(align4(length));
    putU16(this.#bytes, offset, length);
    putU16(this.#bytes, offset + 2, type);
    return offset + NLA_HDRLEN;
  }

  #reserve(bytes: number): number {
    const offset = this.#length;
    const needed = offset + bytes;
    if (needed > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    this.#length = needed;
    return offset;
  }
}

/** Writes 2 bytes, little-endian. */
export function putU16(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value;
  bytes[offset + 1] = value >>> 8;
}

/** Writes 4 bytes, little-endian; a negative number as its two's complement. */
export function putU32(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value;
  bytes[offset + 1] = value >>> 8;
  bytes[offset + 2] = value >>> 16;
  bytes[offset + 3] = value >>> 24;
}

function checkLength(type: number, length: number): void {
  if (length > 0xffff) {
    checkRange(`length of attribute ${type & NLA_TYPE_MASK}`, length, NLA_HDRLEN, 0xffff);
  }
}

function refuse(type: number, value: number, low: number, high: number): void {
  checkRange(`attribute ${type}`, value, low, high);
}
