/**
 * An edit makes the JSON of a piece from that of an earlier one, its base. Both are taken as lists of fields, cut at each
 * comma. The steps of an edit are separated by tabs, which JSON does not contain:
 *
 * | step | adds |
 * |---|---|
 * | `=7,40` | 40 fields of the base, from the one at place 7 |
 * | `+text` | this text |
 *
 * @module
 */

/** Minimum number of characters that are worth a step of their own. */
const LEAST_COPY = 12;

/** The edit that makes `text` from `base`. It takes linear time, and need not be the shortest. */
export function makeEdit(base: string, text: string): string {
  const [old, fields] = [base.split(","), text.split(",")];
  const places = new Map<string, number>();
  for (const [place, field] of old.entries()) if (!places.has(field)) places.set(field, place);
  const steps: string[] = [];
  let unmatched = 0;
  const addUnmatched = (end: number) => {
    if (end > unmatched) steps.push(`+${fields.slice(unmatched, end).join(",")}`);
  };
  for (let at = 0; at < fields.length;) {
    const from = places.get(fields[at] ?? "") ?? old.length;
    let [count, characters] = [0, 0];
    while (from + count < old.length && old[from + count] === fields[at + count]) {
      characters += (old[from + count++]?.length ?? 0) + 1;
    }
    if (characters < LEAST_COPY) {
      at++;
      continue;
    }
    addUnmatched(at);
    steps.push(`=${from},${count}`);
    unmatched = at += count;
  }
  addUnmatched(fields.length);
  return steps.join("\t");
}

/** The text that an edit makes. The caller checks it by its digest. */
export function applyEdit(base: string, edit: string): string {
  const old = base.split(",");
  return edit.split("\t").map((step) => {
    if (step.startsWith("+")) return step.slice(1);
    const [from = 0, count = 0] = step.slice(1).split(",").map(Number);
    return old.slice(from, from + count).join(",");
  }).join(",");
}
