import { dirname } from "node:path";
import { messageOf, pause } from "../../base/mod.ts";
import { ProgramStore, ReleaseKeys } from "../../lib/releases/mod.ts";
import {
  bootId,
  fsyncDirectory,
  identifyProcess,
  isRunning,
  onStopSignal,
  systemClock,
} from "../../lib/sys/mod.ts";
import type { Directories } from "../../model/mod.ts";
import { StateFiles } from "../files/mod.ts";
import { armForStart, type Notify, Watchdog } from "../service/mod.ts";
import { CandidateProcess, signalGroup } from "./candidate_process.ts";
import { startPaceOf } from "./fallback/startup.ts";
import { installedProgram, stagedProgram } from "./machine.ts";
import { probeName } from "./probes/probe_watch.ts";
import { candidateIn, type OpenTrial, RESTART_CODE, TrialLog, trialOfProcess } from "./trial.ts";
import { TrialClock, type TrialOutcome } from "./verdict.ts";
import { watchCandidate, type WatchOptions } from "./watch.ts";

/** The start of an agent takes up to this many times as long as that of the judge. */
const START_FACTOR = 10;

/** What {@linkcode judge} needs. */
export interface JudgeOptions extends WatchOptions, Directories {
  readonly notify: Notify;
  /** This program's version. */
  readonly version: string;
  readonly onBegin: (version: string) => void;
}

/**
 * Runs the trial that this process has noted before it started its program again.
 *
 * @param run runs the candidate, and installs it if it passes
 * @returns the exit code; null: there is no trial, and the caller runs the agent
 */
export async function judge(
  options: JudgeOptions,
  run: typeof conduct = conduct,
): Promise<number | null> {
  const { stateDir, logger } = options;
  const log = new TrialLog(new StateFiles(stateDir));
  const trial = log.open;
  if (trialOfProcess() !== null || trial === null || trial.bootId !== bootId()) return null;
  if (!isRunning(trial.judge)) await endOrphan(trial);
  const isDue = trial.judge.pid === Deno.pid && isRunning(trial.judge) && !trial.child &&
    !trial.end;
  if (!isDue) return null;
  logger.info("The trial of a new program begins", {
    version: trial.version,
    probes: trial.probes?.map(probeName).join(", "),
  });
  options.onBegin(trial.version);
  let isStopped = false;
  onStopSignal(() => isStopped = true);
  const watchdog = new Watchdog({ ...options, clock: systemClock }, "slow");
  watchdog.started();
  const end = await run(options, trial, log, () => isStopped).catch((error): TrialOutcome => (
    { kind: "interrupted", reason: `The trial broke off: ${messageOf(error)}` }
  ));
  watchdog.close();
  if (end === "passed") {
    logger.info("The new program passed its trial and was installed", { version: trial.version });
    // The service is already active, so no start timeout would end an early hang.
    armForStart(options.notify, startPaceOf(options, trial.version));
  } else {
    logger.warn("This host goes back to its program", {
      version: trial.version,
      reason: end.reason,
    });
    // On a full disk this throws, and systemd starts the agent.
    log.setOpen({ ...trial, end });
  }
  return isStopped ? 0 : RESTART_CODE;
}

/** systemd ends only the main process, so the child of a killed judge still has the lock. */
async function endOrphan({ child }: OpenTrial): Promise<void> {
  while (child !== undefined && isRunning(child)) {
    signalGroup(child.pid, "SIGKILL");
    await pause(systemClock, 50);
  }
}

async function conduct(
  options: JudgeOptions,
  trial: OpenTrial,
  log: TrialLog,
  isStopped: () => boolean,
): Promise<TrialOutcome | "passed"> {
  const { stateDir, version } = options;
  const clock = new TrialClock(trial.trialMs, START_FACTOR * performance.now());
  const [store, keys] = [new ProgramStore(stateDir), new ReleaseKeys(stateDir)];
  const verified = async (): Promise<string> => {
    const { sha256 } = candidateIn(trial.release, keys, version);
    await store.verify(sha256);
    return store.pathOf(sha256);
  };
  const installed = stampOfProgram();
  const child = new CandidateProcess(await verified(), trial.rolloutId);
  try {
    log.setOpen({
      ...trial,
      child: identifyProcess(child.pid) ?? { pid: child.pid, startTicks: 0 },
    });
    child.begin("now");
    const end = await watchCandidate(options, { trial, child, clock, isStopped });
    if (end !== "passed") return end;
    if (stampOfProgram() !== installed) {
      return { kind: "withdrawn", reason: "A person has replaced the program" };
    }
    await install(await verified());
    return end;
  } finally {
    await child.stop();
  }
}

function stampOfProgram(): string {
  const { ino, mtime } = Deno.statSync(installedProgram());
  return `${ino} ${mtime?.getTime()}`;
}

/** After a power cut at any moment, the path has the whole old program or the whole new one. */
async function install(source: string): Promise<void> {
  const [path, staged] = [installedProgram(), stagedProgram()];
  await Deno.copyFile(source, staged);
  await Deno.chmod(staged, 0o755);
  const file = await Deno.open(staged);
  await file.sync().finally(() => file.close());
  await Deno.rename(staged, path);
  fsyncDirectory(dirname(path));
}
