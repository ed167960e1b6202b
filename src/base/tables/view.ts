/** A view is a table that follows from a different one, item by item. Only the items that have changed are shown again. */
import { isSameJson } from "../json.ts";
import { joinLists } from "../ordered.ts";
import { type Hunk, hunksBetween, withHunks } from "./changes.ts";
import { branchOf, joinLine, lineOf, type Table, type TableLine, walk } from "./table.ts";

/** How a view follows from its source. `Context` is all that `show` reads beside its item. */
export interface ViewRule<Item, Shown, Context = void> {
  /** What the view has for one item. Results that are equal as JSON count as the same. */
  show(item: Item, context: Context): readonly Shown[];
  /**
   * The items of `source` for which `show` may differ between two contexts; null: all. Without this function, the contexts are
   * compared as JSON.
   */
  staleIn?(source: Table<Item>, before: Context, now: Context): Iterable<Item> | null;
}

/** Maximum number of counts that are put into a list in place. */
const MAX_IN_PLACE = 256;

/** The last call, and its result. */
interface LastView<Item, Shown, Context> {
  readonly source: readonly Item[];
  readonly context: Context;
  /** How many results each item of the source has. */
  readonly counts: number[];
  readonly shown: Table<Shown>;
}

/** Follows the versions of one table. A result that stays is the same object in the next version. */
export class TableView<Item, Shown, Context = void> {
  readonly #rule: ViewRule<Item, Shown, Context>;
  #line: TableLine | null = null;
  #last: LastView<Item, Shown, Context> | null = null;

  /** Begins without a version. */
  constructor(rule: ViewRule<Item, Shown, Context>) {
    this.#rule = rule;
  }

  /** The view of this version. It stays the same object until it changes, and is the source itself if it shows just that. */
  of(table: Table<Item>, context: Context): Table<Shown> {
    const [last, source] = [this.#last, walk(table)];
    if (last === null) return this.#first(table, context);
    const stale = this.#staleIn(table, last.context, context);
    if (last.source === source && stale?.size === 0) {
      this.#last = { ...last, context };
      return last.shown;
    }
    const known = last.source;
    const hunks = stale === null ? [{ at: 0, removed: known.length, added: source }] : hunksBetween(
      stale.size === 0 ? known : known.map((item) => stale.has(item) ? undefined as Item : item),
      source,
    );
    const [had, hadCounts] = [walk(last.shown), last.counts];
    const changes: Hunk<Shown>[] = [];
    const counted: Hunk<number>[] = [];
    let [place, offset] = [0, 0];
    for (const { at, removed, added } of hunks) {
      while (place < at) offset += hadCounts[place++] ?? 0;
      const [former, start] = [new Map<unknown, readonly Shown[]>(), offset];
      for (; place < at + removed; place++) {
        former.set(keyOf(known[place]), had.slice(offset, offset += hadCounts[place] ?? 0));
      }
      const results = added.map((item) => {
        const made = this.#rule.show(item, context);
        const before = former.size > 0 ? former.get(keyOf(item)) : undefined;
        // The item itself is preferred, so that a view which changes nothing is its source.
        return before && made[0] as unknown !== item && isSameJson(before, made) ? before : made;
      });
      for (const one of hunksBetween(had.slice(start, offset), joinLists([[], ...results]))) {
        changes.push({ ...one, at: start + one.at });
      }
      counted.push({ at, removed, added: results.map(({ length }) => length) });
    }
    const shown = changes.length === 0
      ? last.shown
      : this.#versionOf(withHunks(had, changes), table);
    this.#last = { source, context, shown, counts: withCounts(hadCounts, counted) };
    return shown;
  }

  #first(table: Table<Item>, context: Context): Table<Shown> {
    const source = walk(table);
    const items: Shown[] = [];
    const counts = source.map((item) => {
      const made = this.#rule.show(item, context);
      for (let at = 0; at < made.length; at++) items.push(made[at] as Shown);
      return made.length;
    });
    this.#last = { source, context, shown: this.#versionOf(items, table), counts };
    return this.#last.shown;
  }

  #staleIn(table: Table<Item>, before: Context, now: Context): ReadonlySet<Item> | null {
    if (before === now) return new Set();
    const { staleIn = () => isSameJson(before, now) ? [] : null } = this.#rule;
    const items = staleIn(table, before, now);
    return items && new Set(items);
  }

  #versionOf(items: readonly Shown[], source: Table<Item>): Table<Shown> {
    const all = walk(source);
    const isSource = items.length === all.length &&
      items.every((one, at) => Object.is(one, all[at]));
    if (isSource) return source as Table<unknown> as Table<Shown>;
    const line = lineOf(source);
    if (this.#line?.views !== line.views) this.#line = branchOf(line);
    return joinLine(items, this.#line);
  }
}

/** Declares a view for all tables. Its state goes with the versions of each, so to its callers it is a pure function. */
export function view<Item, Shown, Context = void>(
  rule: ViewRule<Item, Shown, Context>,
): (table: Table<Item>, context: Context) => Table<Shown> {
  return (table, context) => {
    const state = lineOf(table).views.getOrInsertComputed(rule, () => new TableView(rule));
    return (state as TableView<Item, Shown, Context>).of(table, context);
  };
}

/** The keys whose values differ as JSON, or that only one of the maps has. For `staleIn`. */
export function differingKeys<Key>(
  before: ReadonlyMap<Key, unknown>,
  now: ReadonlyMap<Key, unknown>,
): readonly Key[] {
  const keys: Key[] = [];
  if (before === now) return keys;
  for (const [key, value] of now) if (!isSameJson(before.get(key), value)) keys.push(key);
  for (const key of before.keys()) if (!now.has(key)) keys.push(key);
  return keys;
}

/** Tells an item's next version from a different item. */
function keyOf(item: unknown): unknown {
  return (item as { readonly id?: string }).id ?? item;
}

/** A small change is made in place. */
function withCounts(counts: number[], hunks: readonly Hunk<number>[]): number[] {
  const [only] = hunks;
  if (hunks.length !== 1 || only === undefined || only.added.length > MAX_IN_PLACE) {
    return [...withHunks(counts, hunks)];
  }
  counts.splice(only.at, only.removed, ...only.added);
  return counts;
}
