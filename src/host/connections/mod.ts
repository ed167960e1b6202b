/**
 * Writes this host's connection logs, and searches them for the leader. Only a host that has logged connections loads this folder.
 * Start with `connection_logs.ts`.
 *
 * 1. The kernel's part hands over named sums whenever a period ends. They go to a spool in the run directory, together with how far
 *    the kernel has been read, so a killed agent neither loses nor repeats a count.
 * 2. Once a minute, each spool becomes at most 1,000 JSON lines in the state directory. A file is never renamed while it is
 *    uncompressed, so a log shipper has nothing to get wrong.
 * 3. Older files are compressed and get a summary, which makes long searches quick. The oldest are deleted when a quota is full.
 *    No file is deleted for its age, because a wrong clock would then erase the log.
 *
 * ```ts
 * import { ConnectionLogs, type ConnectionLogsOptions } from "./mod.ts";
 *
 * async function lastNight(options: ConnectionLogsOptions, networkId: string) {
 *   const query = { since: "2026-01-03T22:00:00.000Z", to: "db" };
 *   return await new ConnectionLogs(options).search({ networkId, networkName: "shop", query });
 * }
 * ```
 *
 * @module
 */
export { ConnectionLogs, type ConnectionLogsOptions } from "./connection_logs.ts";
