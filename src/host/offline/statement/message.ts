/** The one message that carries a host's statement, asks for the peer's, and confirms it. */
import { createCipheriv, createDecipheriv, hkdfSync } from "node:crypto";
import {
  type Bytes,
  concatBytes,
  decodeBase64url,
  decodeUtf8,
  encodeBase64url,
  encodeUtf8,
  FORMER_MAX_ALIASES,
  type Id,
  IpAddress,
  isId,
  isObject,
  type Random,
} from "../../../base/mod.ts";
import type { NodeSigner } from "../../../lib/ca/mod.ts";
import { agreeKey, type BootKeyPair } from "../../../lib/esp/mod.ts";
import { isBootKey } from "../keys/message.ts";
import type { Divisible } from "../message_parts.ts";
import { decodeSigned, encodeSigned, type Realm, type Unverified } from "../signed_datagram.ts";
import { isStatedPlaces, type StatedPlaces } from "./statement.ts";

const HEAD = "agent-statement/1";
const CIPHER = "aes-256-gcm";
const SALT_BYTES = 16;
const TAG_BYTES = 16;
/** Each key seals one message. */
const NONCE = new Uint8Array(12);

/** It repeats the whole state, so a lost message needs no repair of its own. */
export interface StatementMessage extends Divisible {
  /** The sender's VTEP address. */
  readonly address: string;
  /** The VTEP address at which the sender has the receiver. */
  readonly peerAddress: string;
  /** The public half of an X25519 key that the sender's process has drawn. */
  readonly session: string;
  /** Rises with each message of a session. */
  readonly counter: number;
  /** The sender's challenge. */
  readonly nonce: Id;
  /** The receiver's challenge; null: the sender has none. */
  readonly echo: Id | null;
  /** Whether the sender wants an answer. */
  readonly asks: boolean;
  /** Whether the sender has a leader. */
  readonly isLed: boolean;
  /** The revision of the cluster's state that its projection was made from. */
  readonly revision: number;
  /** Drawn anew whenever the sender's places change. */
  readonly version: Id;
  /** The version of the receiver's places that the sender's kernel has; null: none. */
  readonly taken: Id | null;
  /** The places, by {@linkcode sealPlaces}. Null: the receiver has them, or has not answered yet. They come last, so a repeat has the same parts. */
  readonly sealed: string | null;
}

/** The datagram of a message. */
export function encodeStatement(
  message: StatementMessage,
  realm: Realm,
  signer: NodeSigner,
): Bytes {
  return encodeSigned(HEAD, message, realm, signer);
}

/** Null for anything else. Never throws. */
export function decodeStatement(datagram: Uint8Array): Unverified<StatementMessage> | null {
  return decodeSigned(HEAD, datagram, isMessage);
}

/** Salt ‖ ciphertext ‖ tag, in base64url. The key is HKDF-SHA256 (RFC 5869) of the agreement of the two sessions. */
export function sealPlaces(
  places: StatedPlaces,
  own: BootKeyPair,
  peer: string,
  random: Random,
): string {
  const salt = random.bytes(SALT_BYTES);
  const cipher = createCipheriv(CIPHER, keyOf(own, peer, salt), NONCE);
  const body = cipher.update(encodeUtf8(JSON.stringify(places, splitAliases)));
  return encodeBase64url(concatBytes(salt, body, cipher.final(), cipher.getAuthTag()));
}

/** Null if they are sealed for a different session, or malformed. Never throws. */
export function openPlaces(sealed: string, own: BootKeyPair, peer: string): StatedPlaces | null {
  try {
    const bytes = decodeBase64url(sealed);
    const decipher = createDecipheriv(CIPHER, keyOf(own, peer, bytes.slice(0, SALT_BYTES)), NONCE);
    decipher.setAuthTag(bytes.slice(-TAG_BYTES));
    const body = decipher.update(bytes.slice(SALT_BYTES, -TAG_BYTES));
    const text = decodeUtf8(concatBytes(body, decipher.final()));
    const places: unknown = JSON.parse(text, joinAliases);
    return isStatedPlaces(places) ? places : null;
  } catch {
    return null;
  }
}

/** A peer of release 0.4.0 refuses a longer list of aliases, and ignores the field `moreAliases`. */
function splitAliases(_: string, value: unknown): unknown {
  if (!isObject(value) || !Array.isArray(value.aliases)) return value;
  const [aliases, moreAliases] = [
    value.aliases.slice(0, FORMER_MAX_ALIASES),
    value.aliases.slice(FORMER_MAX_ALIASES),
  ];
  return moreAliases.length === 0 ? value : { ...value, aliases, moreAliases };
}

function joinAliases(_: string, value: unknown): unknown {
  if (!isObject(value) || !Array.isArray(value.moreAliases)) return value;
  const { aliases, moreAliases, ...rest } = value;
  return { ...rest, aliases: [aliases, moreAliases].flat() };
}

function keyOf(own: BootKeyPair, peer: string, salt: Uint8Array): Uint8Array {
  const agreed = agreeKey(own, decodeBase64url(peer)).reveal();
  return new Uint8Array(hkdfSync("sha256", agreed, salt, HEAD, 32));
}

/** @throws if the address is none */
function isMessage(value: unknown): value is StatementMessage {
  if (!isObject(value)) return false;
  const { from, to, address, peerAddress, session, counter, nonce, echo, version, taken } = value;
  const ids = [from, to, nonce, version, ...[echo, taken].filter((id) => id !== null)];
  return ids.every((id) => typeof id === "string" && isId(id)) &&
    typeof address === "string" && `${IpAddress.parse(address)}` === address &&
    typeof peerAddress === "string" && isBootKey(session) &&
    [counter, value.revision].every(Number.isSafeInteger) &&
    typeof value.asks === "boolean" && typeof value.isLed === "boolean" &&
    (value.sealed === null || typeof value.sealed === "string");
}
