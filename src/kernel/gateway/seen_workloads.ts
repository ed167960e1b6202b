import type { Id } from "../../base/mod.ts";
import type { FoundPeer } from "./found.ts";

/**
 * Workloads that were right when they were last read, with what was found in them. They are read again only when a change
 * in them is reported: a host may have hundreds, and each takes almost a millisecond.
 */
export class SeenWorkloads {
  readonly #seen = new Map<Id, FoundPeer>();
  /** Namespaces that have reported a change since the last {@linkcode begin}. */
  readonly #changed = new Set<number>();

  /** What was found; null when it has to be read. */
  get(id: Id): FoundPeer | null {
    return this.#seen.get(id) ?? null;
  }

  /** To be called before workloads are read. */
  begin(): void {
    this.#changed.clear();
  }

  /** Keeps what was found in a workload that is right, unless it has changed meanwhile. */
  keep(id: Id, found: FoundPeer): void {
    const { namespaceId } = found;
    if (namespaceId !== null && !this.#changed.has(namespaceId)) this.#seen.set(id, found);
  }

  /** Forgets a workload. */
  forget(id: Id): void {
    this.#seen.delete(id);
  }

  /** A change was reported from a namespace. */
  hear(namespaceId: number): void {
    this.#changed.add(namespaceId);
    for (const [id, found] of this.#seen) {
      if (found.namespaceId === namespaceId) this.#seen.delete(id);
    }
  }

  /** Has all of them read again. */
  clear(): void {
    this.#seen.clear();
  }
}
