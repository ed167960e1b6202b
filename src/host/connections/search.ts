/** Searches the files of one network's log. It gives the thread back every few milliseconds. */
import type { Slicer } from "../../base/mod.ts";
import type { ConnectionKind, HostConnections, LogGap, Timestamp } from "../../model/mod.ts";
import { mergeGaps, rowOf, RowTotals } from "../../protocol/connections/mod.ts";
import { CONNECTION_SEARCH } from "../../protocol/mod.ts";
import type { TimedSum } from "./lines.ts";
import type { LogDirectory } from "./log_directory.ts";
import { ENDINGS, hasLines, listSegments, readLines, type Segment, startOf } from "./segments.ts";

/** What to look for. */
export interface Search {
  readonly since: Timestamp;
  readonly until: Timestamp;
  readonly selects: (kind: ConnectionKind) => boolean;
  readonly slicer: Slicer;
  /** When it returns true, the older segments are left out. */
  readonly isOutOfTime: () => boolean;
}

/**
 * Adds up the lines that overlap the range, newest first.
 *
 * @param pending what the files do not have at the time of the call. Lines that are written later are not read.
 */
export async function searchLog(
  directory: LogDirectory,
  pending: readonly (TimedSum | LogGap)[],
  search: Search,
): Promise<HostConnections> {
  const { position, newest } = directory;
  const result = new Result(search);
  for (const line of pending) result.add(line);
  const segments = (await listSegments(directory.path))
    .filter((one) => one.sequence <= position.sequence && hasLines(one));
  for (const gap of missingBetween(segments, newest)) result.add(gap);
  for (const segment of segments.toReversed()) {
    const [from, to] = [startOf(segment.hour), startOf(segment.hour, 1)];
    if (to <= search.since) continue;
    if (search.isOutOfTime()) {
      result.add({ reason: "timeout", from: search.since, to });
      break;
    }
    const isGrowing = segment.sequence === position.sequence && position.bytes > 0;
    const isWhole = await readSegment(
      segment,
      isGrowing ? position.bytes : Infinity,
      result,
      search,
    )
      .catch(() => false);
    if (!isWhole) result.add({ reason: "unreadable", from, to });
  }
  return result.finish();
}

class Result {
  readonly #search: Search;
  readonly #rows = new RowTotals();
  readonly #gaps: LogGap[] = [];

  constructor(search: Search) {
    this.#search = search;
  }

  add(line: TimedSum | LogGap): void {
    const { since, until, selects } = this.#search;
    const [start, end] = spanOf(line);
    // Neither a range nor a line includes its end, so adjacent ranges share no minute.
    if (start >= until || (start < since && end <= since)) return;
    if ("reason" in line) {
      const { reason } = line;
      this.#gaps.push({
        reason,
        from: start < since ? since : start,
        to: end > until ? until : end,
      });
    } else if (selects(line)) {
      const { connections, sentBytes, receivedBytes } = line;
      this.#rows.add(
        rowOf(line, { connections, sentBytes, receivedBytes, firstSeen: start, lastSeen: end }),
      );
    }
  }

  finish(): HostConnections {
    const { rows, gaps } = CONNECTION_SEARCH;
    return { ...this.#rows.largest(rows), gaps: mergeGaps(this.#gaps, gaps) };
  }
}

/** @returns whether no line was damaged */
async function readSegment(
  { stem, endings, hour }: Segment,
  maxBytes: number,
  result: Result,
  { since, until, slicer }: Search,
): Promise<boolean> {
  const isLater = startOf(hour) > until;
  if (!isLater && endings.includes(ENDINGS.summary)) {
    const lines: (TimedSum | LogGap | null)[] = [];
    await readLines(stem + ENDINGS.summary, slicer, (line) => void lines.push(line))
      .catch(() => lines.push(null));
    const isInRange = (line: TimedSum | LogGap | null): line is TimedSum | LogGap =>
      line !== null && spanOf(line)[0] >= since && spanOf(line)[1] <= until;
    if (lines.every(isInRange)) {
      for (const line of lines) result.add(line);
      return true;
    }
  }
  let isWhole = true;
  const visit = (line: TimedSum | LogGap | null): boolean => {
    if (line === null) isWhole = false;
    else result.add(line);
    // The first lines of a later segment can cover a long time, in which the agent was stopped.
    return !isLater || line === null || "reason" in line || line.start <= until;
  };
  try {
    await readLines(stem + ENDINGS.plain, slicer, visit, maxBytes);
  } catch (error) {
    // It may have been compressed since it was listed.
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    await readLines(stem + ENDINGS.packed, slicer, visit, maxBytes);
  }
  return isWhole;
}

function spanOf(line: TimedSum | LogGap): readonly [start: Timestamp, end: Timestamp] {
  return "reason" in line ? [line.from, line.to] : [line.start, line.end];
}

/** The times of the segments that a quota or a person has deleted. Several segments can share an hour. */
function missingBetween(segments: readonly Segment[], newest: Segment | null): readonly LogGap[] {
  const end = newest === null ? [] : [{ ...newest, sequence: newest.sequence + 1 }];
  return [...segments, ...end].flatMap((next, at): LogGap[] => {
    const last = segments[at - 1];
    if (next.sequence === (last?.sequence ?? 0) + 1) return [];
    const from = last === undefined ? "" : startOf(last.hour);
    return [{ reason: "dropped", from, to: startOf(next.hour, 1) }];
  });
}
