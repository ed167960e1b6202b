/** Ties a membership to its state directory. */
import { resolve } from "node:path";
import { messageOf } from "../../base/mod.ts";
import { DEFAULT_DIRECTORIES, Mounts, StateLocation } from "../../lib/layout/mod.ts";
import type { Directories, KnownFault } from "../../model/mod.ts";

/** Makes later commands find this state directory, and warns if a reboot may erase it. The agent works either way. */
export function adoptStateDirectory(directories: Directories, warn: (line: string) => void): void {
  const stateDir = resolve(directories.stateDir);
  const volatility = Mounts.read().volatilityOf(stateDir);
  if (volatility !== null) {
    warn(
      `${stateDir} is ${volatility}. This host would then have to join again. ` +
        "Use --state-dir with a directory on persistent storage",
    );
  }
  // Commands without options talk to the agent of the default run directory.
  if (resolve(directories.runDir) !== DEFAULT_DIRECTORIES.runDir) return;
  try {
    new StateLocation().select(stateDir, "membership");
  } catch (error) {
    warn(`Other commands will not find ${stateDir} by default. ${messageOf(error)}`);
  }
}

/** Undoes {@linkcode adoptStateDirectory}, while the directory still exists. */
export function releaseStateDirectory({ stateDir }: Directories): void {
  new StateLocation().release(resolve(stateDir));
}

/** Reports a state directory that a reboot may erase. It reads the mounts once. */
export function volatileStateFaults({ stateDir: path }: Directories): () => readonly KnownFault[] {
  const reason = Mounts.read().volatilityOf(path);
  return () =>
    reason === null ? [] : [{ code: "state-volatile", subject: null, arguments: { path, reason } }];
}
