import { addressBits, Cidr, present } from "../../base/mod.ts";

/**
 * The fewest prefixes that cover the same addresses, in ascending order. If there are more than `most`, the
 * narrowest are widened until there are not: then they cover more addresses.
 *
 * @param prefixes all of one family
 */
export function mergePrefixes(prefixes: readonly Cidr[], most: number): readonly Cidr[] {
  let merged = join(prefixes);
  const [first] = merged;
  if (first === undefined) return merged;
  for (let length = addressBits(first.family) - 1; merged.length > most; length--) {
    merged = join(
      merged.map((prefix) =>
        prefix.prefixLength <= length ? prefix : Cidr.containing(prefix.address, length)
      ),
    );
  }
  return merged;
}

/** The addresses of `prefixes` that are in none of `holes`, as prefixes in the same order. */
export function subtractPrefixes(
  prefixes: readonly Cidr[],
  holes: readonly Cidr[],
): readonly Cidr[] {
  // Both lists may have thousands.
  const sorted = join(holes);
  const subtract = (prefix: Cidr): readonly Cidr[] => {
    const { address, prefixLength, size } = prefix;
    const hole = findOverlap(sorted, prefix);
    if (hole === null) return [prefix];
    if (hole.prefixLength <= prefixLength) return [];
    return [address, prefix.at(size / 2n)].flatMap((start) =>
      subtract(new Cidr(start, prefixLength + 1))
    );
  };
  return prefixes.flatMap(subtract);
}

/** Makes a function that tells by a binary search whether a prefix overlaps one of these. */
export function prefixFinder(prefixes: readonly Cidr[]): (prefix: Cidr) => boolean {
  const sorted = join(prefixes);
  return (prefix) => findOverlap(sorted, prefix) !== null;
}

/** One of these disjoint and ascending prefixes that overlaps a prefix; null: none does. */
function findOverlap(sorted: readonly Cidr[], prefix: Cidr): Cidr | null {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const one = present(sorted[middle], "A prefix of the list");
    if (one.overlaps(prefix)) return one;
    if (one.address.compare(prefix.address) < 0) low = middle + 1;
    else high = middle;
  }
  return null;
}

/** Drops each prefix that is within a wider one, and merges halves of one prefix. */
function join(prefixes: readonly Cidr[]): readonly Cidr[] {
  const sorted = [...prefixes].sort((left, right) =>
    left.address.compare(right.address) || left.prefixLength - right.prefixLength
  );
  const joined: Cidr[] = [];
  for (const prefix of sorted) {
    const last = joined.at(-1);
    if (last?.contains(prefix.address) === true) continue;
    joined.push(prefix);
    while (joinLastTwo(joined));
  }
  return joined;
}

/** Merges the last two if they are the halves of one prefix; false when they are not. */
function joinLastTwo(joined: Cidr[]): boolean {
  const [left, right] = joined.slice(-2);
  if (left === undefined || right === undefined) return false;
  const { prefixLength } = left;
  if (prefixLength !== right.prefixLength || prefixLength === 0) return false;
  const parent = Cidr.containing(left.address, prefixLength - 1);
  if (!parent.contains(right.address)) return false;
  joined.splice(-2, 2, parent);
  return true;
}
