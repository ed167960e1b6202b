import type { Id } from "../../base/mod.ts";
import type { Page } from "../../protocol/schema/mod.ts";

/** The requested part of a list. */
export interface PageQuery {
  readonly limit: number;
  readonly after?: Id | undefined;
}

/** One page of `objects`, ordered by id; `objects` can have any order. */
export function pageOf<Item extends { readonly id: Id }, View>(
  objects: Iterable<Item>,
  query: PageQuery,
  viewOf: (object: Item) => View,
): Page<View> {
  const { limit, after } = query;
  const rest: Item[] = [];
  const byId = (left: Item, right: Item) => left.id < right.id ? -1 : 1;
  // Only the lowest ids are kept: to sort 100,000 objects would delay the leader's heartbeats.
  let beyond: Id | undefined;
  for (const object of objects) {
    if (after !== undefined && object.id <= after) continue;
    if (beyond !== undefined && object.id > beyond) continue;
    if (rest.push(object) > 2 * limit) beyond = rest.sort(byId).splice(limit + 1)[0]?.id;
  }
  rest.sort(byId);
  const items = rest.slice(0, limit);
  const last = items.at(-1);
  return {
    items: items.map(viewOf),
    next: rest.length > limit && last !== undefined ? last.id : null,
  };
}
