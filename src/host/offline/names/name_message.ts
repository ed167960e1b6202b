/** The two messages by which a host tells a peer the names on its spares. */
import {
  type Bytes,
  type Id,
  isAlias,
  isEndpointName,
  isId,
  isObject,
  MAX_ALIASES,
} from "../../../base/mod.ts";
import type { NodeSigner } from "../../../lib/ca/mod.ts";
import type { SpareNames } from "../../workloads/spares/spare.ts";
import {
  type Addressed,
  decodeSigned,
  encodeSigned,
  type Realm,
  type Unverified,
} from "../signed_datagram.ts";

const HEAD = "agent-names/1";

/** All names at once, so a lost message needs no repair of its own. */
export interface NamesTold extends Addressed {
  readonly names: SpareNames;
  /** Drawn anew whenever the names change. */
  readonly version: Id;
  /** The receiver's challenge; null: the sender has none. */
  readonly echo: Id | null;
}

/** The answer, or a question for the names. */
export interface NamesWanted extends Addressed {
  /** What the next message has to echo. */
  readonly challenge: Id;
  /** That of the message which it answers; null: it is a question. */
  readonly version: Id | null;
  /** Whether the sender has taken that message. */
  readonly isTaken: boolean;
}

/** The datagram of a message. */
export function encodeNames(
  message: NamesTold | NamesWanted,
  realm: Realm,
  signer: NodeSigner,
): Bytes {
  return encodeSigned(HEAD, message, realm, signer);
}

/** Null for anything else. Never throws. */
export function decodeNames(datagram: Uint8Array): Unverified<NamesTold | NamesWanted> | null {
  return decodeSigned(HEAD, datagram, isMessage);
}

/** Whether a value from outside has only names that the leader would accept. */
export function isSpareNames(value: unknown): value is SpareNames {
  return isObject(value) && Object.entries(value).every(([id, one]) => isId(id) && areNames(one));
}

function areNames(value: unknown): boolean {
  if (!isObject(value)) return false;
  const { name, aliases } = value;
  return (name === null || typeof name === "string" && isEndpointName(name)) &&
    Array.isArray(aliases) && aliases.length <= MAX_ALIASES &&
    aliases.every((alias) => typeof alias === "string" && isAlias(alias));
}

function isMessage(value: unknown): value is NamesTold | NamesWanted {
  if (!isObject(value)) return false;
  const { from, to, names, version, echo, challenge, isTaken } = value;
  const areIds = (...all: unknown[]): boolean =>
    all.every((id) => typeof id === "string" && isId(id));
  return "names" in value
    ? areIds(from, to, version) && (echo === null || areIds(echo)) && isSpareNames(names)
    : areIds(from, to, challenge) && (version === null || areIds(version)) &&
      typeof isTaken === "boolean";
}
