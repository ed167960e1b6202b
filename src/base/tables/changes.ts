/** What differs between two lists. It compares only references, and looks into no item. */
import { joinLists } from "../ordered.ts";
import { branchOf, joinLine, lineOf, type Table, type TableLine, walk } from "./table.ts";

/** A run of items that was replaced. */
export interface Hunk<Item> {
  /** Where it begins in the earlier list. */
  readonly at: number;
  /** How many items of the earlier list it has. */
  readonly removed: number;
  /** What stands there in the later list. */
  readonly added: readonly Item[];
}

/** The items that only one of two versions has. An item that was modified is in both lists. */
export interface TableChanges<Item> {
  /** Only in the earlier version. */
  readonly removed: readonly Item[];
  /** Only in the later version. */
  readonly added: readonly Item[];
}

/** How each list was last compared or made. Most readers of a table ask for the same two versions. */
const lastSteps = new WeakMap<
  object,
  { readonly before: WeakRef<object>; readonly hunks: readonly Hunk<unknown>[] }
>();

/** Minimum length of a list whose step is worth a note. */
const NOTED_LENGTH = 256;

/** The list that these hunks make. */
export function withHunks<Item>(
  before: readonly Item[],
  hunks: readonly Hunk<Item>[],
): readonly Item[] {
  const [first] = hunks;
  if (first === undefined) return before;
  if (hunks.length === 1 && first.added.length < NOTED_LENGTH) {
    return noteStep(before, before.toSpliced(first.at, first.removed, ...first.added), hunks);
  }
  let next = 0;
  const parts = hunks.flatMap(({ at, removed, added }) => {
    const kept = before.slice(next, at);
    next = at + removed;
    return [kept, added];
  });
  return noteStep(before, joinLists([...parts, before.slice(next)]), hunks);
}

function noteStep<Item>(
  before: readonly Item[],
  after: readonly Item[],
  hunks: readonly Hunk<Item>[],
): readonly Item[] {
  if (Math.min(before.length, after.length) >= NOTED_LENGTH) {
    lastSteps.set(after, { before: new WeakRef(before), hunks });
  }
  return after;
}

/** The hunks that turn `before` into `after`, in their order. They need not be the shortest. */
export function hunksBetween<Item>(
  before: readonly Item[],
  after: readonly Item[],
): readonly Hunk<Item>[] {
  const hunks: Hunk<Item>[] = [];
  if (before === after) return hunks;
  const known = lastSteps.get(after);
  if (known?.before.deref() === before) return known.hunks as readonly Hunk<Item>[];
  let [at, next] = [0, 0];
  for (;;) {
    // `===` would load each item, to see whether it is NaN.
    while (at < before.length && next < after.length && Object.is(before[at], after[next])) {
      at++;
      next++;
    }
    if (at === before.length && next === after.length) break;
    const [end, nextEnd] = nextShared(before, at, after, next);
    hunks.push({ at, removed: end - at, added: after.slice(next, nextEnd) });
    [at, next] = [end, nextEnd];
  }
  noteStep(before, after, hunks);
  return hunks;
}

/** The places of the nearest item that both lists have from here on, or else their ends. */
function nextShared(
  one: readonly unknown[],
  from: number,
  other: readonly unknown[],
  otherFrom: number,
): readonly [number, number] {
  const ends = [one.length, other.length] as const;
  if (from === one.length || otherFrom === other.length) return ends;
  const [seen, otherSeen] = [new Map<unknown, number>(), new Map<unknown, number>()];
  for (let at = from, next = otherFrom; at < one.length || next < other.length; at++, next++) {
    if (at < one.length) {
      const found = otherSeen.get(one[at]);
      if (found !== undefined) return [at, found];
      seen.set(one[at], at);
    }
    if (next < other.length) {
      const found = seen.get(other[next]);
      if (found !== undefined) return [found, next];
      otherSeen.set(other[next], next);
    }
  }
  return ends;
}

/** What has come and gone between two versions of a table. @param before null: all items have come */
export function changesBetween<Item>(
  before: Table<Item> | null,
  after: Table<Item>,
): TableChanges<Item> {
  const earlier = before === null ? [] : walk(before);
  const hunks = hunksBetween(earlier, walk(after));
  const removed = joinLists(hunks.map(({ at, removed }) => earlier.slice(at, at + removed)));
  const added = joinLists(hunks.map((hunk) => hunk.added));
  if (removed.length === 0 || added.length === 0) return { removed, added };
  // An item that has only moved is no change.
  const gone = new Set(removed);
  const come = added.filter((item) => !gone.delete(item));
  return { removed: [...gone], added: come };
}

/** Declares a way to join tables. Its results continue each other for as long as their `source` does. */
export function joining(): <Item>(
  source: Table<unknown>,
  ...tables: readonly Table<Item>[]
) => Table<Item> {
  const key = {};
  return (source, ...tables) => {
    const line = lineOf(source);
    const own = line.views.getOrInsertComputed(key, () => branchOf(line)) as TableLine;
    return joinLine(joinLists([[], ...tables.map(walk)]), own);
  };
}
