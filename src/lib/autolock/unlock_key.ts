import { createCipheriv, createDecipheriv, hkdfSync } from "node:crypto";
import {
  type Bytes,
  concatBytes,
  decodeBase32,
  decodeBase64url,
  encodeBase32,
  encodeBase64url,
  newerTextFault,
  pastedSecret,
  type Random,
  SecretBytes,
} from "../../base/mod.ts";
import { agreeKey, type BootKeyPair, bootKeyPair } from "../esp/mod.ts";

const KEY_BYTES = 32;
const TAG_BYTES = 16;
/** Each key seals only once. */
const NONCE = new Uint8Array(12);

/** The secrets of a disk cannot be read. The message never quotes a key. */
export class AutolockError extends Error {
  /** `AutolockError`. */
  override name = "AutolockError";
  /** For the API. */
  readonly code = "unlock-refused";
}

/** Draws an unlock key: `AGTKEY-1-<key>-<id>`, and its lock key in base64url. */
export function newUnlockKey(
  random: Pick<Random, "bytes">,
): { readonly text: string; readonly lockKey: string } {
  const { privateKey, publicKey } = drawPair(random);
  const lockKey = encodeBase64url(publicKey);
  return { text: `AGTKEY-1-${encodeBase32(privateKey.reveal())}-${keyIdOf(lockKey)}`, lockKey };
}

/** The last part of the unlock key that belongs to a lock key. It tells keys apart, and is no secret. */
export function keyIdOf(lockKey: string): string {
  return encodeBase32(decodeBase64url(lockKey).subarray(0, 5));
}

/**
 * Seals bytes to a lock key, like the base mode of RFC 9180: X25519 with a fresh pair, HKDF-SHA256, AES-256-GCM.
 *
 * | offset | size | field |
 * |---|---|---|
 * | 0 | 32 | public half of the fresh pair |
 * | 32 | n | ciphertext |
 * | 32 + n | 16 | tag |
 */
export function sealTo(lockKey: string, plain: Uint8Array, random: Random): Bytes {
  const [fresh, recipient] = [drawPair(random), decodeBase64url(lockKey)];
  const key = deriveKey(agreeKey(fresh, recipient), fresh.publicKey, recipient);
  const cipher = createCipheriv("aes-256-gcm", key, NONCE);
  return concatBytes(fresh.publicKey, cipher.update(plain), cipher.final(), cipher.getAuthTag());
}

/**
 * Opens what {@linkcode sealTo} has sealed; null when the bytes are damaged.
 *
 * @throws {AutolockError} when the text is not the unlock key of this lock key
 */
export function openWith(unlockKey: string, lockKey: string, sealed: Uint8Array): Bytes | null {
  const pair = parseUnlockKey(unlockKey);
  if (encodeBase64url(pair.publicKey) !== lockKey) {
    throw new AutolockError(
      `Wrong unlock key. This disk needs the key that ends with ${keyIdOf(lockKey)}`,
    );
  }
  try {
    const fresh = sealed.subarray(0, KEY_BYTES);
    const key = deriveKey(agreeKey(pair, fresh), fresh, pair.publicKey);
    const decipher = createDecipheriv("aes-256-gcm", key, NONCE, { authTagLength: TAG_BYTES });
    decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
    return concatBytes(decipher.update(sealed.subarray(KEY_BYTES, -TAG_BYTES)), decipher.final());
  } catch {
    return null;
  }
}

function parseUnlockKey(text: string): BootKeyPair {
  const [, key, id] = /^AGTKEY-1-([a-z2-7]{51}[aq])-([a-z2-7]{8})$/.exec(pastedSecret(text)) ?? [];
  const pair = key === undefined ? null : bootKeyPair(new SecretBytes(decodeBase32(key)));
  if (pair !== null && keyIdOf(encodeBase64url(pair.publicKey)) === id) return pair;
  throw new AutolockError(
    (pastedSecret(text).startsWith("AGTKEY-")
      ? newerTextFault("The unlock key", pastedSecret(text), 1)
      : null) ??
      "Invalid unlock key. Copy it exactly as `agent autolock` printed it",
  );
}

function drawPair(random: Pick<Random, "bytes">): BootKeyPair {
  return bootKeyPair(new SecretBytes(random.bytes(KEY_BYTES)));
}

function deriveKey(agreed: SecretBytes, fresh: Uint8Array, recipient: Uint8Array): Bytes {
  return new Uint8Array(
    hkdfSync(
      "sha256",
      agreed.reveal(),
      concatBytes(fresh, recipient),
      "agent/autolock/1",
      KEY_BYTES,
    ),
  );
}
