import { encodeUtf8, safeLogLine, truncate } from "../../base/mod.ts";
import type { Directories, NodeLog } from "../../model/mod.ts";
import { LOG_LIMITS } from "../../protocol/mod.ts";
import { pathsOf } from "../files/mod.ts";
import { type LogText, readOwnLog } from "./sources.ts";

/** Maximum number of concurrent reads. Each may start a process. */
const MAX_READS = 4;

/** Returns a function that reads the last `tail` lines, or throws with the reason why it cannot. */
export function logReader(
  directories: Directories,
  read: typeof readOwnLog = readOwnLog,
): (tail: number) => Promise<NodeLog> {
  let reads = 0;
  return async (tail) => {
    if (reads >= MAX_READS) throw new Error("too many requests at once. Try again");
    const count = Math.min(Math.max(Math.floor(tail), 1), LOG_LIMITS.lines);
    reads++;
    try {
      return lastLines(await read(pathsOf(directories), count), count);
    } finally {
      reads--;
    }
  };
}

function lastLines({ text, isCut }: LogText, count: number): NodeLog {
  // A secret could not be recognized in a line that has lost its start.
  const wanted = text.split("\n").slice(isCut ? 1 : 0).filter((line) => line !== "").slice(-count);
  const lines: string[] = [];
  let roomBytes: number = LOG_LIMITS.bytes;
  for (const raw of wanted.toReversed()) {
    const line = truncate(safeLogLine(raw), LOG_LIMITS.lineLength - 1).toWellFormed();
    roomBytes -= encodeUtf8(`${JSON.stringify(line)},`).length;
    if (roomBytes < 0) break;
    lines.unshift(line);
  }
  return { lines, truncated: lines.length < (isCut ? count : wanted.length) };
}
