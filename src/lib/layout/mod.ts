/**
 * Inspects a host's file systems: where the state directory is, who can change it, what is read-only, and what a reboot
 * erases. Short-lived commands load this folder, so it imports no Node.js module. Start with `state_location.ts`.
 *
 * ```ts
 * import { Mounts, StateLocation } from "./mod.ts";
 *
 * Mounts.read().storageOf(new StateLocation().find()); // "disk"
 * ```
 *
 * @module
 */
export { type Backing, isReadOnly, Mounts, type Propagation } from "./mounts.ts";
export { replaceableThrough, replacementWarning } from "./ownership.ts";
export { DEFAULT_DIRECTORIES, StateLocation } from "./state_location.ts";
