/** A grouping is the index of a table: its items by some key. Only the groups of the items that have changed are made again. */
import { mergeOrdered, placeIn } from "../ordered.ts";
import { changesBetween, withHunks } from "./changes.ts";
import { itemOf, joinLine, lineOf, newLine, type Table, walk } from "./table.ts";

/** The items that have one key. It stays the same object until one of them changes. */
export interface TableGroup<Item> {
  /** The key. */
  readonly id: string;
  /** At least one, ordered by id if they have ids. */
  readonly items: readonly Item[];
}

/** An index for all tables of such items. To its callers, its functions are pure. */
export interface Grouping<Base> {
  /** The items with this key. */
  of<Item extends Base>(table: Table<Item>, key: string): readonly Item[];
  /** All groups, ordered by key. */
  all<Item extends Base>(table: Table<Item>): Table<TableGroup<Item>>;
}

/** The groups of one version. */
interface Grouped<Item> {
  readonly source: Table<Item>;
  readonly groups: Table<TableGroup<Item>>;
}

const NO_ITEMS: readonly never[] = [];

/** Declares a grouping. @param keysOf may name a key twice */
export function grouping<Base>(keysOf: (item: Base) => readonly string[]): Grouping<Base> {
  const all = <Item extends Base>(source: Table<Item>): Table<TableGroup<Item>> => {
    const { groupings } = lineOf(source);
    const last = groupings.get(keysOf) as Grouped<Item> | undefined;
    if (last?.source === source) return last.groups;
    const groups = regroup<Item>(last, source, keysOf);
    groupings.set(keysOf, { source, groups });
    return groups;
  };
  return { all, of: (table, key) => itemOf(all(table), key)?.items ?? NO_ITEMS };
}

function regroup<Item>(
  last: Grouped<Item> | undefined,
  source: Table<Item>,
  keysOf: (item: Item) => readonly string[],
): Table<TableGroup<Item>> {
  const { removed, added } = changesBetween(last?.source ?? null, source);
  const come = new Map<string, Item[]>();
  for (const item of removed) for (const key of keysOf(item)) come.set(key, []);
  for (const item of added) {
    for (const key of keysOf(item)) {
      const others = come.get(key);
      if (others === undefined) come.set(key, [item]);
      else if (others.at(-1) !== item) others.push(item);
    }
  }
  if (last === undefined) {
    return joinLine(
      [...come.keys()].sort().map((id) => ({ id, items: come.get(id) ?? [] })),
      newLine(),
    );
  }
  if (come.size === 0) return last.groups;
  const [had, gone] = [walk(last.groups), new Set(removed)];
  const hunks = [...come.keys()].sort().map((id) => {
    const at = placeIn(had, idOf, id);
    const before = had[at]?.id === id ? had[at].items : NO_ITEMS;
    const left = gone.size === 0 ? before : before.filter((item) => !gone.has(item));
    const items = mergeOrdered(left, come.get(id) ?? [], idOf);
    return {
      at,
      removed: Math.min(1, before.length),
      added: items.length > 0 ? [{ id, items }] : [],
    };
  });
  return joinLine(withHunks(had, hunks), lineOf(last.groups));
}

function idOf(item: unknown): string {
  return (item as { readonly id?: string }).id ?? "";
}
