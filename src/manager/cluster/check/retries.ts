/** Decides when a pair with a fault, or without a result, is checked again. Pure. */
import type { Id } from "../../../base/mod.ts";
import { type NetworkPair, networkPairKey } from "./check_scope.ts";

/** How often pairs are retried at first, in seconds. */
export const RETRY_EVERY_S = 10;
/** Number of retries before the back-off begins. */
const QUICK_RETRIES = 6;
/** Growth of the interval. A repair is then noticed within about a quarter of the time that the fault has lasted. */
const BACKOFF_FACTOR = 1.25;
/** Maximum time between two retries of a pair. */
const MAX_PAIR_INTERVAL_S = 300;
/** Maximum time between two retries of a metered host, which retries one lasting fault at a time. */
const MAX_METERED_INTERVAL_S = 1_800;

interface Backoff {
  retries: number;
  dueAtS: number;
}

/** A pair that has not passed its last check. */
export interface OpenPair extends NetworkPair {
  /** The pair's hosts that are on a metered link. */
  readonly meteredIds: readonly Id[];
  /** False: a retry would be useless now. The pair keeps its back-off. */
  readonly canRetry: boolean;
}

/** The back-off of each open pair, and of each metered host that has one. */
export class Retries {
  readonly #pairs = new Map<string, Backoff & Pick<OpenPair, "meteredIds">>();
  readonly #metered = new Map<Id, Backoff>();

  /** Takes all open pairs, and returns those to check now. Of two entries for one pair, the later one counts. */
  due<Pair extends OpenPair>(open: readonly Pair[], nowS: number): readonly Pair[] {
    const byKey = new Map(open.map((pair) => [networkPairKey(pair), pair]));
    // One repair often ends all faults of a host.
    const repaired = new Set<Id>();
    for (const [key, { meteredIds, retries }] of this.#pairs) {
      if (byKey.has(key)) continue;
      this.#pairs.delete(key);
      if (retries >= QUICK_RETRIES) meteredIds.forEach((id) => repaired.add(id));
    }
    for (const id of repaired) this.#metered.delete(id);
    const queue = [...byKey].map(([key, pair]) => {
      const { meteredIds } = pair;
      const backoff = { retries: 0, dueAtS: nowS, ...this.#pairs.get(key), meteredIds };
      this.#pairs.set(key, backoff);
      return { pair, backoff };
    }).sort((a, b) => a.backoff.dueAtS - b.backoff.dueAtS);
    const due: Pair[] = [];
    for (const { pair, backoff } of queue) {
      if (!pair.canRetry || backoff.dueAtS > nowS) continue;
      const hosts = backoff.retries < QUICK_RETRIES
        ? []
        : pair.meteredIds.filter((id) => !repaired.has(id)).map((id) => this.#backoffOf(id));
      if (hosts.some(({ dueAtS }) => dueAtS > nowS)) continue;
      for (const host of hosts) postpone(host, nowS, MAX_METERED_INTERVAL_S);
      postpone(backoff, nowS, MAX_PAIR_INTERVAL_S);
      due.push(pair);
    }
    return due;
  }

  #backoffOf(meteredId: Id): Backoff {
    const backoff = this.#metered.get(meteredId) ?? { retries: QUICK_RETRIES, dueAtS: 0 };
    this.#metered.set(meteredId, backoff);
    return backoff;
  }
}

function postpone(backoff: Backoff, nowS: number, maxIntervalS: number): void {
  const growth = BACKOFF_FACTOR ** Math.max(0, ++backoff.retries - QUICK_RETRIES);
  backoff.dueAtS = nowS + Math.min(RETRY_EVERY_S * Math.floor(growth), maxIntervalS);
}
