/**
 * The files of one network's log. A segment has the lines that were written in one hour, or 4 MiB of them:
 *
 * | file                               | content                                              |
 * |------------------------------------|------------------------------------------------------|
 * | `000042-2026-01-04T18Z.jsonl`      | the lines                                            |
 * | `000042-2026-01-04T18Z.jsonl.gz`   | the same, later                                      |
 * | `000042-2026-01-04T18Z.summary.gz` | one line for each kind in it, if that is much shorter |
 *
 * The number orders the segments whatever the clock does, and shows which are missing.
 */
import { encodeUtf8, type Slicer } from "../../base/mod.ts";
import type { LogGap, Timestamp } from "../../model/mod.ts";
import { removeIfThere } from "../files/mod.ts";
import {
  formatEntry,
  formatGap,
  type Origin,
  parseLine,
  type TimedSum,
  timestampOf,
} from "./lines.ts";
import { keyOf, plus } from "./sums.ts";

/** The endings of a segment's files. */
export const ENDINGS = { plain: ".jsonl", packed: ".jsonl.gz", summary: ".summary.gz" } as const;

const NAME = /^(([0-9]{6,})-([0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2})Z)(\..*)$/;
/** Number of lines that are handled between two pauses. */
const LINES_PER_STEP = 200;
/** Maximum length of a summary, as a share of its segment's lines. */
const SUMMARY_SHARE = 0.25;

/** One segment. */
export interface Segment {
  readonly sequence: number;
  /** In UTC: `2026-01-04T18`. */
  readonly hour: string;
  /** Its files' path without an ending. */
  readonly stem: string;
  /** Those of its files that exist. */
  readonly endings: readonly string[];
}

/** The segment with this number, which need not exist. */
export function segmentAt(directory: string, sequence: number, hour: string): Segment {
  const stem = `${directory}/${String(sequence).padStart(6, "0")}-${hour}Z`;
  return { sequence, hour, stem, endings: [] };
}

/** The hour of a time. */
export function hourOf(time: Timestamp): string {
  return time.slice(0, 13);
}

/** The start of an hour, or of one that is some hours later. */
export function startOf(hour: string, later = 0): Timestamp {
  return timestampOf(Date.parse(`${hour}:00:00Z`) + later * 3_600_000);
}

/** The segments of a directory, oldest first; none if it is missing. */
export async function listSegments(directory: string): Promise<readonly Segment[]> {
  const segments = new Map<string, Segment & { endings: string[] }>();
  try {
    for await (const { name } of Deno.readDir(directory)) {
      const [, stem, sequence, hour = "", ending = ""] = NAME.exec(name) ?? [];
      if (stem === undefined) continue;
      const segment = {
        sequence: Number(sequence),
        hour,
        stem: `${directory}/${stem}`,
        endings: [],
      };
      segments.getOrInsert(stem, segment).endings.push(ending);
    }
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
  return [...segments.values()].sort((one, other) => one.sequence - other.sequence);
}

/** Whether a segment still has its lines. */
export function hasLines({ endings }: Segment): boolean {
  return endings.includes(ENDINGS.plain) || endings.includes(ENDINGS.packed);
}

/**
 * Visits the lines of a file, with pauses. A damaged line is null.
 *
 * @param visit ends the reading by returning false
 * @param maxBytes of the uncompressed text
 */
export async function readLines(
  path: string,
  slicer: Slicer,
  visit: (line: TimedSum | LogGap | null) => boolean | void,
  maxBytes = Infinity,
): Promise<void> {
  const { readable } = await Deno.open(path);
  const bytes = path.endsWith(".gz")
    ? readable.pipeThrough(new DecompressionStream("gzip"))
    : readable;
  const decoder = new TextDecoder();
  let [rest, left, count] = ["", maxBytes, 0];
  for await (const chunk of bytes) {
    const lines = (rest + decoder.decode(chunk.subarray(0, left), { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      if (visit(parseLine(line)) === false) return;
      if (++count % LINES_PER_STEP === 0) await slicer.pause();
    }
    left -= chunk.length;
    if (left <= 0) break;
  }
  if (rest !== "") visit(null);
}

/** Compresses a segment that no longer grows. The plain file goes last, so a crash leaves a complete one. */
export async function pack({ stem }: Segment, origin: Origin, slicer: Slicer): Promise<void> {
  const summary = await summarize(stem + ENDINGS.plain, origin, slicer);
  if (summary !== null) {
    await writePacked(stem + ENDINGS.summary, ReadableStream.from(summary.map(encodeUtf8)));
  }
  await writePacked(stem + ENDINGS.packed, (await Deno.open(stem + ENDINGS.plain)).readable);
  await Deno.remove(stem + ENDINGS.plain);
}

/** Null: a summary would save little, or would hide a damaged line. */
async function summarize(path: string, origin: Origin, slicer: Slicer): Promise<string[] | null> {
  const [entries, gaps]: [Map<string, TimedSum>, LogGap[]] = [new Map(), []];
  let [count, isDamaged] = [0, false];
  await readLines(path, slicer, (line) => {
    count++;
    if (line === null) isDamaged = true;
    else if ("reason" in line) gaps.push(line);
    else {
      const key = keyOf(line);
      const before = entries.get(key);
      entries.set(key, before === undefined ? line : spanning(before, line));
    }
  });
  if (isDamaged || entries.size > count * SUMMARY_SHARE) return null;
  return [
    gaps.map((gap) => formatGap(gap, origin)).join(""),
    [...entries.values()].map((entry) => formatEntry(entry, origin)).join(""),
  ];
}

function spanning(one: TimedSum, other: TimedSum): TimedSum {
  const start = one.start < other.start ? one.start : other.start;
  return { ...plus(one, other), start, end: one.end > other.end ? one.end : other.end };
}

async function writePacked(
  path: string,
  content: ReadableStream<Uint8Array<ArrayBuffer>>,
): Promise<void> {
  const draft = `${path}.new`;
  try {
    await Deno.writeFile(draft, content.pipeThrough(new CompressionStream("gzip")), {
      mode: 0o600,
    });
    const file = await Deno.open(draft);
    await file.sync().finally(() => file.close());
    await Deno.rename(draft, path);
  } finally {
    removeIfThere(draft);
  }
}
