/** Chooses and stores the program to which a worker falls back. */
import { type Logger, messageOf } from "../../../base/mod.ts";
import { hashOfFile } from "../../../lib/releases/mod.ts";
import type { Directories } from "../../../model/mod.ts";
import { isThere, pathsOf, StateFiles } from "../../files/mod.ts";
import { InstalledService, type ServiceMachine } from "../../service/mod.ts";
import { TrialLog, type TrialTarget } from "../trial.ts";
import { writeGuard } from "./guard.ts";
import { RestorePoint, UNDO_SUFFIX } from "./restore_point.ts";

/** The host on which a program is kept. */
export interface FallbackHost extends Directories {
  readonly bootId: string;
  readonly systemd: ServiceMachine;
  readonly unitPath: string;
  readonly logger: Pick<Logger, "warn" | "error">;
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

/** Prepares the way back from a candidate, to the outgoing program and to the last one that survived a boot. @throws if the disk refuses */
export async function keepPrevious(
  host: FallbackHost,
  { path, version, level }: OutgoingProgram,
  candidate: TrialTarget,
): Promise<void> {
  const { stateDir, bootId, systemd } = host;
  if (hasStore(host)) return;
  const service = InstalledService.running(systemd, path);
  const current = RestorePoint.find(stateDir, version);
  const outgoing = {
    previous: { version, level, sha256: await hashOfFile(path) },
    program: path,
    unit: service && systemd.readUnit(),
  };
  const log = new TrialLog(new StateFiles(stateDir));
  const keep = (name: string, kept: typeof outgoing): Promise<void> =>
    RestorePoint.create(stateDir, name, {
      ...kept,
      version: candidate.version,
      bootId,
      trials: log.textAfterFallback(candidate, `Fell back to ${kept.previous.version}. {reason}`),
    });
  RestorePoint.prune(stateDir, version, candidate.version);
  writeGuard(host, path, host.unitPath);
  if (current?.record.bootId === bootId && current.obstacle === null) {
    const { record: { previous }, program, unit } = current;
    await keep(candidate.sha256, { previous, program, unit });
    await keep(candidate.sha256 + UNDO_SUFFIX, outgoing);
  } else await keep(candidate.sha256, outgoing);
  // A host with a read-only unit can still be upgraded, and can still return from a withdrawn release.
  await service?.addGuard().catch((error) =>
    host.logger.warn("Cannot update agent.service, so crashes will not cause a fallback", {
      reason: messageOf(error),
    })
  );
}
