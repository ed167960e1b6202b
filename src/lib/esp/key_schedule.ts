import { hash, hkdfSync } from "node:crypto";
import {
  type Bytes,
  concatBytes,
  decodeBase32,
  encodeUtf8,
  type Id,
  SecretBytes,
} from "../../base/mod.ts";
import type { Cipher } from "../../model/mod.ts";
import { PUBLIC_KEY_BYTES } from "./boot_key_pair.ts";

/** Length of a network's secret, one per epoch. */
export const NETWORK_SECRET_BYTES = 32;

/** Length of an SA's key: 32 bytes for the cipher, then 4 of salt, as in RFC 4106 and RFC 7634. */
export const SA_KEY_BYTES = 36;

/** Length of the secret that two boot keys agree on. */
export const AGREED_BYTES = 32;

const ID_BYTES = 16;
/** None begins with a different one, so no key serves two sides or two ciphers. */
const LABELS: Readonly<Record<Cipher, Readonly<Record<KeySide, Bytes>>>> = {
  "aes-gcm": { near: encodeUtf8("agent/esp/1"), far: encodeUtf8("agent/esp/far/1") },
  "chacha20-poly1305": {
    near: encodeUtf8("agent/esp/chacha/1"),
    far: encodeUtf8("agent/esp/chacha/far/1"),
  },
};
const PARTY_BYTES = ID_BYTES + PUBLIC_KEY_BYTES;

/**
 * Whether an SA is between hosts of one site, or of two. Each side counts its packets by itself, so with one key for both,
 * a pair that changes sides would repeat the nonces of GCM.
 */
export type KeySide = "near" | "far";

/** One end of an SA. */
export interface Party {
  /** Id of the node. */
  readonly id: Id;
  /** Its boot key's public half, 32 bytes. */
  readonly bootPublicKey: Uint8Array;
}

/** All that a key is derived from, except the secrets. */
export interface KeyInputs {
  /** Id of the cluster. */
  readonly clusterId: Id;
  /** Changes with each restore or recovery. */
  readonly incarnation: Id;
  /** Id of the network. */
  readonly networkId: Id;
  /** 1 and above: the counter itself, not its tag. */
  readonly epoch: number;
  /** The host that sends with the SA. */
  readonly sender: Party;
  /** The host that receives with it. */
  readonly receiver: Party;
  /** By default `near`. */
  readonly side?: KeySide;
  /** By default `aes-gcm`. */
  readonly cipher?: Cipher;
}

/** The encoded inputs of a derivation, except the secrets. Equal contexts give equal keys. */
export interface KeyContext {
  /** Cluster id ‖ incarnation ‖ network id: 48 bytes. */
  readonly salt: Bytes;
  /**
   * `agent/esp/1` ‖ epoch (u64, big endian) ‖ id of the sender ‖ id of the receiver ‖ public key of the
   * sender ‖ public key of the receiver: 115 bytes. Between sites the label is `agent/esp/far/1`: 119 bytes.
   * For ChaCha20-Poly1305, `chacha/` follows `esp/` in both labels.
   */
  readonly info: Bytes;
}

/**
 * Encodes the inputs of a derivation. Every field has a fixed length, so that no two inputs give the same
 * bytes.
 *
 * @throws {RangeError} when the epoch is not a whole number from 1 on, or an id or a public key is not as
 *   long as it has to be
 * @throws {TypeError} when an id is not base32
 */
export function keyContext(inputs: KeyInputs): KeyContext {
  const { epoch, sender, receiver } = inputs;
  return contextOf(
    keySalt(inputs),
    epoch,
    encodeParty(sender, "public key of the sender"),
    encodeParty(receiver, "public key of the receiver"),
    inputs.side,
    inputs.cipher,
  );
}

/**
 * The salt of all contexts of a network.
 *
 * @throws {RangeError} when an id is not as long as it has to be
 * @throws {TypeError} when an id is not base32
 */
