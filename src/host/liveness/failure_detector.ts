/**
 * Decides what the unanswered echoes of a network's peers mean. Pure.
 *
 * As in Lifeguard, a host suspects its own line first. Silence alone makes a peer a suspect, which moves routes and new connections
 * elsewhere. Refusals and resets need misses during which a witness beyond the same line has answered.
 *
 * Requests do not wait for replies. So a steady queue of any length causes no miss, and the limits need not follow the round trip.
 */
import type { Id } from "../../base/mod.ts";
import type { EchoSide } from "../../kernel/mod.ts";
import { sidesProvedBy } from "./witnesses.ts";

/** Maximum number of requests in a row that a living peer leaves unanswered. A path to a far one may be changing. */
const MAX_MISSES: Readonly<Record<EchoSide, number>> = { near: 6, far: 8 };
/** Number of further ones after which its connections are reset. */
const LOST_MISSES = 6;
/** Number of misses after which witnesses are needed. */
const DOUBT_MISSES = 2;
/** Maximum number of misses that one answer of a witness confirms. After a longer gap, the line may just have returned. */
const MAX_GAP = 4;
/** Maximum number of beats for which a suspect waits for a witness: a minute after its last reply. */
const MAX_SUSPECT_BEATS = 110;

/** What is known of a watched peer. `unknown`: it has never answered, as an older release does not. */
export type PeerVerdict = "alive" | "suspect" | "dead" | "unknown";

/** What follows for a peer: `suspect` is avoided, `dead` may be refused, and the connections to `lost` are reset. */
export type PeerState = "alive" | "suspect" | "dead" | "lost";

interface Peer {
  side: EchoSide;
  hasAnswered: boolean;
  /** Requests since its last reply, including the one under way. */
  misses: number;
  /** The misses that a witness has confirmed. */
  witnessed: number;
  /** The misses since a witness last answered. */
  gap: number;
  /** Null: it is no suspect. */
  suspicion: { beats: number; hasReturned: boolean } | null;
}

/** The failure detector of one network. Each beat calls `witness`, then `asked` for each request, then `judge`. */
export class FailureDetector {
  readonly #peers = new Map<Id, Peer>();
  /** The sides whose line has come back since the last beat. */
  readonly #returned = new Set<EchoSide>();
  /** The sides on which a suspect is back, while others still have time to answer. */
  #recovering: ReadonlySet<EchoSide> = new Set();

  /** Leaves out a peer that has neither answered nor been silent for long. */
  get verdicts(): ReadonlyMap<Id, PeerVerdict> {
    const verdicts = new Map<Id, PeerVerdict>();
    for (const [id, peer] of this.#peers) {
      if (peer.hasAnswered) {
        verdicts.set(id, isConfirmed(peer) ? "dead" : peer.suspicion ? "suspect" : "alive");
      } else if (peer.suspicion) verdicts.set(id, "unknown");
    }
    return verdicts;
  }

