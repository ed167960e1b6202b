/** What a program does about fallbacks before it becomes the agent. */
import { messageOf, present } from "../../../base/mod.ts";
import type { Directories } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { StateFiles } from "../../files/mod.ts";
import { InstalledService, type StartPace } from "../../service/mod.ts";
import { TrialLog } from "../trial.ts";
import { recordNotKept } from "./gaps.ts";
import { type FallbackHost, hasStore, keepPrevious } from "./keep.ts";
import { isOnProbation, Probation, type ProbationOptions } from "./probation.ts";
import { RestorePoint } from "./restore_point.ts";

/** The only release that runs trials, but keeps no program. */
const OLD_JUDGE = { version: "0.6.0", level: Level.fleets } as const;

/** On trial under 0.6.0, the candidate makes its own restore point while the old file is still installed. Never rejects. */
export async function startOnTrial(host: FallbackHost, judgeLevel: number): Promise<void> {
  const { open } = new TrialLog(new StateFiles(host.stateDir));
  if (judgeLevel > OLD_JUDGE.level || open === null) return;
  try {
    await keepPrevious(host, { ...OLD_JUDGE, path: programOfProcess(open.judge.pid) }, open);
  } catch (error) {
    const reason = messageOf(error);
    host.logger.warn("Cannot keep the previous program", { reason });
    recordNotKept(host.stateDir, { version: open.version, reason });
  }
}

/** A program on probation must start promptly, so that a start that never ends causes a fallback. */
export function startPaceOf(host: Directories, version: string): StartPace {
  try {
    return restorePointsOf(host, version).some(isOnProbation) ? "prompt" : "slow";
  } catch {
    // A restore point that cannot be read causes no fallback either.
    return "slow";
  }
}

/** The installed program drops the programs that it no longer needs, and writes its unit after a rollout. Never rejects. */
export async function startInstalled(
  host: FallbackHost & ProbationOptions,
  { path, version }: { readonly path: () => string; readonly version: string },
): Promise<Probation | null> {
  const { stateDir, systemd, logger } = host;
  let probation: Probation | null = null;
  try {
    const points = restorePointsOf(host, version);
    if (points.some(isOnProbation)) probation = new Probation(points, host);
    if (hasStore(host)) RestorePoint.removeAll(stateDir);
    else RestorePoint.prune(stateDir, version);
    const log = new TrialLog(new StateFiles(stateDir));
    const service = InstalledService.find(systemd) && InstalledService.running(systemd, path());
    // A passed trial stays open until the new agent has heard from the leader.
    if (log.open?.version === version) await service?.update();
    else if (!systemd.isReadOnly()) await service?.secureGuard();
    for (const left of RestorePoint.allOf(stateDir, log.lastFallback?.version ?? "")) {
      await left.detachFrom(path());
    }
  } catch (error) {
    logger.warn("Cannot complete the last upgrade", { reason: messageOf(error) });
  }
  return probation;
}

function restorePointsOf(host: Directories, version: string): readonly RestorePoint[] {
  return hasStore(host) ? [] : RestorePoint.allOf(host.stateDir, version);
}

/** A judge has inherited this variable from the agent that it replaced. */
function programOfProcess(pid: number): string {
  const environment = Deno.readTextFileSync(`/proc/${pid}/environ`);
  const [, path] = /(?:^|\0)AGENT_EXECUTABLE=([^\0]+)/.exec(environment) ?? [];
  return Deno.realPathSync(present(path, "The path of the judge's program"));
}
