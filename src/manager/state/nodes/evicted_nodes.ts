import type { Id } from "../../../base/mod.ts";

/** Maximum number of evictions that the cluster remembers. The oldest is forgotten first. */
export const MAX_EVICTED = 50_000;

/**
 * The nodes that the leader has removed without an operator. Only their hosts may rejoin unattended. The state lists these
 * instead of an operator's removals, so that a forgotten entry keeps a host out.
 */
export class EvictedNodes {
  readonly #ids = new Set<Id>();

  /** Oldest first. */
  all(): Id[] {
    return [...this.#ids];
  }

  has(id: Id): boolean {
    return this.#ids.has(id);
  }

  add(id: Id): void {
    if (this.#ids.add(id).size <= MAX_EVICTED) return;
    const [oldest = id] = this.#ids;
    this.#ids.delete(oldest);
  }
}