  /** Starts to track a peer, from the verdict of an earlier agent. */
  add(id: Id, side: EchoSide, verdict: PeerVerdict | undefined): void {
    const misses = verdict === undefined || verdict === "alive" ? 0 : MAX_MISSES.far + 1;
    this.#peers.set(id, {
      side,
      hasAnswered: verdict !== undefined && verdict !== "unknown",
      misses,
      witnessed: verdict === "dead" ? misses : 0,
      gap: 0,
      suspicion: misses === 0 ? null : { beats: 0, hasReturned: false },
    });
  }

  /** A host may have moved to a different site. */
  setSide(id: Id, side: EchoSide): void {
    const peer = this.#peers.get(id);
    if (peer !== undefined) peer.side = side;
  }

  delete(id: Id): void {
    this.#peers.delete(id);
  }

  stateOf(id: Id): PeerState {
    const peer = this.#peers.get(id);
    if (!peer?.suspicion) return "alive";
    if (peer.witnessed >= MAX_MISSES[peer.side] + LOST_MISSES) return "lost";
    const hasExpired = peer.suspicion.beats >= MAX_SUSPECT_BEATS;
    if (isConfirmed(peer)) return hasExpired ? "lost" : "dead";
    return hasExpired && !this.#recovering.has(peer.side) ? "lost" : "suspect";
  }

  /** Whether the last request to a peer is unanswered. */
  hasMissed(id: Id): boolean {
    return (this.#peers.get(id)?.misses ?? 0) > 0;
  }

  /** The sides on which these peers need a witness, and none of them is one. */
  doubtedSides(ids: readonly Id[]): ReadonlySet<EchoSide> {
    const [doubted, proved] = [new Set<EchoSide>(), new Set<EchoSide>()];
    for (const id of ids) {
      const peer = this.#peers.get(id);
      if (peer === undefined || this.stateOf(id) === "lost") continue;
      if (peer.misses >= DOUBT_MISSES) doubted.add(peer.side);
      else for (const side of sidesProvedBy(peer.side)) proved.add(side);
    }
    return doubted.difference(proved);
  }

  asked(id: Id): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    peer.misses++;
    peer.gap++;
  }

  answered(id: Id): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    if (isConfirmed(peer)) peer.suspicion = null;
    else if (peer.gap > DOUBT_MISSES + 1) {
      for (const side of sidesProvedBy(peer.side)) this.#returned.add(side);
    }
    peer.suspicion &&= { beats: 0, hasReturned: true };
    peer.misses = peer.witnessed = peer.gap = 0;
    peer.hasAnswered = true;
  }

  /** Takes the sides on which the line has worked since the last beat. */
  witness(sides: ReadonlySet<EchoSide>): void {
    for (const peer of this.#peers.values()) {
      if (peer.gap === 0 || !sides.has(peer.side)) continue;
      const wasLineDown = this.#returned.has(peer.side);
      peer.witnessed += wasLineDown || peer.gap > MAX_GAP ? 1 : peer.gap;
      if (wasLineDown) peer.misses = peer.witnessed;
      peer.gap = 0;
    }
    this.#returned.clear();
  }

  /**
   * Peers that share an outage become suspects together, and are cleared together. Otherwise a single lost echo at either end of
   * the outage would move routes and UDP flows to a different peer, and back.
   */
  judge(): void {
    const peers = [...this.#peers.values()];
    const up = peers.filter((peer) => !isMissing(peer));
    const failing = sidesOf(up.filter((peer) => isSilent(peer) && !isConfirmed(peer)));
    for (const peer of up) {
      if (isSilent(peer) || (peer.gap > DOUBT_MISSES && canWitness(peer, failing))) {
        peer.suspicion = { beats: 0, hasReturned: false };
      }
    }
    const awaited = sidesOf(peers.filter((peer) => isMissing(peer) && !isConfirmed(peer)));
    const recovering = new Set<EchoSide>();
    for (const peer of peers) {
      if (peer.suspicion === null) continue;
      if (!peer.suspicion.hasReturned) peer.suspicion.beats++;
      else if (!canWitness(peer, awaited)) peer.suspicion = null;
      else for (const side of sidesProvedBy(peer.side)) recovering.add(side);
    }
    this.#recovering = recovering;
  }
}

function isSilent(peer: Peer): boolean {
  return peer.misses > MAX_MISSES[peer.side] || isConfirmed(peer);
}

function isConfirmed({ witnessed, side }: Peer): boolean {
  return witnessed >= MAX_MISSES[side];
}

function isMissing({ suspicion }: Peer): boolean {
  return suspicion !== null && !suspicion.hasReturned;
}

function sidesOf(peers: readonly Peer[]): ReadonlySet<EchoSide> {
  return new Set(peers.map(({ side }) => side));
}

function canWitness({ side }: Peer, sides: ReadonlySet<EchoSide>): boolean {
  return sidesProvedBy(side).some((one) => sides.has(one));
}
