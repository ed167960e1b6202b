import type { Clock } from "../../../base/mod.ts";
import type { NameAnswer } from "./answer.ts";
import type { DnsQuery } from "./message.ts";

/** Maximum time between two steps of one search. */
const STEP_MS = 1_000;
/** Maximum number of searches that are remembered from each of the last two periods. */
const MAX_SEARCHES = 4096;

interface Search {
  readonly answer: NameAnswer;
  readonly atMs: number;
}

/**
 * Ends the searches of workloads for names of the cluster.
 *
 * After an answer without records, a C library goes on with the next domain of its search list. So `db` would become
 * `db.corp.example` while the workload is down, and always when only an IPv6 address is wanted. No response code stops
 * all libraries. So a question that continues such a search gets the same answer, and is not passed on.
 */
export class Searches {
  readonly #clock: Clock;
  /** By workload, type and name. Two generations, so that old entries go without a timer. */
  #recent = new Map<string, Search>();
  #earlier = new Map<string, Search>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes an answer to a workload. */
  note(client: string, { type }: DnsQuery, answer: NameAnswer): void {
    if (answer.name === undefined || answer.records.length > 0) return;
    if (this.#recent.size >= MAX_SEARCHES) {
      [this.#earlier, this.#recent] = [this.#recent, new Map()];
    }
    this.#recent.set(keyOf(client, type, answer.name), { answer, atMs: this.#clock.monotonicMs() });
  }

  /** The answer to the first step of the search that this question continues; null when it continues none. */
  continued(
    client: string,
    { name, type }: DnsQuery,
    domains: readonly string[],
  ): NameAnswer | null {
    for (const domain of domains.filter((domain) => name.endsWith(`.${domain}`))) {
      const key = keyOf(client, type, name.slice(0, -domain.length - 1));
      const search = this.#recent.get(key) ?? this.#earlier.get(key);
      if (search === undefined) continue;
      if (this.#clock.monotonicMs() - search.atMs < STEP_MS) return search.answer;
    }
    return null;
  }
}

function keyOf(client: string, type: number, name: string): string {
  return `${client} ${type} ${name}`;
}
