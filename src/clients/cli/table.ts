import { formatParagraph } from "./layout.ts";

/** A table as text: columns as wide as their content, two spaces apart, without lines. */
export function formatTable(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const lines = [headings, ...rows].map((cells) => cells.map(inOneCell));
  const widths = headings.map((_, column) =>
    Math.max(...lines.map((cells) => (cells[column] ?? "").length))
  );
  const formatLine = (cells: readonly string[]) =>
    cells.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join("  ").trimEnd() + "\n";
  return lines.map(formatLine).join("");
}

/** Names and values, one line each. With `columns`, long values are wrapped. */
export function formatFacts(
  facts: readonly (readonly [name: string, value: string])[],
  columns?: number,
): string {
  const width = Math.max(...facts.map(([name]) => name.length));
  return facts.map(([name, value]) =>
    formatParagraph(`${name.padEnd(width)}  `, inOneCell(value), columns)
  ).join("");
}

/** `zone=a,tier=web`, or `-`. A value that could pass for more than one value is in quotes. */
export function formatLabels(labels: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(labels).map(([key, value]) =>
    `${key}=${/[,"\s]/.test(value) ? JSON.stringify(value) : value}`
  );
  return pairs.length === 0 ? "-" : pairs.join(",");
}

/** No text of a user or of a different host may begin a row or a column. */
export function inOneCell(text: string): string {
  return text.replaceAll("\n", "\\n").replaceAll("\t", "\\t");
}
