import { ProgramStore, ReleaseKeys, touchOwnRuntime } from "../../lib/releases/mod.ts";
import { bootId, systemClock } from "../../lib/sys/mod.ts";
import type { Directories } from "../../model/mod.ts";
import { StateFiles } from "../files/mod.ts";
import { type Notify, type Replacement, systemd, UNIT_PATH, Watchdog } from "../service/mod.ts";
import { installedVersion } from "./downgrade.ts";
import { Fallback, type FallbackOptions } from "./fallback/fallback.ts";
import { startInstalled, startOnTrial, startPaceOf } from "./fallback/startup.ts";
import {
  becomeInstalled,
  installedProgram,
  ThisMachine,
  type ThisMachineOptions,
} from "./machine.ts";
import { type BaselineOptions, findProbes } from "./probes/baseline.ts";
import { prepareReplacement } from "./rejected.ts";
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

/** How a service manager supervises this process. */
export interface Supervision {
  /** The value of `NOTIFY_SOCKET`. */
  readonly socket: string | undefined;
  /** Whether the service manager could start a different program with the same arguments. */
  readonly isService: boolean;
}

/** Runs the agent, with a watchdog and a way back to the previous program. Resolves with its exit code. */
export async function guarded(
  options: Omit<FallbackSetup, "stop"> & { readonly notify: Notify },
  { socket, isService }: Supervision,
  run: (onStarted: () => void) => Promise<number>,
): Promise<number> {
  const host = { ...options, bootId: bootId(), systemd, unitPath: UNIT_PATH, clock: systemClock };
  const { version } = options;
  const trial = trialOfProcess();
  touchOwnRuntime();
  if (trial !== null) await startOnTrial(host, trial.level);
  // A background agent may have inherited the socket of an unrelated service, which its watchdog would kill.
  const watchdog = trial === null && socket !== undefined && !Deno.args.includes("--ready-fd")
    ? new Watchdog(host, isService ? startPaceOf(host, version) : "slow")
    : null;
  const probation = trial === null && isService
    ? await startInstalled(host, { path: installedProgram, version })
    : null;
  try {
    return await run(() => {
      watchdog?.started();
      probation?.started();
    });
  } finally {
    probation?.close();
    watchdog?.close();
  }
}

/** Returns an exit code, unless it asks for a restart. A program on trial leaves that to its judge. */
export function restartIfAsked(code: number, notifySocket: string | undefined): number {
  return code === RESTART_CODE && trialOfProcess() === null ? becomeInstalled(notifySocket) : code;
}
