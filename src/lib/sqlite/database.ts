import { existsSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";

/** Opens the database at `path`, or creates it. Any component of the path may be a symbolic link. */
export function openDatabase(path: string): DatabaseSync {
  if (path === ":memory:") return new DatabaseSync(path);
  // Only an existing file has a real path. Never open an existing one here: closing it would drop SQLite's POSIX locks.
  if (!existsSync(path)) Deno.openSync(path, { create: true, write: true, mode: 0o600 }).close();
  return new DatabaseSync(Deno.realPathSync(path));
}
