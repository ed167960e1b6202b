/** The difference of two values of JSON. It looks only into the parts that are not the same objects. */
import { isObject } from "./json.ts";
import { joinLists } from "./ordered.ts";
import { hunksBetween } from "./tables/changes.ts";

/** A new value, a member's end, the edits of some members, or those of a list. */
export type JsonEdit =
  | { readonly is: unknown }
  | { readonly isGone: true }
  | { readonly members: Readonly<Record<string, JsonEdit>> }
  | { readonly items: readonly ListEdit[] };

/** Replaces some items of a list, or edits one. The places are those of the earlier list, ascending. */
export type ListEdit =
  | readonly [at: number, removed: number, added: readonly unknown[]]
  | readonly [at: number, edit: JsonEdit];

/** The edit that makes `after` from `before`; null when they are equal. */
export function jsonEditOf(before: unknown, after: unknown): JsonEdit | null {
  if (before === after) return null;
  if (after === undefined) return { isGone: true };
  if (Array.isArray(before) && Array.isArray(after)) {
    const items = hunksBetween(before, after).flatMap(({ at, removed, added }): ListEdit[] =>
      removed !== added.length ? [[at, removed, added]] : added.flatMap((item, offset) => {
        const edit = jsonEditOf(before[at + offset], item);
        return edit === null ? [] : [[at + offset, edit] as const];
      })
    );
    return items.length === 0 ? null : { items };
  }
  if (!isObject(before) || !isObject(after)) return { is: after };
  const members = Object.keys({ ...before, ...after }).flatMap((key) => {
    const edit = jsonEditOf(before[key], after[key]);
    return edit === null ? [] : [[key, edit] as const];
  });
  return members.length === 0 ? null : { members: Object.fromEntries(members) };
}

/** The value that an edit makes. `before` must be the value that it was made for. */
export function applyJsonEdit(before: unknown, edit: JsonEdit): unknown {
  if ("is" in edit) return edit.is;
  if ("isGone" in edit) return undefined;
  if ("members" in edit) {
    const members = new Map(Object.entries(before as object));
    for (const [key, one] of Object.entries(edit.members)) {
      if ("isGone" in one) members.delete(key);
      else members.set(key, applyJsonEdit(members.get(key), one));
    }
    return Object.fromEntries(members);
  }
  const list = before as readonly unknown[];
  const parts: (readonly unknown[])[] = [];
  let next = 0;
  for (const one of edit.items) {
    const [at] = one;
    parts.push(list.slice(next, at), one.length === 3 ? one[2] : [applyJsonEdit(list[at], one[1])]);
    next = at + (one.length === 3 ? one[1] : 1);
  }
  return joinLists([...parts, list.slice(next)]);
}
