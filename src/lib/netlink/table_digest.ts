import { align4 } from "./align.ts";
import { NLM_F_DUMP_INTR, NLMSG_MIN_TYPE } from "./constants.ts";
import { DecodeError } from "./errors.ts";
import type { ComparableDump } from "./request.ts";

/**
 * Digest of a table when it was last read. It tells whether the table has changed, in a fraction of the time that
 * decoding takes.
 *
 * A change goes unnoticed with a probability of 2⁻³² (CRC-32), if no notification reported it. A cryptographic
 * digest would take as long as the kernel takes to dump the table, and longer than all other work on it.
 */
export class TableDigest {
  #value: string | null = null;

  /** Whether something is noted. */
  get isKnown(): boolean {
    return this.#value !== null;
  }

  /** Makes the table count as changed. */
  forget(): void {
    this.#value = null;
  }

  /** Notes the digest of what was read. */
  note(digest: string): void {
    this.#value = digest;
  }

  /** Whether this is the digest of what was read: the same objects in the same order. */
  matches(digest: string): boolean {
    return this.#value === digest;
  }
}

/** What {@linkcode TableReading.take} finds in a datagram. */
export interface TakenObjects {
  /** Offset of the first message that is not an object but the end or an error; without one, the length. */
  readonly end: number;
  /** Whether the table has changed during the dump. */
  readonly interrupted: boolean;
}

const HEADER_BYTES = 16;

/** The CRC-32 of a dump, datagram by datagram, without the fields that its `blank` sets to zero. */
export class TableReading {
  readonly #blank: ComparableDump<unknown>["blank"];
  #value = 0;
  #bytes = 0;

  constructor({ blank }: Pick<ComparableDump<unknown>, "blank">) {
    this.#blank = blank;
  }

  /** Starts again from nothing: the table changed during the dump, and is read again. */
  begin(): void {
    this.#value = 0;
    this.#bytes = 0;
  }

  /**
   * Adds the objects at the beginning of a datagram to the digest. It zeroes their counters in the datagram.
   *
   * @throws {DecodeError}
   */
  take(datagram: Uint8Array): TakenObjects {
    const view = new DataView(datagram.buffer, datagram.byteOffset, datagram.length);
    let end = 0;
    let flags = 0;
    while (
      end + HEADER_BYTES <= datagram.length && view.getUint16(end + 4, true) >= NLMSG_MIN_TYPE
    ) {
      const length = view.getUint32(end, true);
      if (length < HEADER_BYTES || end + length > datagram.length) {
        throw new DecodeError(`The object at byte ${end} has an invalid length of ${length} bytes`);
      }
      flags |= view.getUint16(end + 6, true);
      // Flags, sequence number and port ID belong to the dump, not to the object.
      view.setUint16(end + 6, 0);
      view.setUint32(end + 8, 0);
      view.setUint32(end + 12, 0);
      this.#blank(view, end + HEADER_BYTES, end + length);
      end += align4(length);
    }
    end = Math.min(end, datagram.length);
    const { crc32 } = process.getBuiltinModule("node:zlib");
    this.#value = crc32(datagram.subarray(0, end), this.#value);
    this.#bytes += end;
    return { end, interrupted: (flags & NLM_F_DUMP_INTR) !== 0 };
  }

  /** The digest of all objects so far. */
  finish(): string {
    return `${this.#value} ${this.#bytes}`;
  }
}
