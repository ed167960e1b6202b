/** Maximum number of containers that one fault names. */
export const MAX_NAMED = 5;

/** A sorted list for the argument of a fault, such as `a, b and c`. */
export function formatNames(names: readonly string[]): string {
  const all = [...new Set(names)].sort();
  const shown = all.length > MAX_NAMED ? [...all.slice(0, MAX_NAMED), "others"] : all;
  return shown.length < 2 ? shown.join("") : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`;
}
