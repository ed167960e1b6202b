import type { Membership, RecoverOptions, Say } from "../../clients/cli/mod.ts";
import { pathsOf, StateFiles } from "../../host/files/mod.ts";
import { type MachineHost, StoreExchange, withHost } from "../../host/machine/mod.ts";
import { IdentityStore, type NodeRecord } from "../../host/mod.ts";
import { changeAddresses } from "../../host/underlay/mod.ts";
import { LockableFiles } from "../../lib/autolock/mod.ts";
import { isRoot, lockFile, systemClock, systemRandom } from "../../lib/sys/mod.ts";
import { recoverAnyStore, type RecoverStoreOptions } from "../../manager/cluster/mod.ts";
import type { RecoveryReport } from "../../model/mod.ts";
import { agentStart, LifecycleError } from "./lifecycle.ts";

/**
 * Makes this manager the only one of its cluster, in a new incarnation. Calls `tell` with what is kept and
 * what is discarded, as soon as that is certain.
 *
 * @throws {LifecycleError | DataLostError} when that fails; then nothing has changed
 */
export async function recoverCluster(
  options: RecoverOptions,
  say: Say,
  tell: (report: RecoveryReport) => void,
  unlockKey: () => string,
): Promise<Membership | null> {
  if (!isRoot()) throw new LifecycleError("Run this as root, for example with sudo");
  const record = await withHost((host) => exchangeStore(host, options, say, tell, unlockKey));
  if (options.mode === "look") return null;
  const { clusterId, nodeId, controlAddress } = record;
  const runs = await agentStart(options).begin(say);
  return { clusterId, nodeId, controlAddress, runs, logPath: pathsOf(options).log };
}

async function exchangeStore(
  host: MachineHost,
  options: RecoverOptions,
  say: Say,
  tell: (report: RecoveryReport) => void,
  unlockKey: () => string,
): Promise<NodeRecord> {
  const store = new IdentityStore(new StateFiles(options.stateDir));
  const record = store.readRecord();
  if (record.role === "worker") {
    throw new LifecycleError(
      "This host is a worker, so it has no copy of the cluster state. " +
        "Recover on a manager, or restore a backup on a fresh host with `agent init --restore FILE`",
    );
  }
  const isChosen = options.advertise !== undefined || options.vtep !== undefined;
  const moved = isChosen
    ? { ...changeAddresses(host, options, record), hasMoved: true } as const
    : null;
  const paths = pathsOf(options);
  const answer = lockFile(paths.lock);
  if (answer.kind === "held") {
    const pid = answer.holderPid ?? "ID unknown";
    throw new LifecycleError(
      `The agent is still running (process ${pid}). Stop it first with \`systemctl stop ` +
        "agent` or by killing the process; its networks keep working. " +
        "If the other managers can be started, do that instead: recovery discards any writes " +
        "that only they have",
    );
  }
  try {
    const exchange = new StoreExchange(options);
    exchange.finish();
    const files = new LockableFiles(new StateFiles(options.stateDir), systemRandom);
    if (files.neededKeyId !== null) files.unlock(unlockKey());
    say("Reading this manager's disk");
    const to = options.mode === "look" ? null : exchange.newStore;
    const recovery = await makeStore(exchange, {
      from: paths.store,
      to,
      nodeId: record.nodeId,
      lockedKeys: files.lockedKeys,
    });
    if (options.mode === "recover") {
      exchange.exchange();
      if (moved !== null) store.writeRecord({ ...store.readRecord(), ...moved });
    }
    tell(recovery);
  } finally {
    answer.lock.release();
  }
  return { ...record, ...moved };
}

async function makeStore(
  exchange: StoreExchange,
  options: Pick<RecoverStoreOptions, "from" | "to" | "nodeId" | "lockedKeys">,
): Promise<RecoveryReport> {
  try {
    const ports = { clock: systemClock, random: systemRandom };
    const recovery = await recoverAnyStore({ ...options, ...ports }, exchange.newStore);
    if (options.to !== null) exchange.complete(recovery);
    return recovery;
  } catch (error) {
    exchange.discard();
    throw error;
  }
}
