/**
 * What one host tells a different one is two lines of text:
 *
 *     <head> <the message as JSON>
 *     <the sender's node key> <signature> <link> …
 *
 * The signature also covers the cluster and its incarnation, which are not sent. The head keeps it apart from those of
 * other messages, TLS handshakes, requests for certificates and links.
 */
import { type Bytes, type Clock, decodeUtf8, encodeUtf8, type Id, Pace } from "../../base/mod.ts";
import { isProofOf, type NodeSigner } from "../../lib/ca/mod.ts";
import type { Projection } from "../../model/mod.ts";

/** Maximum rate at which signatures are checked for one peer: anyone can send from its address. */
const CHECKS = { costMs: 100, burst: 30 } as const;

/** The cluster in which a signature counts. */
export type Realm = Pick<Projection, "clusterId" | "incarnation">;

/** A host of this site that signs datagrams. */
export interface SigningPeer {
  readonly nodeId: Id;
  /** Its VTEP address. Nothing is sent to a different one, or taken from there. */
  readonly address: string;
  readonly port: number;
  /** Hash of the key that signs its messages. */
  readonly nodeKey: string;
}

/** What each message has. */
export interface Addressed {
  readonly from: Id;
  readonly to: Id;
}

/** A datagram of the right form, whose signature has not been checked. */
export interface Unverified<Message> {
  readonly message: Message;
  /** Whether this node key, or a successor of it, has signed the message. It costs up to a millisecond. */
  isSignedBy(nodeKey: string, realm: Realm): boolean;
}

/** The datagram of a message. */
export function encodeSigned(
  head: string,
  message: Addressed,
  realm: Realm,
  signer: NodeSigner,
): Bytes {
  const line = `${head} ${JSON.stringify(message)}`;
  return encodeUtf8(`${line}\n${signer.prove(signedPart(line, realm))}`);
}

/** Null for anything else, such as a manager's announcement. Never throws. */
export function decodeSigned<Message>(
  head: string,
  datagram: Uint8Array,
  isMessage: (value: unknown) => value is Message,
): Unverified<Message> | null {
  try {
    const [line = "", proof = "", ...more] = decodeUtf8(datagram).split("\n");
    if (!line.startsWith(`${head} `) || more.length > 0) return null;
    const message: unknown = JSON.parse(line.slice(head.length));
    if (!isMessage(message)) return null;
    return {
      message,
      isSignedBy: (nodeKey, realm) => isProofOf(proof, signedPart(line, realm), nodeKey),
    };
  } catch {
    return null;
  }
}

/** Finds out which peer has sent a datagram. A stranger costs no check of a signature. */
export class SenderCheck {
  readonly #checks: Pace;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#checks = new Pace(clock, (CHECKS.burst - 1) * CHECKS.costMs);
  }

  /**
   * The peer that has signed a message for this host; null: none has.
   *
   * @param source the datagram's IP address, in canonical text
   */
  senderOf<Peer extends SigningPeer>(
    { message, isSignedBy }: Unverified<Addressed>,
    source: string,
    projection: Projection,
    peers: ReadonlyMap<Id, Peer>,
  ): Peer | null {
    const peer = peers.get(message.from);
    if (message.to !== projection.node.id || peer?.address !== source) return null;
    if (this.#checks.waitMs(peer.nodeId) > 0) return null;
    this.#checks.charge(peer.nodeId, CHECKS.costMs);
    return isSignedBy(peer.nodeKey, projection) ? peer : null;
  }
}

function signedPart(line: string, { clusterId, incarnation }: Realm): Bytes {
  return encodeUtf8(`${line}\n${clusterId} ${incarnation}`);
}
