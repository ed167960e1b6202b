import { isObject } from "../base/mod.ts";
import type { ManagerRecord } from "../model/mod.ts";

/** Whether a value from the wire or the disk is a list of managers. */
export function isManagerList(value: unknown): value is readonly ManagerRecord[] {
  return Array.isArray(value) &&
    value.every((item: unknown) =>
      isObject(item) && typeof item.id === "string" && typeof item.address === "string" &&
      Array.isArray(item.keys)
    );
}
