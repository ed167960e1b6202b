import { ProgramStore, ReleaseKeys, touchOwnRuntime } from "../../lib/releases/mod.ts";
import { bootId, systemClock } from "../../lib/sys/mod.ts";
import type { Directories } from "../../model/mod.ts";
import { StateFiles } from "../files/mod.ts";
import { systemd, UNIT_PATH } from "../service/mod.ts";
import { installedVersion } from "./downgrade.ts";
import { Fallback, type FallbackOptions } from "./fallback/fallback.ts";
import { startInstalled, startOnTrial } from "./fallback/startup.ts";
import {
  becomeInstalled,
  installedProgram,
  ThisMachine,
  type ThisMachineOptions,
} from "./machine.ts";
import { type BaselineOptions, findProbes } from "./probes/baseline.ts";
import { prepareReplacement, type Replacement } from "./rejected.ts";
import { RESTART_CODE, trialOfProcess } from "./trial.ts";
import { Upgrades, type UpgradesOptions } from "./upgrades.ts";

/** The upgrades of the real machine that has this state directory. */
export function upgradesIn(
  stateDir: string,
  options: Omit<
    UpgradesOptions & ThisMachineOptions & BaselineOptions,
    "stateDir" | "files" | "keys" | "store" | "machine" | "installedVersion"
  >,
): Upgrades {
  const store = new ProgramStore(stateDir);
  return new Upgrades({
    ...options,
    store,
    files: new StateFiles(stateDir),
    keys: new ReleaseKeys(stateDir),
    findProbes: (terms, log) => findProbes(options, terms, log),
    machine: new ThisMachine({ ...options, stateDir, store }),
    installedVersion,
  });
}

/** The options of a {@linkcode Fallback} that the real machine does not supply. */
export type FallbackSetup = Omit<FallbackOptions, "bootId" | "systemd" | "unitPath">;

/** The fallback of the real machine. */
export function fallbackOf(options: FallbackSetup): Fallback {
  return new Fallback({ ...options, bootId: bootId(), systemd, unitPath: UNIT_PATH });
}

/** As {@linkcode prepareReplacement}, on the real machine. */
export function prepareInstall(
  directories: Directories,
  replacement: Replacement,
  say: (line: string) => void,
): Promise<string | null> {
  const warn = (message: string): void => say(`Warning: ${message}`);
  const logger = { warn, error: warn };
  const host = { ...directories, bootId: bootId(), systemd, unitPath: UNIT_PATH, logger };
  return prepareReplacement(host, replacement);
}

/**
 * Runs the agent, with a way back to the previous program. Resolves with its exit code.
 *
 * @param notify sd_notify(3); null: this process is not a service
 */
export async function guarded(
  options: Omit<FallbackSetup, "stop">,
  notify: ((state: string) => void) | null,
  run: (onStarted: () => void) => Promise<number>,
): Promise<number> {
  const host = { ...options, bootId: bootId(), systemd, unitPath: UNIT_PATH, clock: systemClock };
  const trial = trialOfProcess();
  touchOwnRuntime();
  if (trial !== null) await startOnTrial(host, trial.level);
  const probation = trial === null && notify !== null
    ? await startInstalled({ ...host, notify }, { path: installedProgram, version: host.version })
    : null;
  return run(() => probation?.started()).finally(() => probation?.close());
}

/** Returns an exit code, unless it asks for a restart. A program on trial leaves that to its judge. */
export function restartIfAsked(code: number, notifySocket: string | undefined): number {
  return code === RESTART_CODE && trialOfProcess() === null ? becomeInstalled(notifySocket) : code;
}
