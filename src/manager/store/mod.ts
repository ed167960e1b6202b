/**
 * A manager's replicated log, behind the {@linkcode Store} interface. Entries are opaque bytes, which the caller's
 * {@linkcode StateMachine} interprets. The implementation is one `raft` member with its disk, its clock and its
 * connections to the other managers. A single manager is simply a cluster with one voter, so there is only one disk
 * format, and growing to three managers takes three calls. Start with `port.ts`.
 *
 * Guarantees:
 * - `propose` resolves only after the entry is on a majority of the managers' disks and has been applied here. From
 *   then on, it is never lost.
 * - `read` resolves once the state machine holds everything that any manager had acknowledged before the call. A read
 *   after that is linearizable.
 * - Only the leader accepts either call. Errors are of three kinds. After {@linkcode NotLeaderError} or
 *   {@linkcode StoreRefusedError}, nothing has happened. After {@linkcode OutcomeUnknownError}, retry with the same
 *   request ID. After {@linkcode StoreFailedError} or {@linkcode DataLostError}, this manager has failed.
 * - After a disk failure, nothing is ever acknowledged again, and the process must exit.
 * - Lost or corrupted data is detected when the store is opened, or by the leader. That member then stops voting and
 *   acknowledging entries. It is not repaired: remove it, and let the host join as a new member.
 *
 * ```ts
 * import { openStore, type StoreOptions } from "./mod.ts";
 *
 * async function example(options: StoreOptions<string>, entry: Uint8Array) {
 *   const store = openStore(options);
 *   const result = await store.propose(entry); // what the state machine made of it
 *   await store.close();
 *   return result;
 * }
 * ```
 *
 * @module
 */
export {
  DataLostError,
  type LeaderHint,
  NotLeaderError,
  NotUnderstoodError,
  OutcomeUnknownError,
  StoreFailedError,
  type StoreRefusalCode,
  StoreRefusedError,
} from "./errors.ts";
export {
  createStore,
  type CreateStoreOptions,
  type DataKeySource,
  openSingleStore,
  openStore,
  type SingleStoreOptions,
  type StoreFiles,
  type StoreOptions,
  withDatabase,
} from "./open.ts";
export type { LogDatabase } from "./disk/database.ts";
export * from "./port.ts";
export { type Salvaged, type SalvageOptions, salvageStore } from "./disk/salvage.ts";
export { Sealer, UnsealError } from "./disk/seal.ts";
export { LOCAL_TIMING, type Timing, timingFor, WIDE_AREA_TIMING } from "./timing.ts";
