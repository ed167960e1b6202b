import type { MemberId, Raft } from "../../lib/raft/mod.ts";
import type { Leadership } from "./port.ts";

/** Tells watchers whether this manager leads with an up-to-date state machine, and which manager leads. */
export class Leading {
  readonly #raft: Raft;
  readonly #watchers = new Set<(leadership: Leadership | null) => void>();
  /** The last term in which this manager has applied an entry of that term as its leader. */
  #begun: Leadership | null = null;
  #announced: Leadership | null = null;
  readonly #leaderWatchers = new Set<(id: MemberId | null) => void>();
  #leaderId: MemberId | null = null;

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

  watchLeader(watcher: (id: MemberId | null) => void): () => void {
    this.#leaderWatchers.add(watcher);
    watcher(this.#leaderId);
    return () => this.#leaderWatchers.delete(watcher);
  }

  /**
   * Tells the watchers if the leadership has changed. For a new term they are called twice, first with
   * `null`.
   */
  announce(leadership: Leadership | null = this.now): void {
    this.#announceLeadership(leadership);
    const { role, leader } = this.#raft;
    const id = role === "leader" && leadership === null ? null : leader;
    if (id === this.#leaderId) return;
    this.#leaderId = id;
    for (const watcher of this.#leaderWatchers) watcher(id);
  }

  #announceLeadership(leadership: Leadership | null): void {
    if (leadership === this.#announced) return;
    if (leadership !== null && this.#announced !== null) this.#announceLeadership(null);
    this.#announced = leadership;
    for (const watcher of [...this.#watchers]) watcher(leadership);
  }
}
