import type { Clock, Id } from "../../../base/mod.ts";
import type { CheckCause, DirectionVerdict, Node } from "../../../model/mod.ts";
import { spokeOf } from "../../../protocol/mod.ts";

/** How long a result counts. Metered hosts and idle pairs between sites take no turns, so theirs expire. */
const RESULT_TTL_MS = 3_600_000;

/** Knows which hosts have a recent result on which networks, so that the absence of a fault is not mistaken for a pass. */
export class Coverage {
  /** Networks that only an earlier leader has checked in full. Their faults were lost with it, and a turn may miss them. */
  readonly inherited = new Set<Id>();
  readonly #clock: Clock;
  /** By network and host: the time of the last result; null: the host has no peer there. */
  readonly #results = new Map<Id, Map<Id, number | null>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A network's hosts have changed. Earlier results of `newIds` no longer count. */
  setHosts(networkId: Id, hosts: readonly Node[], newIds: ReadonlySet<Id>): void {
    const before = this.#results.get(networkId);
    const bySpoke = Map.groupBy(hosts, spokeOf);
    const results = new Map<Id, number | null>();
    for (const ownSpoke of bySpoke.values()) {
      const hasPeer = (bySpoke.has(undefined) ? hosts : ownSpoke).length > 1;
      for (const { id } of ownSpoke) {
        const atMs = newIds.has(id) ? undefined : before?.get(id);
        results.set(id, hasPeer ? atMs ?? -Infinity : null);
      }
    }
    this.#results.set(networkId, results);
  }

  /** The network was removed. */
  forget(networkId: Id): void {
    this.#results.delete(networkId);
    this.inherited.delete(networkId);
  }

  /** Takes one verdict of a check. */
  take(networkId: Id, { from, small, full }: DirectionVerdict, cause: CheckCause): void {
    if (small.outcome === "not-checked" || full.outcome === "not-checked") return;
    if (cause !== "asked" && this.inherited.has(networkId)) return;
    const results = this.#results.get(networkId);
    if (typeof results?.get(from) === "number") results.set(from, this.#clock.monotonicMs());
  }

  /** Whether a host has a recent result on a network, or needs none. */
  has(networkId: Id, nodeId: Id): boolean {
    const atMs = this.#results.get(networkId)?.get(nodeId);
    return atMs === null || this.#clock.monotonicMs() - (atMs ?? -Infinity) < RESULT_TTL_MS;
  }
}
