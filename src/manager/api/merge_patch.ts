import { isObject, type Json } from "../../base/mod.ts";

/** JSON Merge Patch, the function of RFC 7396 section 2. */
export function mergePatch(target: Json | undefined, patch: Json): Json {
  if (!isObject(patch)) return patch;
  const merged = new Map(isObject(target) ? Object.entries(target) : []);
  for (const [key, value] of Object.entries(patch)) {
    if (value === undefined) continue;
    if (value === null) merged.delete(key);
    else merged.set(key, mergePatch(merged.get(key), value));
  }
  // Not by assignment, which would treat a member called `__proto__` differently.
  return Object.fromEntries(merged);
}
