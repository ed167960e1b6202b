/** Ties a membership to its state directory. */
import { resolve } from "node:path";
import { messageOf } from "../../base/mod.ts";
import {
  DEFAULT_DIRECTORIES,
  Mounts,
  replaceableThrough,
  replacementWarning,
  StateLocation,
} from "../../lib/layout/mod.ts";
import type { Directories, KnownFault } from "../../model/mod.ts";
import {
  isThere,
  JOINING_FILE,
  pathsOf,
  removeIfEmpty,
  removeUnlessMounted,
} from "../files/mod.ts";
import { InstalledService } from "./installed_service.ts";
import { RunningAgent } from "./running_agent.ts";
import type { ServiceMachine } from "./service.ts";
import { systemd } from "./systemd.ts";

/** Makes later commands find this state directory, and warns if it is volatile or replaceable. The agent works either way. */
export function adoptStateDirectory(directories: Directories, warn: (line: string) => void): void {
  const stateDir = resolve(directories.stateDir);
  const volatility = Mounts.read().volatilityOf(stateDir);
  if (volatility !== null) {
    warn(
      `${stateDir} is ${volatility}. This host would then have to join again. ` +
        "Use --state-dir with a directory on persistent storage",
    );
  }
  for (const [weak, path] of replaceableFiles(directories, systemd)) {
    warn(replacementWarning(path, weak));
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

/**
 * Removes the unpacked program, unless an agent needs it. Any command after `agent leave` unpacks it again. Call this last, because
 * this process may run from there. Symbolic links and their targets stay. Returns the paths that it has removed.
 */
export function removeRuntime(stateDir: string): readonly string[] {
  const directories = { ...DEFAULT_DIRECTORIES, stateDir };
  const isInUse = ["node.json", JOINING_FILE].some((name) => isThere(`${stateDir}/${name}`)) ||
    RunningAgent.find(directories) !== null;
  const { runtime } = pathsOf(directories);
  if (isInUse || !isThere(runtime)) return [];
  removeUnlessMounted(runtime);
  removeIfEmpty(stateDir);
  return isThere(runtime) ? [] : [runtime];
}

/** Reports what is wrong with the places of the agent's files. */
export function fileFaults(
  directories: Directories,
  machine: ServiceMachine = systemd,
): () => readonly KnownFault[] {
  const checks = [volatileStateFaults(directories), replaceableFileFaults(directories, machine)];
  return () => checks.flatMap((check) => check());
}

/** Reports a state directory that a reboot may erase. It reads the mounts once. */
function volatileStateFaults({ stateDir: path }: Directories): () => readonly KnownFault[] {
  const reason = Mounts.read().volatilityOf(path);
  return () =>
    reason === null ? [] : [{ code: "state-volatile", subject: null, arguments: { path, reason } }];
}

/** Reports the agent's files that another user can replace. A host that had none at startup reads nothing more. */
function replaceableFileFaults(
  directories: Directories,
  machine: ServiceMachine,
): () => readonly KnownFault[] {
  let found = replaceableFiles(directories, machine);
  return () => {
    if (found.size > 0) found = replaceableFiles(directories, machine);
    return [...found].map(([weak, path]) => (
      { code: "files-replaceable", subject: weak, arguments: { path } }
    ));
  };
}

/** Maps each entry that another user can change to the first path behind it whose content root runs or trusts. */
function replaceableFiles(
  { stateDir, runDir }: Directories,
  machine: ServiceMachine,
): ReadonlyMap<string, string> {
  const service = InstalledService.find(machine);
  const paths = [stateDir, `${stateDir}/runtime`, runDir, ...service ? [service.program] : []];
  const found = new Map<string, string>();
  for (const path of paths.map((one) => resolve(one))) {
    const weak = replaceableThrough(path);
    if (weak !== null && !found.has(weak)) found.set(weak, path);
  }
  return found;
}
