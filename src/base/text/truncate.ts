/** The first `maxLength` UTF-16 code units of a text, followed by `…` if it is longer. */
export function truncate(text: string, maxLength: number): string {
  return text.length > maxLength ? `${text.slice(0, maxLength)}…` : text;
}

/** A person's text in a message: quoted, and cut so that no answer is larger than its request. */
export function quote(text: string): string {
  return JSON.stringify(truncate(text, 80));
}
