/**
 * Opens what a manager of the release c7976cd has stored: its log, its snapshots and its backups. The result has the formats
 * of level 2. This folder is loaded only when such data is found, and its rules never change.
 *
 * That release gave some commands a different result than today's `apply` does. So its log is replayed by its own rules
 * (`replay.ts`), and only states are converted (`convert.ts`).
 *
 * Each manager converts its own disk, without the others. It cannot know which of its last entries are committed. So Raft
 * has to decide that as after any restart, and every entry keeps its index and its term:
 *
 * ```
 * before   snapshot ─ 11 ─ 12 ─ 13 ─ 14 ─ 15      known to be committed: up to 13
 * after                   snapshot ─ 14 ─ 15      14 and 15 are patches: what the command has changed
 * ```
 *
 * Two logs with the same entry have the same entries before it (Raft paper, section 5.3). So all managers make the same
 * patch of an entry, and a patch leads to the state that a different manager has in its snapshot.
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