export function keySalt(
  { clusterId, incarnation, networkId }: Pick<
    KeyInputs,
    "clusterId" | "incarnation" | "networkId"
  >,
): Bytes {
  return concatBytes(idBytes(clusterId), idBytes(incarnation), idBytes(networkId));
}

/**
 * An end of an SA as contexts have it: its id and its public key, 48 bytes.
 *
 * @param what the key is, for errors
 * @throws {RangeError} when one of them is not as long as it has to be
 * @throws {TypeError} when the id is not base32
 */
export function encodeParty({ id, bootPublicKey }: Party, what = "public key"): Bytes {
  return concatBytes(idBytes(id), fixed(what, bootPublicKey, PUBLIC_KEY_BYTES));
}

/**
 * {@linkcode keyContext} of parts that are encoded already, because thousands of SAs share them.
 *
 * @param sender by {@linkcode encodeParty}
 * @param receiver by {@linkcode encodeParty}
 * @throws {RangeError} when the epoch is not a whole number from 1 on, or a part is not as long as it has to
 *   be
 */
export function contextOf(
  salt: Bytes,
  epoch: number,
  sender: Uint8Array,
  receiver: Uint8Array,
  side: KeySide = "near",
  cipher: Cipher = "aes-gcm",
): KeyContext {
  if (!Number.isSafeInteger(epoch) || epoch < 1) {
    throw new RangeError(`Cannot derive key: epoch ${epoch} is not a whole number from 1 on`);
  }
  const label = LABELS[cipher][side];
  const ids = label.length + 8;
  const info = new Uint8Array(ids + 2 * PARTY_BYTES);
  info.set(label);
  putEpoch(info, label.length, epoch);
  info.set(sender.subarray(0, ID_BYTES), ids);
  info.set(receiver.subarray(0, ID_BYTES), ids + ID_BYTES);
  const keys = ids + 2 * ID_BYTES;
  info.set(fixed("sender", sender, PARTY_BYTES).subarray(ID_BYTES), keys);
  info.set(fixed("receiver", receiver, PARTY_BYTES).subarray(ID_BYTES), keys + PUBLIC_KEY_BYTES);
  return { salt, info };
}

/**
 * The key of an SA and its salt, 36 bytes: HKDF-SHA256 (RFC 5869) of the network's secret and the secret that
 * the two hosts agreed on.
 *
 * @param networkSecret 32 bytes, of the context's network and epoch
 * @param agreed of the two hosts, by `agreeKey`
 * @throws {RangeError} when a secret is not 32 bytes long
 */
export function deriveSaKey(
  networkSecret: SecretBytes,
  agreed: SecretBytes,
  { salt, info }: KeyContext,
): SecretBytes {
  const material = concatBytes(
    fixed("secret of the network", networkSecret.reveal(), NETWORK_SECRET_BYTES),
    fixed("agreed secret", agreed.reveal(), AGREED_BYTES),
  );
  return new SecretBytes(
    new Uint8Array(hkdfSync("sha256", material, salt, info, SA_KEY_BYTES)),
  );
}

/** Identifies a context without revealing a secret: SHA-256 of salt and info as base64url, 43 characters. */
export function contextDigest({ salt, info }: KeyContext): string {
  return hash("sha256", concatBytes(salt, info), "base64url");
}

/** u64, big endian. */
function putEpoch(bytes: Uint8Array, offset: number, epoch: number): void {
  let rest = epoch;
  for (let place = offset + 7; rest > 0; place--) {
    bytes[place] = rest % 256;
    rest = Math.floor(rest / 256);
  }
}

function idBytes(id: Id): Uint8Array {
  return fixed("id", decodeBase32(id), ID_BYTES);
}

/** Returns the bytes. @throws {RangeError} when they have a different length */
export function fixed(what: string, bytes: Uint8Array, length: number): Uint8Array {
  if (bytes.length !== length) {
    throw new RangeError(`Cannot derive key: ${what} has ${bytes.length} bytes, not ${length}`);
  }
  return bytes;
}
