import type { Id } from "../../../base/mod.ts";
import type { ManagerAddress } from "../../../model/mod.ts";
import { FollowerPoll, type PollPorts } from "./follower_poll.ts";

/** How long a request relies on the followers before it searches. All their connections may have been lost silently. */
const SEARCH_DELAY_MS = 3_000;

/** Ports and callbacks of {@linkcode ElectionWatch}. */
export interface ElectionWatchOptions extends PollPorts {
  /** Addresses of the managers other than the one at this address. */
  readonly othersThan: (address: string) => readonly string[];
  /** A majority of the managers on record, including the winner, has named a new leader. */
  readonly onElected: (winner: ManagerAddress) => void;
}

/**
 * Learns the result of an election from the followers, by a long poll at each.
 *
 * The result says only where to go, like a redirect. It confirms nobody: an answer to a long poll may have been delayed on the
 * wire until its winner was removed. `LeaderCheck` therefore asks the witnesses again, on the connections that the polls leave.
 */
export class ElectionWatch {
  readonly #options: ElectionWatchOptions;
  readonly #polls = new Map<string, FollowerPoll>();
  #leader: ManagerAddress | null = null;
  #winnerId: Id | null = null;
  #isEnabled = false;

  constructor(options: ElectionWatchOptions) {
    this.#options = options;
  }

  /** Turns the polls on or off. They are off at first. */
  set isEnabled(isEnabled: boolean) {
    this.#isEnabled = isEnabled;
    this.update();
  }

  /** Starts over with the leader of a new stream. Whatever ended the last stream may have broken the polls too. */
  follow(leader: ManagerAddress): void {
    this.close();
    this.#leader = leader;
    // After a recovery the listed followers may belong to the old incarnation, so wait until this leader asks for polls.
    this.#isEnabled = false;
  }

  /** Adapts the polls to the current list of managers. */
  update(): void {
    const { othersThan, keys } = this.#options;
    const leader = this.#leader;
    if (leader === null) return;
    const followers = this.#isEnabled ? othersThan(leader.address) : [];
    const wanted = followers.length >= keys.majority ? followers : [];
    for (const [address, poll] of this.#polls) {
      if (wanted.includes(address)) continue;
      poll.close();
      this.#polls.delete(address);
    }
    for (const address of wanted) {
      if (this.#polls.has(address) || this.#winnerId !== null) continue;
      const poll = new FollowerPoll(this.#options, address, leader.id, () => this.#count());
      this.#polls.set(address, poll);
    }
  }

  /** How long a request to this address should wait before it asks other managers; 0 if too few followers would report an election. */
  searchDelayMs(address: string): number {
    const connected = [...this.#polls.values()].filter((poll) => poll.isConnected);
    const isWatched = this.#winnerId === null
      ? address === this.#leader?.address && connected.length >= this.#options.keys.majority
      // All hosts arrive at the winner together, so its first answers are slow.
      : this.#polls.get(address)?.news?.by === this.#winnerId;
    return isWatched ? SEARCH_DELAY_MS : 0;
  }

  /** Addresses of the other followers that have named this manager. Each has left an idle connection. */
  witnessesOf(id: Id): readonly string[] {
    return [...this.#polls.values()]
      .filter(({ news }) => news?.winnerId === id && news.by !== id)
      .map(({ address }) => address);
  }

  /** Ends all polls. */
  close(): void {
    for (const poll of this.#polls.values()) poll.close();
    this.#polls.clear();
    this.#leader = null;
    this.#winnerId = null;
  }

  #count(): void {
    const winner = this.#findWinner();
    if (winner === null) return this.#polls.forEach((poll) => poll.expectNews());
    this.#winnerId = winner.id;
    this.#polls.forEach((poll) => poll.finish());
    this.#options.onElected(winner);
  }

  #findWinner(): ManagerAddress | null {
    const votes = [...this.#polls.values()]
      .flatMap(({ address, news }) => news === null ? [] : [{ address, ...news }]);
    for (const [id, same] of Map.groupBy(votes, ({ winnerId }) => winnerId)) {
      const own = same.find(({ by }) => by === id);
      // One manager may answer at several addresses.
      const voters = new Set(same.map(({ by }) => by));
      if (own && voters.size >= this.#options.keys.majority) return { id, address: own.address };
    }
    return null;
  }
}
