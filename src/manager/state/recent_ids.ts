import type { Id } from "../../base/mod.ts";

/** A bounded set of IDs. When it is full, the oldest ID is forgotten. */
export class RecentIds {
  readonly #ids = new Set<Id>();
  readonly #capacity: number;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Oldest first. */
  all(): Id[] {
    return [...this.#ids];
  }

  has(id: Id): boolean {
    return this.#ids.has(id);
  }

  add(id: Id): void {
    if (this.#ids.add(id).size <= this.#capacity) return;
    const [oldest = id] = this.#ids;
    this.#ids.delete(oldest);
  }
}
