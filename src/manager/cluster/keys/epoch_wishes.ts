import type { Clock, Id } from "../../../base/mod.ts";
import type { Spoke } from "../../../protocol/mod.ts";

/** Maximum number of epochs of a network that one spoke gets right after each other. Six are live, so it cuts no host off by them. */
const BURST = 4;
/** Minimum time for each epoch beyond that. */
const EPOCH_MS = 10 * 60_000;

/** What a spoke has been granted on one network. */
interface Account {
  /** When the minimum time of its epochs is over, by the monotonic clock. */
  readonly paidAtMs: number;
  /** The epoch after which it has got the last one. */
  readonly epoch: number;
}

/** Limits how often one spoke makes all hosts of a network change their keys. It belongs to one leadership. */
export class EpochWishes {
  readonly #clock: Clock;
  readonly #accounts = new Map<string, Account>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the wishes of these hosts begin the epoch after this one. A wish that was granted stays so, and counts once. */
  grant(networkId: Id, epoch: number, wanting: readonly Spoke[]): boolean {
    if (wanting.includes(undefined)) return true;
    const nowMs = this.#clock.monotonicMs();
    return wanting.some((spoke) => {
      const key = `${networkId} ${spoke}`;
      const account = this.#accounts.get(key);
      if (account?.epoch === epoch) return true;
      const paidAtMs = Math.max(nowMs, account?.paidAtMs ?? 0) + EPOCH_MS;
      if (paidAtMs - nowMs > BURST * EPOCH_MS) return false;
      this.#accounts.set(key, { paidAtMs, epoch });
      return true;
    });
  }
}
