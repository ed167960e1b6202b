import { isObject } from "../../base/mod.ts";
import type { ClosingPrefix } from "../../model/mod.ts";

const ROLES: readonly ClosingPrefix["role"][] = [
  "subnet",
  "route",
  "own-lan",
  "pod-range",
  "service-range",
];

/** The prefixes in a message of the leader; null: it has something else. */
export function readClosing(items: unknown): readonly ClosingPrefix[] | null {
  if (!Array.isArray(items)) return null;
  const closing = items.filter(isObject).flatMap(({ prefix, role: given }): ClosingPrefix[] => {
    const role = ROLES.find((one) => one === given);
    return typeof prefix === "string" && role !== undefined ? [{ prefix, role }] : [];
  });
  return closing.length === items.length ? closing : null;
}
