import type { FieldChange, SpecResult } from "../../../../model/mod.ts";

/** How a network differs from a file. */
export interface NetworkDifference extends Pick<SpecResult, "changes" | "kept"> {
  readonly name: string;
  readonly action: SpecResult["action"] | "deleted";
  /** Who else uses the network, and what of the file would have no effect. Each has its line. */
  readonly warnings: readonly string[];
}

const SIGNS = { created: "+", changed: "~", deleted: "-", unchanged: " " } as const;

/** One line for the network, and one for each change. */
export function formatDifference({ name, action, changes }: NetworkDifference): string {
  return `${SIGNS[action]} network ${name}\n${
    changes.map((change) => `    ${formatChange(change)}\n`).join("")
  }`;
}

/** The last line. */
export function formatSummary(
  all: readonly NetworkDifference[],
  { isDryRun }: { readonly isDryRun: boolean },
): string {
  const counts = Object.keys(SIGNS).map((action) =>
    `${all.filter((one) => one.action === action).length} ${action}`
  );
  return `${isDryRun ? "Dry run. Networks that would be" : "Networks"}: ${counts.join(", ")}.\n`;
}

function formatChange({ field, from, to }: FieldChange): string {
  // `labels.tier` is `label tier`. A rule's text says more than its id.
  const subject = field.startsWith("rules.") ? "rule" : `${field.replace(/^(\w+)s\./, "$1 ")}:`;
  const line = from === null
    ? `+ ${subject} ${to}`
    : to === null
    ? `- ${subject} ${from}`
    : `~ ${subject} ${from} → ${to}`;
  return line.replaceAll("\n", "\\n");
}
