/** Fits the end of a program's output into the reason of a failed trial; pure. */
import { oneLine, parseLogLine, safeLogLine, truncate } from "../../base/mod.ts";

/** Maximum length of a reason. A leader of 0.6.0 refuses a report with a longer one. */
const MAX_REASON = 500;
/** Maximum number of lines that are quoted. */
const MAX_LINES = 3;
/** Minimum room in which a quotation is still of use. */
const MIN_ROOM = 40;
const SEPARATOR = " | ";
/** Stack frames of JavaScript and of the runtime, and rulers. They follow the error, and would displace it. */
const NOISE = /^\s+at |^\s*\d+: |\[0x[0-9a-f]+\]$|^={4}|^\W*$/;

/** Appends as many of the last lines as fit. Routine log entries are left out. */
export function withLastLines(reason: string, output: string): string {
  const head = `${reason}. Last output: `;
  let room = MAX_REASON - head.length;
  const lines = output.split("\n").map(safeLogLine).flatMap(essenceOf).slice(-MAX_LINES);
  const quoted: string[] = [];
  for (const line of lines.toReversed()) {
    if (room < MIN_ROOM) break;
    const shown = truncate(oneLine(line).trim(), room - 1);
    quoted.unshift(shown);
    room -= shown.length + SEPARATOR.length;
  }
  return quoted.length === 0 ? reason : head + quoted.join(SEPARATOR);
}

function essenceOf(line: string): readonly string[] {
  const entry = parseLogLine(line);
  if (entry === null) return NOISE.test(line) ? [] : [line];
  return ["info", "debug"].includes(entry.level) ? [] : [entry.text];
}
