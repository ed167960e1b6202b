/**
 * The managers' part of the control plane. The leader admits members, signs their certificates, sends each node its
 * projection (its share of the state), receives the nodes' reports, rotates network keys, and checks connectivity
 * between hosts. Start with `leader.ts`.
 *
 * {@linkcode ControlPlane} implements what the API needs from a manager. Its `leader()` returns the leader's
 * operations. On any other manager it fails, with `not-leader` and the leader's address, or with `unavailable` while
 * there is no leader. The leader writes commands to the log and reads the resulting state. Other facts, such as which
 * nodes are alive, are never logged, and are lost when the leader changes.
 *
 * | folder | what the leader does there |
 * |---|---|
 * | `join` | admits new members and signs certificates |
 * | `nodes` | sends projections and receives reports |
 * | `ephemeral` | removes ephemeral nodes that neither report nor answer their peers |
 * | `devices` | stores the expiries and blocks of devices |
 * | `keys` | starts and retires the key epochs of encrypted networks |
 * | `authority` | rotates the root CA |
 * | `check` | tests whether hosts reach each other, and finds out why not |
 * | `managers` | chooses which managers vote |
 * | `rollout` | upgrades hosts in waves |
 * | `recovery` | creates backups; rebuilds the cluster from one, or from a single manager's disk |
 *
 * ```ts
 * import type { Clock, Logger, Random } from "../../base/mod.ts";
 * import { openSingleStore } from "../store/mod.ts";
 * import { ClusterMachine, ControlPlane } from "./mod.ts";
 *
 * declare const ports: { readonly clock: Clock; readonly random: Random; readonly logger: Logger };
 * const machine = new ClusterMachine();
 * const store = openSingleStore({
 *   directory: "/var/lib/agent/store",
 *   machine,
 *   random: ports.random,
 *   onFailure: (error) => ports.logger.error(error.message),
 * });
 * const plane = new ControlPlane({ store, machine, ...ports, onRemoved: () => {} });
 * const { state } = await plane.leader().read();
 * state.networks.size; // 0
 * ```
 *
 * @module
 */
export { ClusterMachine } from "./cluster_machine.ts";
export { ControlPlane, type ControlPlaneOptions } from "./control_plane.ts";
export { foundCluster, type Founded, type FoundOptions } from "./found_cluster.ts";
export { makeBackup, openBackup } from "./recovery/backup.ts";
export { BackupError, type BackupErrorCode } from "./recovery/backup_error.ts";
export { recoverStore, type RecoverStoreOptions } from "./recovery/recover_store.ts";
export { parseRecoveryKey } from "./recovery/recovery_key.ts";
export {
  restoreCluster,
  type RestoreClusterOptions,
  type Restored,
} from "./recovery/restore_cluster.ts";
export { managerAddresses } from "./nodes/lookup.ts";
export { RejectedError } from "./rejected_error.ts";
export { openMigrated, recoverAnyStore } from "./old_store.ts";
