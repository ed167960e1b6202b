import type { Mounts } from "../../lib/layout/mod.ts";

/** Where package managers keep their files. */
const PACKAGED = /^\/(usr\/(?!local\/)|s?bin\/|nix\/|snap\/)|\/node_modules\//;

/** Why a rollout must not replace the program at this real path, or null. */
export function obstacleAt(program: string, stateDir: string, mounts: Mounts): string | null {
  const fix = "Upgrade the system's image instead";
  if (mounts.isReadOnly(program)) return `${program} is read-only. ${fix}`;
  if (PACKAGED.test(program)) {
    return `A package manager owns ${program}. Upgrade the package instead`;
  }
  // The old program would come back to a state that the new one has written.
  const isUndone = mounts.storageOf(program) === "memory" && mounts.storageOf(stateDir) === "disk";
  return isUndone ? `A reboot would undo any change to ${program}. ${fix}` : null;
}
