import { isObject } from "../../base/mod.ts";
import type { ClosingPrefix } from "../../model/mod.ts";
import { CLOSING_ROLES } from "../../protocol/mod.ts";

/** The prefixes in a message of the leader; null: it has something else. */
export function readClosing(items: unknown): readonly ClosingPrefix[] | null {
  if (!Array.isArray(items)) return null;
  const closing = items.filter(isObject).flatMap(({ prefix, role: given }): ClosingPrefix[] => {
    const role = CLOSING_ROLES.find((one) => one === given);
    return typeof prefix === "string" && role !== undefined ? [{ prefix, role }] : [];
  });
  return closing.length === items.length ? closing : null;
}
