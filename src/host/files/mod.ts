/**
 * Names the files in the state and run directories, and writes them. Short-lived commands load this folder, so it
 * imports only `base` and `sys`. Start with `paths.ts`.
 *
 * ```ts
 * import { pathsOf } from "./mod.ts";
 *
 * pathsOf({ stateDir: "/var/lib/agent", runDir: "/run/agent" }).socket; // "/run/agent/agent.sock"
 * ```
 *
 * @module
 */
export { DamagedFileError, EditedFile } from "./edited_file.ts";
export { StateFiles } from "./files.ts";
export { JsonFile, jsonLine } from "./json_file.ts";
export { forgetJoin, forgetMembership, forgetNode } from "./membership.ts";
export {
  BORDER_FILE,
  DEVICES_FILE,
  DISCOVERY_FILE,
  FAILURES_FILE,
  FALLBACK_DIRECTORY,
  FALLBACK_VETO_FILE,
  GUARD_FILE,
  isThere,
  JOINING_FILE,
  LAST_ADDRESSES_FILE,
  LIVENESS_FILE,
  logsTo,
  NAMES_FILE,
  NO_FALLBACK_FILE,
  PAIRINGS_FILE,
  PATHS_FILE,
  pathsOf,
  PEER_PLACES_FILE,
  PINS_FILES,
  PROJECTION_FILE,
  PROXY_FILE,
  readIfThere,
  READINESS_FILE,
  removeIfEmpty,
  removeIfThere,
  removeStore,
  removeUnlessMounted,
  SPARE_NAMES_FILE,
  STATEMENTS_FILE,
  SUBNETS_FILE,
  TRACE_TABLES_FILE,
  TRIALS_FILE,
  UNSAVED_ATTACHMENTS_FILE,
  WAITING_FILE,
  WITHDRAWALS_FILE,
} from "./paths.ts";
export { RunDirectory } from "./run_files.ts";
export { serveOnSocket } from "./socket.ts";
export { StoreLevel } from "./store_level.ts";
