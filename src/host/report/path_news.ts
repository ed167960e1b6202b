import type { Clock } from "../../base/mod.ts";
import type { Line, LineMeasurement, NodeReport, PeerPath } from "../../model/mod.ts";
import { MAX_REPORTED_PATHS } from "../../protocol/mod.ts";

/** How often the round trips are reported while a pair is busy. */
const BUSY_MS = 10_000;
/** How often otherwise. In every report, ten paths would be 30 MB a day. */
const IDLE_MS = 600_000;

type News = Pick<NodeReport, "paths" | "line">;

/** Decides which reports have the paths and the line. */
export class PathNews {
  readonly #clock: Clock;
  readonly #list: () => readonly PeerPath[] | null;
  readonly #measure: () => LineMeasurement | null;
  /** What the leader has, without the round trips; null: no path was reported yet. */
  #told: string | null = null;
  #toldAtMs = -Infinity;

  /** @param list gives null in a cluster of one site */
  constructor(
    clock: Clock,
    list: () => readonly PeerPath[] | null,
    measure: () => LineMeasurement | null = () => null,
  ) {
    this.#measure = measure;
    this.#clock = clock;
    this.#list = list;
  }

  /** The fields for the next report. */
  next(): News {
    const all = this.#list();
    if (all === null) return this.#told === null || this.#told === "" ? {} : { paths: [] };
    const paths = all.length <= MAX_REPORTED_PATHS ? all : all
      .toSorted((a, b) => Number(a.isIdle) - Number(b.isIdle)).slice(0, MAX_REPORTED_PATHS);
    const againMs = paths.some(({ isIdle }) => !isIdle) ? BUSY_MS : IDLE_MS;
    const isDue = this.#clock.monotonicMs() - this.#toldAtMs >= againMs;
    const measured = this.#measure();
    const news = { paths, ...(measured && { line: { ...measured, path: pathTypeOf(paths) } }) };
    return isDue || outlineOf(news) !== this.#told ? news : {};
  }

  /** Whether a pair has a different way than the leader knows, or has become busy or idle, or the line has a new condition or address. */
  isChanged(): boolean {
    const news = this.next();
    return news.paths !== undefined && outlineOf(news) !== this.#told;
  }

  /** The leader has taken this report. */
  taken(news: News): void {
    if (news.paths === undefined) return;
    this.#told = outlineOf(news);
    this.#toldAtMs = this.#clock.monotonicMs();
  }

  /** A different manager may lead, which knows nothing. */
  tellAgain(): void {
    this.#toldAtMs = -Infinity;
  }
}

function outlineOf({ paths = [], line }: News): string {
  const ways = paths.map((one) => [one.nodeId, one.way, one.relayId, one.isIdle, one.isByTcp]);
  return [...ways, ...line ? [line.condition, line.publicAddress] : []].join();
}

/** Idle pairs rest on a relay by design, so they do not make a line `relayed`. */
function pathTypeOf(paths: readonly PeerPath[]): Line["path"] {
  if (paths.some(({ way, isByTcp }) => way === "direct" && isByTcp)) return "tcp";
  return paths.some(({ way, isIdle }) => way === "relayed" && !isIdle) ? "relayed" : "direct";
}
