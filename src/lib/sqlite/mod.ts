/**
 * Opens SQLite databases. Deno refuses a path that contains a symbolic link, and state directories are often linked to a
 * data partition, so the links are resolved first.
 *
 * ```ts
 * import { openDatabase } from "./mod.ts";
 *
 * openDatabase("/var/lib/agent/attachments.db").close();
 * ```
 *
 * @module
 */
export { openDatabase } from "./database.ts";
