import type { Clock } from "../../base/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { type FlowTable, releaseClosedFlows } from "./counted_flows.ts";
import { explainLimit } from "./limit_use.ts";
import { countedAddresses, type EgressSource } from "./sources.ts";
import { isCount, type NetworkLimit, refusedSet } from "./table.ts";

/** Minimum ratio of the pause after a review to its duration, which grows with the connection table. */
const PAUSE_RATIO = 10;
/** Minimum part of a limit that a review must free to be repeated without a new refusal. */
const WORTH_REPEATING = 0.05;

/**
 * Reads the connection table of one place after a count has refused connections there. That frees what workloads have closed,
 * and shows what uses the rest. A limit that is not reached costs nothing.
 */
export class LimitReview {
  readonly #table: FlowTable;
  readonly #clock: Clock;
  /** The collections are by the name of a limit's counter. */
  #refusals: ReadonlyMap<string, bigint> = new Map();
  readonly #refusing = new Set<string>();
  readonly #causes = new Map<string, KnownFault>();
  /** Whether the last review freed so much that the count would fill up again without another. */
  #isRepeating = false;
  #isWanted = false;
  #notBeforeMs = -Infinity;

  constructor(table: FlowTable, clock: Clock) {
    this.#table = table;
    this.#clock = clock;
  }

  /** Whether {@linkcode run} has something to do. */
  get isDue(): boolean {
    return this.#isWanted && this.#clock.monotonicMs() >= this.#notBeforeMs;
  }

  /** Takes a reading of how many packets each limit has refused at this place. */
  note(refusals: ReadonlyMap<NetworkLimit, bigint>): void {
    const counts = [...refusals].filter(([limit]) => isCount(limit));
    const present = new Map(counts.map(([limit, count]) => [keyOf(limit), count]));
    for (const [key, count] of present) {
      if (count > (this.#refusals.get(key) ?? 0n)) this.#refusing.add(key);
    }
    for (const known of [this.#refusing, this.#causes]) {
      for (const key of known.keys()) if (!present.has(key)) known.delete(key);
    }
    this.#refusals = present;
    this.#isWanted = this.#refusing.size > 0 || (this.#isRepeating && present.size > 0);
  }

  /** What had used up this limit when it last refused a connection here. Undefined: that is not known. */
  causeOf(limit: NetworkLimit): KnownFault | undefined {
    return this.#causes.get(keyOf(limit));
  }

  /** @throws {NetlinkError} */
  async run(limits: readonly NetworkLimit[], sources: readonly EgressSource[]): Promise<void> {
    const startMs = this.#clock.monotonicMs();
    const counts = limits.filter(isCount);
    const refusing = counts.filter((limit) => this.#refusing.delete(keyOf(limit)));
    this.#isWanted = false;
    const flows = await releaseClosedFlows(this.#table, countedAddresses(counts, sources));
    const freed = flows.filter(({ phase }) => phase === "closing").length;
    this.#isRepeating = counts.some(({ value }) => freed >= WORTH_REPEATING * value);
    for (const limit of refusing) {
      const cause = explainLimit(limit, sources, flows);
      if (cause === null) this.#causes.delete(keyOf(limit));
      else this.#causes.set(keyOf(limit), cause);
    }
    const endMs = this.#clock.monotonicMs();
    this.#notBeforeMs = endMs + PAUSE_RATIO * (endMs - startMs);
  }
}

function keyOf(limit: NetworkLimit): string {
  return refusedSet(limit).name;
}
