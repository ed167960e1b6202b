import type { Raft } from "../../lib/raft/mod.ts";
import type { Leadership } from "./port.ts";

/** Tells watchers whether this manager leads with an up-to-date state machine. */
export class Leading {
  readonly #raft: Raft;
  readonly #watchers = new Set<(leadership: Leadership | null) => void>();
  /** The last term in which this manager has applied an entry of that term as its leader. */
  #begun: Leadership | null = null;
  #announced: Leadership | null = null;

  constructor(raft: Raft) {
    this.#raft = raft;
  }

  /** The current leadership, announced or not. */
  get now(): Leadership | null {
    const { role, term } = this.#raft;
    return role === "leader" && this.#begun?.term === term ? this.#begun : null;
  }

  /** Notes that an entry of this term is applied, and with it all entries that were acknowledged before. */
  applied(term: number): void {
    if (this.#raft.role === "leader" && term === this.#raft.term && term !== this.#begun?.term) {
      this.#begun = { term };
    }
  }

  watch(watcher: (leadership: Leadership | null) => void): () => void {
    this.#watchers.add(watcher);
    if (this.#announced !== null) watcher(this.#announced);
    return () => this.#watchers.delete(watcher);
  }

  /**
   * Tells the watchers if the leadership has changed. For a new term they are called twice, first with
   * `null`.
   */
  announce(leadership: Leadership | null = this.now): void {
    if (leadership === this.#announced) return;
    if (leadership !== null && this.#announced !== null) this.announce(null);
    this.#announced = leadership;
    for (const watcher of [...this.#watchers]) watcher(leadership);
  }
}
