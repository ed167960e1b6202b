/**
 * Lays out messages for a terminal. A pipe gets each message on a single line, which scripts rely on.
 *
 * Messages have the form "Problem. Fix. Details: the kernel's own text", where only the problem is required.
 *
 * @module
 */

/** A word. Quoted text and `commands` count as part of one word, so that they stay easy to copy. */
const WORD = /(?:`[^`]*`|"[^"]*"|\S)+/g;

/** Lines of words, none longer than `width` unless it is a single word. */
export function wrap(words: readonly string[], width: number): string[] {
  const lines: string[] = [];
  for (const word of words) {
    const line = lines.at(-1);
    if (line === undefined || line.length + 1 + word.length > width) lines.push(word);
    else lines[lines.length - 1] = `${line} ${word}`;
  }
  return lines.length === 0 ? [""] : lines;
}

/** Wraps a message. Its details start on a new line. */
export function wrapMessage(text: string, width: number): string[] {
  return text.split(/ (?=Details: )/).flatMap((part) => wrap(part.match(WORD) ?? [], width));
}

/** Puts `heading` before the first line, and aligns the other lines with it. */
export function hangingIndent(heading: string, lines: readonly string[]): string[] {
  return lines.map((line, index) => `${index === 0 ? heading : " ".repeat(heading.length)}${line}`);
}

/** Formats a paragraph after `heading`. Without `columns`, it stays on one line. */
export function formatParagraph(heading: string, text: string, columns?: number): string {
  const lines = columns === undefined ? [text] : wrapMessage(text, columns - heading.length);
  return `${hangingIndent(heading, lines).join("\n")}\n`;
}

/**
 * Formats an error. On a terminal, the problem, the fix and the details each start on a new line.
 *
 * @param columns width of the terminal; undefined for a pipe
 */
export function formatError(message: string, columns: number | undefined): string {
  const heading = "agent: ";
  // Only a stack trace has line breaks of its own.
  if (columns === undefined || message.includes("\n")) return `${heading}${message}\n`;
  const words: readonly string[] = message.match(WORD) ?? [];
  const fixAt = words.slice(0, -1).findIndex((word) => /[^.][.?]$/.test(word)) + 1;
  const parts = fixAt === 0 ? [words] : [words.slice(0, fixAt), words.slice(fixAt)];
  const lines = parts.flatMap((part) => wrapMessage(part.join(" "), columns - heading.length));
  return `${hangingIndent(heading, lines).join("\n")}\n`;
}
