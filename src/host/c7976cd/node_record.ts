/**
 * What a host of the release c7976cd has stored differs in two ways from today's files:
 *
 * - `node.json` names the managers without their keys. That is mended here, whenever the file is read.
 * - `boot.key` has the kernel's boot id alone, and `journal` has no destinations. Neither is converted: the host makes a
 *   new boot key, so no IPsec key of that release is ever derived again.
 *
 * @module
 */
import { isObject } from "../../base/mod.ts";

/**
 * Gives the managers of such a record no keys; any other value is returned as it is. The host then knows managers by their
 * certificates, as c7976cd did, until the first leader has named their keys.
 */
export function migrateRecord(record: unknown): unknown {
  if (!isObject(record) || !Array.isArray(record.managers) || "managersAt" in record) return record;
  const { managers } = record;
  if (!managers.every((manager) => isObject(manager) && !("keys" in manager))) return record;
  return { ...record, managers: managers.map((manager) => ({ ...manager, keys: [] })) };
}
