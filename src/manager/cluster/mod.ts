/**
 * The managers' half of the control plane. A manager that leads admits members, signs their certificates, sends
 * each node its projection, takes the nodes' reports, changes the keys of networks, and checks whether hosts
 * reach each other.
 *
 * {@linkcode ControlPlane} implements what the API needs of a manager. Its `leader()` has the functions of the
 * leader; every other manager refuses there, with `not-leader` and the leader's address, or with `unavailable`
 * while there is no leader. The leader writes commands into the log, and reads the state that they make. Other
 * facts, such as which nodes are alive, are never in the log, and are lost with the leadership.
 *
 * | folder | what the leader does there |
 * |---|---|
 * | `join` | takes in new members, and signs certificates |
 * | `nodes` | sends projections, and takes reports |
 * | `keys` | begins and retires the epochs of encrypted networks |
 * | `check` | finds out whether hosts reach each other, and why not |
 * | `devices` | stores the expiries and blocks of devices |
 * | `managers` | chooses the managers that vote |
 * | `recovery` | makes backups; begins the cluster anew from one, or from a single manager's disk |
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
