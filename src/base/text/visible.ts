/** Characters that move a terminal's cursor, end a line, or change the direction of writing. */
const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/**
 * Escapes control characters, except line ends and tabs. Parts of the text come from other hosts, and must not
 * control the user's terminal. The escapes are those of JSON, so that JSON stays valid and keeps its meaning.
 */
export function visible(text: string): string {
  return text.replace(
    CONTROLS,
    (character) =>
      "\n\t".includes(character)
        ? character
        : `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/**
 * Replaces each run of control characters and white space by one space. The result cannot draw a line or a column of a
 * table, and it is never longer than the text.
 */
export function oneLine(text: string): string {
  return text.replace(CONTROLS, " ").replace(/\s+/g, " ");
}
