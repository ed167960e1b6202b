/** The one message of the exchange of keys. */
import { type Bytes, type Id, isId, isObject } from "../../../base/mod.ts";
import type { NodeSigner } from "../../../lib/ca/mod.ts";
import { EPOCH_TAGS } from "../../../lib/esp/mod.ts";
import type { Divisible } from "../message_parts.ts";
import { decodeSigned, encodeSigned, type Realm, type Unverified } from "../signed_datagram.ts";

const HEAD = "agent-keys/1";
/** 32 bytes in base64url. The last character has two spare bits: if they counted, a key would have four spellings. */
const BOOT_KEY = /^[\w-]{42}[AEIMQUYcgkosw048]$/;

/** Epochs by the id of their network. */
export type EpochsByNetwork = Readonly<Record<Id, readonly number[]>>;

/** All that one host tells a peer. It repeats the whole state, so a lost message needs no repair of its own. */
export interface KeyMessage extends Divisible {
  /** The sender's present boot key. */
  readonly bootKey: string;
  /** The boot key that the sender uses for the receiver; null: it knows none. */
  readonly peerKey: string | null;
  /** The epochs that the sender can receive under these two keys. */
  readonly receives: EpochsByNetwork;
  /** Whether the sender has heard that the receiver has SAs under these two keys. */
  readonly isPaired: boolean;
  /** The sender's challenge. */
  readonly nonce: Id;
  /** The receiver's challenge; null: the sender has none. */
  readonly echo: Id | null;
  /** Whether the sender wants an answer. */
  readonly asks: boolean;
}

/** The datagram of a message. */
export function encodeMessage(message: KeyMessage, realm: Realm, signer: NodeSigner): Bytes {
  return encodeSigned(HEAD, message, realm, signer);
}

/** Null for anything else. Never throws. */
export function decodeMessage(datagram: Uint8Array): Unverified<KeyMessage> | null {
  return decodeSigned(HEAD, datagram, isMessage);
}

/** Whether a value from outside is the public half of a boot key. */
export function isBootKey(value: unknown): value is string {
  return typeof value === "string" && BOOT_KEY.test(value);
}

/** Whether a value from outside has epochs by network. */
export function isEpochsByNetwork(value: unknown): value is EpochsByNetwork {
  return isObject(value) &&
    Object.entries(value).every(([id, epochs]) =>
      isId(id) && Array.isArray(epochs) && epochs.length <= EPOCH_TAGS &&
      epochs.every((epoch) => Number.isSafeInteger(epoch) && epoch > 0)
    );
}

function isMessage(value: unknown): value is KeyMessage {
  if (!isObject(value)) return false;
  const { from, to, bootKey, peerKey, receives, isPaired, nonce, echo, asks } = value;
  return [from, to, nonce, echo === null ? nonce : echo].every((id) =>
    typeof id === "string" && isId(id)
  ) && isBootKey(bootKey) && (peerKey === null || isBootKey(peerKey)) &&
    isEpochsByNetwork(receives) && typeof isPaired === "boolean" && typeof asks === "boolean";
}
