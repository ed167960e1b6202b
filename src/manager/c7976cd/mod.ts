/**
 * Reads the log, snapshots and backups of a manager that ran release c7976cd, and converts them to format level 2. This
 * folder is loaded only when such data is found, and its rules must never change. Start with `migrate.ts`.
 *
 * In that release, some commands had a different result than they have today. Its log is therefore replayed under its
 * own rules (`replay.ts`), and only the resulting states are converted (`convert.ts`).
 *
 * Each manager converts its own disk independently, and cannot know which of its last entries are committed. Raft must
 * decide that, as after any restart, so every entry keeps its index and term:
 *
 * ```
 * before   snapshot ─ 11 ─ 12 ─ 13 ─ 14 ─ 15      known to be committed: up to 13
 * after                   snapshot ─ 14 ─ 15      14 and 15 are patches: what the command changed
 * ```
 *
 * If two logs contain the same entry, all their earlier entries match (Raft paper, section 5.3). All managers therefore
 * derive the same patch from an entry, and applying it gives the state that another manager may have in its snapshot.
 *
 * ```ts
 * import type { Random } from "../../base/mod.ts";
 * import { migrateStore } from "./mod.ts";
 *
 * declare const random: Random;
 * migrateStore("/var/lib/agent/store", random);
 * ```
 *
 * @module
 */
export { migrateSnapshot, migrateStore } from "./migrate.ts";
