/** Reports a worker that a rollout has left without a crash fallback. */
import type { KnownFault } from "../../../model/mod.ts";
import { isThere, JsonFile, NO_FALLBACK_FILE, StateFiles } from "../../files/mod.ts";
import { hasGuard } from "../../service/mod.ts";
import { TrialLog } from "../trial.ts";
import { type FallbackHost, hasStore } from "./keep.ts";
import { isOnProbation } from "./probation.ts";
import type { RestorePoint } from "./restore_point.ts";

/** Why a version has no restore point. */
interface NotKept {
  readonly version: string;
  readonly reason: string;
}

/** Returns the fault for as long as it lasts. */
export type FallbackGap = () => readonly KnownFault[];

/** Records the failure for later starts of that version. Returns whether the disk took it. */
export function recordNotKept(stateDir: string, record: NotKept): boolean {
  return recordFile(stateDir).tryWrite(record);
}

/** Finds the gap once at startup, so that a healthy host reads no files for its reports. */
export function findGap(
  host: FallbackHost,
  version: string,
  point: RestorePoint | undefined,
): FallbackGap | null {
  if (hasStore(host)) return null;
  return point === undefined ? missingProgram(host, version) : missingGuard(host, point);
}

function missingProgram({ stateDir }: FallbackHost, version: string): FallbackGap | null {
  const stored = recordFile(stateDir).tryRead((one) => one.version === version ? one.reason : null);
  // A disk that refused the program may have refused the record, too.
  const followsTrial = new TrialLog(new StateFiles(stateDir)).open?.version === version;
  if (stored === null && !followsTrial) return null;
  const reason = stored ?? "see the agent's log";
  const isRecorded = stored !== null || recordNotKept(stateDir, { version, reason });
  const path = `${stateDir}/${NO_FALLBACK_FILE}`;
  return () =>
    isRecorded && !isThere(path)
      ? []
      : [{ code: "fallback-not-kept", subject: null, arguments: { reason, path } }];
}

function missingGuard({ systemd, unitPath }: FallbackHost, point: RestorePoint): FallbackGap {
  // An administrator's own unit is not expected to run the script.
  let isMissing = point.unit !== null;
  return () => {
    const unit = isMissing && isOnProbation(point) ? systemd.readUnit() : null;
    isMissing = unit !== null && !hasGuard(unit);
    return isMissing
      ? [{ code: "fallback-not-armed", subject: null, arguments: { path: unitPath } }]
      : [];
  };
}

function recordFile(stateDir: string): JsonFile<NotKept> {
  return new JsonFile(new StateFiles(stateDir), NO_FALLBACK_FILE);
}
