import type { Clock } from "../../base/mod.ts";
import type { NodeReport, PeerPath } from "../../model/mod.ts";
import { MAX_REPORTED_PATHS } from "../../protocol/mod.ts";

/** How often the round trips are reported while a pair is busy. */
const BUSY_MS = 10_000;
/** How often otherwise. In every report, ten paths would be 30 MB a day. */
const IDLE_MS = 600_000;

/** Decides which reports have the paths. */
export class PathNews {
  readonly #clock: Clock;
  readonly #list: () => readonly PeerPath[] | null;
  /** What the leader has, without the round trips; null: no path was reported yet. */
  #told: string | null = null;
  #toldAtMs = -Infinity;

  /** @param list gives null in a cluster of one site */
  constructor(clock: Clock, list: () => readonly PeerPath[] | null) {
    this.#clock = clock;
    this.#list = list;
  }

  /** The field for the next report. */
  next(): Pick<NodeReport, "paths"> {
    const all = this.#list();
    if (all === null) return this.#told === null || this.#told === "" ? {} : { paths: [] };
    const paths = all.length <= MAX_REPORTED_PATHS ? all : all
      .toSorted((a, b) => Number(a.isIdle) - Number(b.isIdle)).slice(0, MAX_REPORTED_PATHS);
    const againMs = paths.some(({ isIdle }) => !isIdle) ? BUSY_MS : IDLE_MS;
    const isDue = this.#clock.monotonicMs() - this.#toldAtMs >= againMs;
    return isDue || outlineOf(paths) !== this.#told ? { paths } : {};
  }

  /** Whether a pair has a different way than the leader knows, or has become busy or idle. */
  isChanged(): boolean {
    const { paths } = this.next();
    return paths !== undefined && outlineOf(paths) !== this.#told;
  }

  /** The leader has taken this report. */
  taken({ paths }: Pick<NodeReport, "paths">): void {
    if (paths === undefined) return;
    this.#told = outlineOf(paths);
    this.#toldAtMs = this.#clock.monotonicMs();
  }

  /** A different manager may lead, which knows nothing. */
  tellAgain(): void {
    this.#toldAtMs = -Infinity;
  }
}

function outlineOf(paths: readonly PeerPath[]): string {
  return paths.map((one) => [one.nodeId, one.way, one.relayId, one.isIdle, one.isByTcp]).join();
}
