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
import { isProofOf, keysOfFullProof, type NodeSigner } from "../../lib/ca/mod.ts";
import type { Projection } from "../../model/mod.ts";
import type { DatagramSource } from "../ports.ts";

/** Maximum rate at which signatures are checked for one peer: anyone can send from its address. */
const CHECKS = { costMs: 100, burst: 30 } as const;
/** Minimum time between two checks for one address at which the peer is not known to be, after a good and a bad signature. */
const SHARE = { goodMs: 2 * CHECKS.costMs, badMs: 50 * CHECKS.costMs } as const;

/** The cluster in which a signature counts. */
export type Realm = Pick<Projection, "clusterId" | "incarnation">;

/** A host that signs datagrams. */
export interface SigningPeer {
  readonly nodeId: Id;
  /** Its VTEP address in the projection. */
  readonly address: string;
  readonly port: number;
  /** Hash of the key that signs its messages. */
  readonly nodeKey: string;
  /** Whether it is in a different site. Its datagrams then come from any address. */
  readonly isFar: boolean;
}

/** Where a datagram for a peer goes: back to where one came from, to all addresses that the leader names, or to the whole link. */
export type PeerTarget = DatagramSource | "projected" | "broadcast";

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
  /** As {@linkcode keysOfFullProof}. */
  shownKeys(): readonly string[] | null;
}

/** The keys that peers have made since those of the projection. */
export interface LaterKeys {
  /** The key of this peer against which a datagram has to be checked: the projection's, or a proven successor. */
  keyFor(peer: SigningPeer, unverified: Pick<Unverified<unknown>, "shownKeys">): string;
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
      shownKeys: () => keysOfFullProof(proof),
    };
  } catch {
    return null;
  }
}

/** What is known of a datagram before its signature is checked. */
export interface DatagramOrigin {
  /** Its source address. */
  readonly address: string;
  /** Whether the peer is known to be there. */
  readonly isExpected: boolean;
  /** Whether it echoes a present challenge. A stranger who sees no traffic cannot. */
  readonly isAnswer: boolean;
}

/**
 * Checks the signatures of peers, at a limited rate. Each peer has three budgets: for its known address, for answers from
 * other addresses, and for the rest. One address gets only a part of the last two, so it cannot silence a peer that has yet to be found.
 */
export class SenderCheck {
  readonly #checks: Pace;
  readonly #laterKeys: LaterKeys | undefined;

  constructor(clock: Pick<Clock, "monotonicMs">, laterKeys?: LaterKeys) {
    this.#laterKeys = laterKeys;
    this.#checks = new Pace(clock, (CHECKS.burst - 1) * CHECKS.costMs);
  }

  /**
   * Whether this peer has signed a message for this host.
   *
   * @param origin absent: the datagram comes from the peer's address
   */
  isSignedBy(
    peer: SigningPeer,
    unverified: Unverified<Addressed>,
    projection: Projection,
    origin?: DatagramOrigin,
  ): boolean {
    if (unverified.message.to !== projection.node.id) return false;
    return this.withinBudget(peer, origin, () => {
      const key = this.#laterKeys?.keyFor(peer, unverified) ?? peer.nodeKey;
      return unverified.isSignedBy(key, projection);
    });
  }

  /** Runs costly work that a datagram causes, unless its budget is used up. The work says whether the datagram was genuine. */
  withinBudget(
    { nodeId }: SigningPeer,
    origin: DatagramOrigin | undefined,
    work: () => boolean,
  ): boolean {
    const isExpected = origin === undefined || origin.isExpected;
    const budget = isExpected ? nodeId : `${nodeId} ${origin.isAnswer ? "answers" : "others"}`;
    const share = isExpected ? null : `${budget} ${origin.address}`;
    if (this.#checks.waitMs(budget) > 0) return false;
    if (share !== null && this.#checks.waitMs(share) > 0) return false;
    const isGenuine = work();
    // Only a check that is made is counted, so forged addresses take a bounded amount of memory.
    this.#checks.charge(budget, CHECKS.costMs);
    if (share !== null) this.#checks.charge(share, isGenuine ? SHARE.goodMs : SHARE.badMs);
    return isGenuine;
  }
}

function signedPart(line: string, { clusterId, incarnation }: Realm): Bytes {
  return encodeUtf8(`${line}\n${clusterId} ${incarnation}`);
}
