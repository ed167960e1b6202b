/** Handles a withdrawn or failed release that arrives outside a rollout, usually from configuration management. */
import { compareVersions, messageOf, newId } from "../../base/mod.ts";
import { hashOfFile } from "../../lib/releases/mod.ts";
import { systemRandom } from "../../lib/sys/mod.ts";
import { Level } from "../../protocol/mod.ts";
import { StateFiles } from "../files/mod.ts";
import { InstalledService, type Replacement, versionOfProgram } from "../service/mod.ts";
import { type FallbackHost, hasStore, keepPrevious } from "./fallback/keep.ts";
import { RestorePoint } from "./fallback/restore_point.ts";
import { TrialLog } from "./trial.ts";
import { withdrawnVersions } from "./withdrawals.ts";

/** The oldest program that `install` keeps, and the format level that every later one has at least. */
const OLDEST_KEPT = { version: "0.7.0", level: Level.unattended } as const;

/** Why this host should not run a version, as the rest of "Version X …"; null if nothing is known against it. */
export function rejectionOf(
  version: string,
  withdrawn: readonly string[],
  log: TrialLog,
): string | null {
  if (withdrawn.includes(version)) return "was withdrawn";
  return log.failureOf(version) === undefined ? null : "has failed on this host before";
}

/**
 * Keeps the installed program if its replacement was withdrawn or has failed here. Resolves with the warning, or null.
 * The earlier restore point may be gone: 0.7.0 deletes it after a fallback.
 */
export async function prepareReplacement(
  host: FallbackHost,
  replacement: Replacement,
): Promise<string | null> {
  const { version } = replacement;
  const files = new StateFiles(host.stateDir);
  const [withdrawn, log] = [withdrawnVersions(files), new TrialLog(files)];
  const rejection = rejectionOf(version, withdrawn, log);
  if (rejection === null) return null;
  const warning = `Warning: version ${version} ${rejection}`;
  try {
    await keepInstalled(host, replacement, withdrawn, log);
  } catch (error) {
    return `${warning}, and the installed program could not be kept: ${messageOf(error)}`;
  }
  const point = RestorePoint.allOf(host.stateDir, version)
    .findLast(({ obstacle }) => obstacle === null);
  if (point === undefined) return `${warning}, and this host cannot fall back from it`;
  return withdrawn.includes(version)
    ? `${warning}. After a restart, this host returns to ${point.record.previous.version}`
    : `${warning}. This host falls back if it keeps failing`;
}

async function keepInstalled(
  host: FallbackHost,
  { source, version, target }: Replacement,
  withdrawn: readonly string[],
  log: TrialLog,
): Promise<void> {
  const installed = versionOfProgram(target);
  if (installed === null || installed === version || withdrawn.includes(installed)) return;
  if (compareVersions(installed, OLDEST_KEPT.version) < 0 || hasStore(host)) return;
  if (InstalledService.running(host.systemd, target) === null) return;
  const rolloutId = log.failureOf(version)?.rolloutId ?? newId(systemRandom);
  await keepPrevious(
    host,
    { path: Deno.realPathSync(target), version: installed, level: OLDEST_KEPT.level },
    { version, sha256: await hashOfFile(source), rolloutId },
  );
}
