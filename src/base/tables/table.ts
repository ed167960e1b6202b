/**
 * A table is a long list of which few items change at a time, such as the endpoints of a network. It never changes: a change makes
 * a new version, which shares all other items with the one before.
 *
 * Its type hides the items, so that no feature passes over them by accident. A feature has these ways to them:
 *
 * | it needs                         | it uses          | one change visits          |
 * |----------------------------------|------------------|----------------------------|
 * | one item                         | `itemOf`         | a binary search            |
 * | the items with some key          | `grouping`       | the items that have changed|
 * | something for each item          | `view`           | the same                   |
 * | what has come and gone           | `changesBetween` | the same                   |
 * | all of them                      | `walk`           | all                        |
 *
 * `scripts/checks/table_walkers.ts` lists who may walk. What remains of the length is to copy and compare references.
 *
 * At run time a table is an array, so it is JSON.
 *
 * @module
 */
import { findOrdered } from "../ordered.ts";

/** Only for the compiler: it keeps a table from passing for a list. */
export declare const ITEM: unique symbol;

/** A list that is ordered by id, or that follows from one. */
export interface Table<Item> {
  /** The number of items. */
  readonly length: number;
  /** Only for the compiler. */
  readonly [ITEM]: Item;
}

/** What the versions of one table have in common. It only saves work: no result depends on it. */
export interface TableLine {
  /** The state of each view. All tables that follow from one source share it, so a step may be left out without a loss. */
  readonly views: WeakMap<object, unknown>;
  /** The state of each grouping. */
  readonly groupings: WeakMap<object, unknown>;
  /** The line of that source. Absent: this is it. */
  readonly root?: TableLine;
}

const lines = new WeakMap<object, TableLine>();

/** These items as a table. The list must not change afterwards. */
export function tableOf<Item>(items: readonly Item[]): Table<Item> {
  return items as unknown as Table<Item>;
}

/** All items of a table. */
export function walk<Item>(table: Table<Item>): readonly Item[] {
  return table as unknown as readonly Item[];
}

/** The item with this id; null when there is none. */
export function itemOf<Item extends { readonly id: string }>(
  table: Table<Item>,
  id: string,
): Item | null {
  return findOrdered(walk(table), (one) => one.id, id);
}

/** Declares a table to be the next version of an earlier one, or of its source. Its views and groupings then go on from there. */
export function continueTable<Item>(table: Table<Item>, earlier: Table<unknown>): Table<Item> {
  const line = lineOf(earlier);
  return joinLine(walk(table), line.root ?? line);
}

/** The line of a table. One that continues no other begins its own. */
export function lineOf(table: Table<unknown>): TableLine {
  return lines.getOrInsertComputed(table, newLine);
}

/** A line without a past. */
export function newLine(): TableLine {
  return { views: new WeakMap(), groupings: new WeakMap() };
}

/** The line of a table that follows from those of this line. */
export function branchOf(line: TableLine): TableLine {
  return { views: line.views, groupings: new WeakMap(), root: line.root ?? line };
}

/** These items as a version of a line. */
export function joinLine<Item>(items: readonly Item[], line: TableLine): Table<Item> {
  lines.set(items, line);
  return tableOf(items);
}
