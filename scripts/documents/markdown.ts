/**
 * The pieces of Markdown that the generated pages need.
 *
 * @module
 */

/** A page of blocks such as paragraphs and tables. Empty blocks are left out. */
export function page(blocks: readonly string[]): string {
  const note = "<!-- Made from the code by ./scripts/reference. Do not edit. -->";
  return `${[note, ...blocks].filter((block) => block !== "").join("\n\n")}\n`;
}

/** A table; empty without rows. Cells are not padded, so that a changed cell changes only its own line. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  if (rows.length === 0) return "";
  return [head, head.map(() => "---"), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`)
    .join("\n");
}

/** Text in a fixed font. */
export function code(text: string): string {
  return `\`${text}\``;
}

/** Lines in a fixed font. */
export function codeBlock(lines: readonly string[]): string {
  return ["```", ...lines, "```"].join("\n");
}

/** A text of the product as Markdown. Outside of backticks, `<id>` would be taken for HTML, and `*` for emphasis. */
export function prose(text: string): string {
  return text.replaceAll(/`[^`]*`|[<*]/g, (found) => found.length > 1 ? found : `\\${found}`)
    .replaceAll("\n", " ");
}

/** A link to a heading of the same page, with the anchor that GitHub makes. */
export function linkTo(heading: string): string {
  const anchor = heading.toLowerCase().replaceAll(/[^\w\- ]/g, "").replaceAll(" ", "-");
  return `[${code(heading)}](#${anchor})`;
}
