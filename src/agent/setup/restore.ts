import { messageOf } from "../../base/mod.ts";
import type { Membership, RestoreOptions, Say } from "../../clients/cli/mod.ts";
import { pathsOf, removeIfThere } from "../../host/files/mod.ts";
import { recordedPlace, writeOnlyManager } from "../../host/mod.ts";
import { createKeyAndCsr } from "../../lib/ca/mod.ts";
import { systemClock, systemRandom } from "../../lib/sys/mod.ts";
import { parseRecoveryKey, restoreCluster } from "../../manager/cluster/mod.ts";
import type { RecoveryReport } from "../../model/mod.ts";
import { becomeMember, describeHost, describePlace, LifecycleError } from "./lifecycle.ts";

/**
 * Makes this host, which must not be a member yet, the only manager of the cluster in a backup.
 *
 * @throws {BackupError | LifecycleError | RejectedError} when that fails; then nothing is left behind
 */
export function restoreBackup(
  options: RestoreOptions,
  say: Say,
  tell: (report: RecoveryReport) => void,
): Promise<Membership> {
  return becomeMember(options, say, async (store, prepare) => {
    const key = parseRecoveryKey(options.key);
    const backup = readBackup(options.file);
    const facts = await describeHost(options, null, say);
    const given = await describePlace(options, facts, say);
    await prepare();
    say("Restoring the backup with this host as the only manager");
    const { privateKey, csr } = createKeyAndCsr();
    const { store: directory } = pathsOf(options);
    // An earlier restore may have left it, killed before this host counted as a member.
    removeIfThere(directory);
    const ports = { clock: systemClock, random: systemRandom };
    const { recovery, nodeId, place, certificate, roots } = await restoreCluster(
      { backup, key, directory, csr, facts, place: given, ...ports },
    );
    const { clusterId, incarnation } = recovery;
    const about = { clusterId, nodeId, certificate, roots, incarnation, ...recordedPlace(place) };
    const membership = writeOnlyManager(store, privateKey, facts, about);
    tell(recovery);
    return membership;
  });
}

function readBackup(path: string): Uint8Array {
  try {
    const bytes = Deno.readFileSync(path);
    if (bytes.length === 0) throw new Error(`${path} is empty`);
    return bytes;
  } catch (cause) {
    const reason = messageOf(cause);
    throw new LifecycleError(`The backup cannot be read: ${reason}`, { cause });
  }
}
