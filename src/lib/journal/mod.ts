/**
 * Priorities for the lines that a service writes to systemd's journal. See systemd.exec(5) and sd-daemon(3).
 *
 * ```ts
 * import { isStderrJournal, withPriority } from "./mod.ts";
 *
 * console.error(isStderrJournal() ? withPriority("warn", "The disk is full") : "The disk is full");
 * ```
 *
 * @module
 */
import type { LogLevel } from "../../base/mod.ts";

/** The priorities of syslog(3). */
const PRIORITIES: Readonly<Record<LogLevel, number>> = { error: 3, warn: 4, info: 6, debug: 7 };

/** Whether stderr leads to the journal. The variable alone does not say so, because a child with a different stderr inherits it. */
export function isStderrJournal(): boolean {
  const stream = Deno.env.get("JOURNAL_STREAM");
  if (stream === undefined) return false;
  try {
    const { dev, ino } = Deno.statSync("/proc/self/fd/2");
    return stream === `${dev}:${ino}`;
  } catch {
    return false;
  }
}

/** Prefixes each line with its priority, which journald removes again. */
export function withPriority(level: LogLevel, text: string): string {
  return text.replace(/(?<=^|\n)(?=[^\n])/g, `<${PRIORITIES[level]}>`);
}
