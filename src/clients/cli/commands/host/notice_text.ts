import type { CheckupLine, Notice } from "../../../../health/mod.ts";
import type { NodeView } from "../../../../protocol/schema/mod.ts";
import { formatParagraph, hangingIndent, wrapMessage } from "../../layout.ts";
import { inOneCell } from "../../table.ts";

/** The sign before a line. */
export const MARKS: Readonly<Record<CheckupLine["state"], string>> = {
  ok: "✓",
  unknown: "?",
  warn: "!",
  bad: "✗",
};

/**
 * Formats a notice after `heading`. On a terminal, its title, text and command each start a line.
 *
 * @param columns width of the terminal; undefined for a pipe, which gets a single line
 */
export function formatNotice(
  heading: string,
  { title, text, command }: Omit<Notice, "tone">,
  columns?: number,
): string {
  const fix = command === undefined ? [] : [`→ ${command}`];
  const lines = columns === undefined
    ? [[`${title}: ${text}`, ...fix].join(" ")]
    : [...[title, text].flatMap((part) => wrapMessage(part, columns - heading.length)), ...fix];
  return `${hangingIndent(heading, lines.map(inOneCell)).join("\n")}\n`;
}

/** An empty line, then the notices; nothing when there are none. */
export function formatNotices(notices: readonly Notice[], columns?: number): string {
  if (notices.length === 0) return "";
  return `\n${notices.map((one) => formatNotice(`${MARKS[one.tone]} `, one, columns)).join("")}`;
}

/** A line for each reason why a host does not guard some of its networks; empty when it guards all. */
export function formatUnguarded(
  { hostname, unguarded }: Pick<NodeView, "hostname" | "unguarded">,
  columns?: number,
): string {
  return unguarded.map(({ networkNames, reason }) =>
    "\n" +
    formatParagraph("", `${hostname} does not guard ${networkNames.join(", ")}: ${reason}`, columns)
  ).join("");
}
