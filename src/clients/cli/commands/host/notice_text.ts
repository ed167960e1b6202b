import type { CheckupLine, Notice } from "../../../../health/mod.ts";
import type { NodeView } from "../../../../protocol/schema/mod.ts";

/** The sign before a line. */
export const MARKS: Readonly<Record<CheckupLine["state"], string>> = {
  ok: "✓",
  unknown: "?",
  warn: "!",
  bad: "✗",
};

/** A notice as one line, without its end. */
export function formatNotice({ title, text, command }: Notice): string {
  return `${title}: ${text}${command === undefined ? "" : ` → ${command}`}`;
}

/** An empty line, then a line for each notice; nothing when there is none. */
export function formatNotices(notices: readonly Notice[]): string {
  if (notices.length === 0) return "";
  return `\n${notices.map((one) => `${MARKS[one.tone]} ${formatNotice(one)}\n`).join("")}`;
}

/** A line for each reason why a host does not guard some of its networks; empty when it guards all. */
export function formatUnguarded(
  { hostname, unguarded }: Pick<NodeView, "hostname" | "unguarded">,
): string {
  return unguarded.map(({ networkNames, reason }) =>
    `\n${hostname} does not guard ${networkNames.join(", ")}: ${reason}\n`
  ).join("");
}
