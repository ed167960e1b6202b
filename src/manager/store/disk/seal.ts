import { createCipheriv, createDecipheriv, hkdfSync } from "node:crypto";
import { type Bytes, concatBytes, equalBytes, type Random } from "../../../base/mod.ts";

/** Length of one data key. */
export const DATA_KEY_BYTES = 32;
const SALT_BYTES = 16;
const COUNTER_BYTES = 12;
const TAG_BYTES = 16;
const LABEL = new TextEncoder().encode("agent/seal/1");

/** Sealed bytes that cannot be opened: wrong key, wrong place, or damage. */
export class UnsealError extends Error {
  /** `UnsealError`. */
  override name = "UnsealError";
}

/**
 * Seals the data that a manager writes to disk with AES-256-GCM (NIST SP 800-38D):
 *
 * | offset | size | field |
 * |---|---|---|
 * | 0 | 16 | salt, drawn when the process starts |
 * | 16 | 12 | counter, big endian, raised by 1 for each seal |
 * | 28 | n | ciphertext |
 * | 28 + n | 16 | tag |
 *
 * The key is HKDF-SHA256(data key, salt). Each process has a fresh key, so a counter that restarts never
 * repeats a nonce. `place` is authenticated and not stored: bytes that were moved to a different row do not
 * open.
 *
 * There can be several data keys, newest first. The newest seals, and all open.
 */
export class Sealer {
  #dataKeys: Bytes;
  readonly #newerKeys: (() => Bytes | null) | undefined;
  readonly #salt: Bytes;
  #key: Bytes;
  #counter = 0n;
  /** The keys of the last salt, because neighbouring rows were mostly written by one process. */
  #opening: { readonly salt: Bytes; readonly keys: readonly Bytes[] } | null = null;

  /**
   * Derives its key from the newest data key and a random salt.
   *
   * @param dataKeys 32 bytes each
   * @param newerKeys asked before each seal; what it returns replaces the data keys, and must include them
   */
  constructor(dataKeys: Bytes, random: Random, newerKeys?: () => Bytes | null) {
    if (dataKeys.length === 0 || dataKeys.length % DATA_KEY_BYTES !== 0) {
      throw new RangeError(`Cannot seal: the data key has ${dataKeys.length} bytes, expected 32`);
    }
    this.#dataKeys = dataKeys;
    this.#newerKeys = newerKeys;
    this.#salt = random.bytes(SALT_BYTES);
    this.#key = this.#derive(this.#salt, 0);
  }

  /** Seals bytes for a place. */
  seal(plain: Uint8Array, place: Uint8Array): Bytes {
    const dataKeys = this.#newerKeys?.() ?? this.#dataKeys;
    if (dataKeys !== this.#dataKeys) {
      this.#dataKeys = dataKeys;
      this.#key = this.#derive(this.#salt, 0);
      this.#opening = null;
    }
    const counter = new Uint8Array(COUNTER_BYTES);
    new DataView(counter.buffer).setBigUint64(4, ++this.#counter);
    const cipher = createCipheriv("aes-256-gcm", this.#key, counter);
    cipher.setAAD(place);
    const sealed = cipher.update(plain);
    return concatBytes(this.#salt, counter, sealed, cipher.final(), cipher.getAuthTag());
  }

  /**
   * Opens sealed bytes.
   *
   * @throws {UnsealError} when the bytes were not sealed for `place` under one of the data keys
   */
  open(sealed: Uint8Array, place: Uint8Array): Bytes {
    const bodyAt = SALT_BYTES + COUNTER_BYTES;
    if (sealed.length < bodyAt + TAG_BYTES) throw new UnsealError("The sealed data is truncated");
    const tagAt = sealed.length - TAG_BYTES;
    const counter = sealed.subarray(SALT_BYTES, bodyAt);
    for (const key of this.#keysFor(sealed.slice(0, SALT_BYTES))) {
      const decipher = createDecipheriv("aes-256-gcm", key, counter, { authTagLength: TAG_BYTES });
      decipher.setAAD(place);
      decipher.setAuthTag(sealed.subarray(tagAt));
      try {
        return concatBytes(decipher.update(sealed.subarray(bodyAt, tagAt)), decipher.final());
      } catch {
        // An older key may open them.
      }
    }
    throw new UnsealError(
      "Cannot decrypt the sealed data: it is damaged, was moved, or was sealed with a different key",
    );
  }

  #keysFor(salt: Bytes): readonly Bytes[] {
    if (this.#opening === null || !equalBytes(salt, this.#opening.salt)) {
      const length = this.#dataKeys.length / DATA_KEY_BYTES;
      this.#opening = {
        salt,
        keys: Array.from({ length }, (_, place) => this.#derive(salt, place)),
      };
    }
    return this.#opening.keys;
  }

  #derive(salt: Bytes, place: number): Bytes {
    const dataKey = this.#dataKeys.slice(place * DATA_KEY_BYTES, (place + 1) * DATA_KEY_BYTES);
    return new Uint8Array(hkdfSync("sha256", dataKey, salt, LABEL, 32));
  }
}
