/** Chooses and stores the program to which a worker falls back. */
import { type Logger, messageOf } from "../../../base/mod.ts";
import { hashOfFile } from "../../../lib/releases/mod.ts";
import type { Directories } from "../../../model/mod.ts";
import { isThere, pathsOf, StateFiles } from "../../files/mod.ts";
import { InstalledService, type ServiceMachine } from "../../service/mod.ts";
import { TrialLog, type TrialTerms } from "../trial.ts";
import { writeGuard } from "./guard.ts";
import { RestorePoint } from "./restore_point.ts";

/** The host on which a program is kept. */
export interface FallbackHost extends Directories {
  readonly bootId: string;
  readonly systemd: ServiceMachine;
  readonly unitPath: string;
  readonly logger: Logger;
}

/** The program that a trial may replace. */
export interface OutgoingProgram {
  readonly path: string;
  readonly version: string;
  readonly level: number;
}

/** Whether this host has a manager's store, whose format level may rise at any time. */
export function hasStore(directories: Directories): boolean {
  return isThere(pathsOf(directories).store);
}

/** Prepares the way back from a candidate, to the last program that survived a boot. @throws if the disk refuses */
export async function keepPrevious(
  host: FallbackHost,
  { path, version, level }: OutgoingProgram,
  candidate: TrialTerms,
): Promise<void> {
  const { stateDir, bootId, systemd } = host;
  if (hasStore(host)) return;
  const service = InstalledService.running(systemd, path);
  const current = RestorePoint.find(stateDir, version);
  const kept = current?.record.bootId === bootId && current.obstacle === null
    ? { previous: current.record.previous, program: current.program, unit: current.unit }
    : {
      previous: { version, level, sha256: await hashOfFile(path) },
      program: path,
      unit: service && systemd.readUnit(),
    };
  const trials = new TrialLog(new StateFiles(stateDir))
    .textAfterFallback(candidate, `Fell back to ${kept.previous.version}. {reason}`);
  RestorePoint.prune(stateDir, current);
  writeGuard(host, path, host.unitPath);
  const content = { ...kept, version: candidate.version, bootId, trials };
  await RestorePoint.create(stateDir, candidate.sha256, content);
  // A host with a read-only unit can still be upgraded, and can still return from a withdrawn release.
  await service?.addGuard().catch((error) =>
    host.logger.warn("Cannot update agent.service, so crashes will not cause a fallback", {
      reason: messageOf(error),
    })
  );
}
