import { formatMac, IpAddress, type MacText } from "../../base/mod.ts";
import { align4 } from "./align.ts";
import { NLA_F_NESTED, NLA_HDRLEN, NLA_TYPE_MASK } from "./constants.ts";
import { DecodeError } from "./errors.ts";

/** Link names may hold any bytes but `/` and white space: a name that is not UTF-8 must not fail a dump. */
const lenientUtf8 = new TextDecoder("utf-8");

/** Maximum length of a text that is decoded here, if it is ASCII. A call of the runtime's decoder takes longer. */
const SHORT_TEXT_BYTES = 13;

/** `T` without `readonly`, for decoders that fill a value attribute by attribute. */
export type Filling<T> = { -readonly [K in keyof T]: T[K] };

/**
 * Walks over attributes without copying: tables have tens of thousands of them.
 *
 * ```ts
 * import { AttributeReader } from "./attribute_reader.ts";
 * import { IFLA_MTU } from "./rtnl/constants.ts";
 *
 * function mtuBytes(message: Uint8Array): number | null {
 *   const reader = new AttributeReader(message, 16);
 *   while (reader.next()) {
 *     if (reader.type === IFLA_MTU) return reader.u32();
 *   }
 *   return null;
 * }
 * ```
 */
export class AttributeReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #limit: number;
  #next: number;
  #start = 0;
  #end = 0;
  #type = 0;
  #isNest = false;

  /**
   * Starts before the first attribute.
   *
   * @param offset where the first attribute begins, after the family's struct
   * @param view of the same bytes, if the caller has one
   */
  constructor(bytes: Uint8Array, offset: number, view?: DataView) {
    this.#bytes = bytes;
    this.#view = view ?? new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#limit = bytes.length;
    this.#next = offset;
  }

  /** Type of the current attribute, without its flags. */
  get type(): number {
    return this.#type;
  }

  /** Whether the current attribute has the flag `NLA_F_NESTED`. Older families do not set it on their nests. */
  get isNest(): boolean {
    return this.#isNest;
  }

  /** Length of the current attribute's value in bytes. */
  get length(): number {
    return this.#end - this.#start;
  }

  /**
   * Goes to the next attribute; false at the end. Up to 3 bytes after the last one are padding.
   *
   * @throws {DecodeError} when the attribute is longer than what is left, or shorter than its header
   */
  next(): boolean {
    const left = this.#limit - this.#next;
    if (left < NLA_HDRLEN) return false;
    const length = this.#view.getUint16(this.#next, true);
    if (length < NLA_HDRLEN || length > left) {
      throw new DecodeError(
        `The attribute at byte ${this.#next} has an invalid length of ${length} bytes (${left} remain)`,
      );
    }
    const type = this.#view.getUint16(this.#next + 2, true);
    this.#type = type & NLA_TYPE_MASK;
    this.#isNest = (type & NLA_F_NESTED) !== 0;
    this.#start = this.#next + NLA_HDRLEN;
    this.#end = this.#next + length;
    this.#next += align4(length);
    return true;
  }

  /** Reads the value as a `__u8`. */
  u8(): number {
    return this.#view.getUint8(this.#value(1));
  }

  /** Reads the value as a `__u16`. */
  u16(): number {
    return this.#view.getUint16(this.#value(2), true);
  }

  /** Reads the value as a `__be16`. */
  u16be(): number {
    return this.#view.getUint16(this.#value(2));
  }

  /** Reads the value as a `__u32`. */
  u32(): number {
    return this.#view.getUint32(this.#value(4), true);
  }

  /** Reads the value as a `__be32`. */
  u32be(): number {
    return this.#view.getUint32(this.#value(4));
  }

  /** Reads the value as a `__u64`. */
  u64(): bigint {
    return this.#view.getBigUint64(this.#value(8), true);
  }

  /** Reads the value as a `__be64`. */
  u64be(): bigint {
    return this.#view.getBigUint64(this.#value(8));
  }

  /** Reads the value as a `__s32`. */
  i32(): number {
    return this.#view.getInt32(this.#value(4), true);
  }

  /** The value's bytes: a view, not a copy. */
  bytes(): Uint8Array {
    return this.#bytes.subarray(this.#start, this.#end);
  }

  /**
   * Reads the value as an IP address.
   *
   * @throws {DecodeError} when there are not 4 or 16 bytes
   */
  ip(): IpAddress {
    if (this.length !== 4 && this.length !== 16) {
      throw new DecodeError(`Attribute ${this.#type}: ${this.length} bytes are not an IP address`);
    }
    return IpAddress.fromBytes(this.bytes());
  }

  /**
   * Reads the value as a MAC address.
   *
   * @throws {DecodeError} when there are not 6 bytes
   */
  mac(): MacText {
    if (this.length !== 6) {
      throw new DecodeError(`Attribute ${this.#type}: ${this.length} bytes are not a MAC address`);
    }
    return formatMac(this.bytes());
  }

  /** Text up to the first zero; bytes that are not UTF-8 become U+FFFD. */
  string(): string {
    const short = this.length <= SHORT_TEXT_BYTES ? this.#ascii() : null;
    if (short !== null) return short;
    const bytes = this.bytes();
    const zero = bytes.indexOf(0);
    return lenientUtf8.decode(zero < 0 ? bytes : bytes.subarray(0, zero));
  }

  /** The attributes inside this one. */
  nest(): AttributeReader {
    const inner = new AttributeReader(this.#bytes, this.#start, this.#view);
    inner.#limit = this.#end;
    return inner;
  }

  /** A second reader, which goes on after the current attribute. */
  fork(): AttributeReader {
    const other = new AttributeReader(this.#bytes, this.#next, this.#view);
    other.#limit = this.#limit;
    return other;
  }

  /** Whether the current attributes of both readers have the same bytes as their value. */
  hasValueOf(other: AttributeReader): boolean {
    if (this.length !== other.length) return false;
    for (let at = this.#start, to = other.#start; at < this.#end; at++, to++) {
      if (this.#bytes[at] !== other.#bytes[to]) return false;
    }
    return true;
  }

  #ascii(): string | null {
    let text = "";
    for (let at = this.#start; at < this.#end; at++) {
      const byte = this.#bytes[at] ?? 0;
      if (byte === 0) break;
      if (byte > 0x7f) return null;
      text += String.fromCharCode(byte);
    }
    return text;
  }

  #value(bytes: number): number {
    if (this.length < bytes) {
      throw new DecodeError(`Attribute ${this.#type} has ${this.length} bytes, not ${bytes}`);
    }
    return this.#start;
  }
}

/**
 * The fixed struct at the head of a payload.
 *
 * @throws {DecodeError} when the payload is shorter
 */
export function headView(payload: Uint8Array, bytes: number, struct: string): DataView {
  if (payload.length < bytes) {
    throw new DecodeError(
      `A ${payload.length}-byte message is too short for ${struct} (${bytes} bytes)`,
    );
  }
  return new DataView(payload.buffer, payload.byteOffset, bytes);
}
