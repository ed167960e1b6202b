import type { Id } from "../../../base/mod.ts";
import type { Endpoint } from "../../../model/mod.ts";

/** A peer on one of its networks. */
export type PeerOnNetwork = Pick<Endpoint, "networkId" | "nodeId">;

/**
 * Tracks which peers have probed a silent host since its last reply. A partial outage can cut a host off from all peers but
 * one, so the host counts as gone only after a sweep: each reporting peer has tried it on each network that they share.
 */
export class PeerSweep {
  /** The peers that have tried, by network. */
  readonly #asked = new Map<Id, Set<Id>>();
  #witness: PeerOnNetwork | undefined;
  #phase: "idle" | "running" | "complete" = "idle";

  /** The peer that got the last reply. */
  get witness(): PeerOnNetwork | undefined {
    return this.#witness;
  }

  /** Whether a probe has failed since the last reply. Until then, a few peers are enough. */
  get hasBegun(): boolean {
    return this.#phase !== "idle";
  }

  /** Whether peers are still to be asked. */
  get isRunning(): boolean {
    return this.#phase === "running";
  }

  /** Whether no peer was left to ask after the latest probe. */
  get isComplete(): boolean {
    return this.#phase === "complete";
  }

  hasAsked({ networkId, nodeId }: PeerOnNetwork): boolean {
    return this.#asked.get(networkId)?.has(nodeId) ?? false;
  }

  noteAsked({ networkId, nodeId }: PeerOnNetwork): void {
    this.#asked.getOrInsertComputed(networkId, () => new Set()).add(nodeId);
  }

  /** A probe has ended without a reply. */
  noteMiss({ arePeersLeft }: { readonly arePeersLeft: boolean }): void {
    this.#phase = arePeersLeft ? "running" : "complete";
  }

  /** The host has answered this peer. */
  noteReply({ networkId, nodeId }: PeerOnNetwork): void {
    this.#asked.clear();
    this.#witness = { networkId, nodeId };
    this.#phase = "idle";
  }

  /** Discards the results so far, so that every peer is asked again. */
  restart(): void {
    this.#asked.clear();
    this.#phase = "running";
  }
}
