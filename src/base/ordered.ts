/** Finds an item by its id in a list that is ordered by id (binary search); null when it is absent. */
export function findOrdered<Item>(
  items: readonly Item[],
  idOf: (item: Item) => string,
  id: string,
): Item | null {
  const found = items[placeIn(items, idOf, id)];
  return found !== undefined && idOf(found) === id ? found : null;
}

/** One list from two that are ordered by id. It reads only the ids that it needs, so `few` should be the shorter one. */
export function mergeOrdered<Item>(
  many: readonly Item[],
  few: readonly Item[],
  idOf: (item: Item) => string,
): readonly Item[] {
  const parts: (readonly Item[])[] = [];
  let next = 0;
  for (const item of few) {
    const end = placeIn(many, idOf, idOf(item));
    if (end > next) parts.push(many.slice(next, end));
    parts.push([item]);
    next = end;
  }
  return joinLists([...parts, many.slice(next)]);
}

/** Maximum number of arguments that one call gets. */
const MAX_ARGUMENTS = 4096;

/** As `flat`, which takes ten times as long. A sole list is not copied. */
export function joinLists<Item>(lists: readonly (readonly Item[])[]): readonly Item[] {
  if (lists.length === 1 && lists[0] !== undefined) return lists[0];
  let joined: Item[] = [];
  for (let at = 0; at < lists.length; at += MAX_ARGUMENTS) {
    joined = joined.concat(...lists.slice(at, at + MAX_ARGUMENTS));
  }
  return joined;
}

/** The items that are not in `others` as the same objects. Both are ordered by id; otherwise more items may be left. */
export function withoutShared<Item>(
  items: readonly Item[],
  others: readonly Item[],
  idOf: (item: Item) => string,
): Item[] {
  let next = 0;
  return items.filter((item) => {
    if (others[next] !== item) next = placeIn(others, idOf, idOf(item));
    if (others[next] !== item) return true;
    next++;
    return false;
  });
}

/** The index of the first item whose id is not below this one. */
export function placeIn<Item>(
  items: readonly Item[],
  idOf: (item: Item) => string,
  id: string,
): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    const item = items[middle];
    if (item !== undefined && idOf(item) < id) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Whether two lists have the same numbers in the same order. */
export function equalNumbers(left: readonly number[], right: readonly number[]): boolean {
  return left.length === right.length && left.every((one, place) => one === right[place]);
}
