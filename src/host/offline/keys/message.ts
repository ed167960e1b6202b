/** The one message of the exchange of keys. */
import { type Bytes, type Id, isId, isObject } from "../../../base/mod.ts";
import type { NodeSigner } from "../../../lib/ca/mod.ts";
import { EPOCH_TAGS } from "../../../lib/esp/mod.ts";
import type { BorrowedEpoch } from "../../../model/mod.ts";
import type { Divisible } from "../message_parts.ts";
import { decodeSigned, encodeSigned, type Realm, type Unverified } from "../signed_datagram.ts";

const HEAD = "agent-keys/1";
/** 32 bytes in base64url. The last character has two spare bits: if they counted, a key would have four spellings. */
const BYTES_32 = /^[\w-]{42}[AEIMQUYcgkosw048]$/;

/** Epochs by the id of their network. */
export type EpochsByNetwork = Readonly<Record<Id, readonly number[]>>;

/** One epoch for each network, by its id. */
export type EpochByNetwork = Readonly<Record<Id, number>>;

/** An epoch with its secret, 32 bytes in base64url, by the id of its network. */
export type SecretByNetwork = Readonly<Record<Id, Omit<BorrowedEpoch, "nodeId">>>;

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
  /** Present while the sender would borrow epochs: its newest one of each network of which `receives` has none. */
  readonly newest?: EpochByNetwork;
  /** Names the sender's static loan secrets, if it has any. It accompanies `newest` and `hybridLends`. */
  readonly seedId?: Id;
  /** Names the sender's loan chains, if it has any. It accompanies `newest` and `chainedLends`. */
  readonly chainId?: Id;
  /** The epochs that the sender lends, masked with the two boot keys alone. */
  readonly lends?: SecretByNetwork;
  /**
   * The epochs that the sender lends, masked with the two boot keys and the static loan secrets. Each form has its own field
   * because a borrower may have just fallen back to an older release, which would unmask them to wrong secrets.
   */
  readonly hybridLends?: SecretByNetwork;
  /** The epochs that the sender lends, masked with the two boot keys and their values of the loan chains. */
  readonly chainedLends?: SecretByNetwork;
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
  return is32Bytes(value);
}

/** Whether a value from outside has epochs by network. */
export function isEpochsByNetwork(value: unknown): value is EpochsByNetwork {
  return isObject(value) &&
    Object.entries(value).every(([id, epochs]) =>
      isId(id) && Array.isArray(epochs) && epochs.length <= EPOCH_TAGS &&
      epochs.every(isEpoch)
    );
}

/** Whether a value from outside has one epoch for each network. */
export function isEpochByNetwork(value: unknown): value is EpochByNetwork {
  return isObject(value) && Object.entries(value).every(([id, one]) => isId(id) && isEpoch(one));
}

/** Whether a value from outside has an epoch and its secret for each network. */
export function isSecretByNetwork(value: unknown): value is SecretByNetwork {
  return isObject(value) &&
    Object.entries(value).every(([id, one]) =>
      isId(id) && isObject(one) && isEpoch(one.epoch) && is32Bytes(one.secret) &&
      (one.cipher === undefined || one.cipher === "chacha20-poly1305")
    );
}

function isEpoch(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value > 0;
}

function is32Bytes(value: unknown): value is string {
  return typeof value === "string" && BYTES_32.test(value);
}

function isMessage(value: unknown): value is KeyMessage {
  if (!isObject(value)) return false;
  const { from, to, bootKey, peerKey, receives, isPaired, nonce, echo, asks } = value;
  const { newest = {}, lends = {}, hybridLends = {}, chainedLends = {} } = value;
  const { seedId = nonce, chainId = nonce } = value;
  return [from, to, nonce, seedId, chainId, echo === null ? nonce : echo].every((id) =>
    typeof id === "string" && isId(id)
  ) && isBootKey(bootKey) && (peerKey === null || isBootKey(peerKey)) &&
    isEpochsByNetwork(receives) && typeof isPaired === "boolean" && typeof asks === "boolean" &&
    isEpochByNetwork(newest) && [lends, hybridLends, chainedLends].every(isSecretByNetwork);
}
