/**
 * A manager's replicated log, and the port through which other folders write and read it: {@linkcode Store}.
 * Entries are opaque bytes; the caller's {@linkcode StateMachine} gives them a meaning. Behind the port is
 * one member of `raft` with its disk, its clock, and its connections to the other managers. A cluster of one
 * manager is the same with one voter. So there is one format on disk, and growing from one manager to three
 * is three calls.
 *
 * The contract of every store:
 *
 * - `propose` resolves only after the entry is on disk (with several managers, on a majority of disks) and
 *   has been applied here. After that, the entry is never lost.
 * - `read` resolves when the state machine holds everything that any manager had acknowledged before the
 *   call. A read after that is linearizable.
 * - Only the leader accepts either. There are three kinds of errors. Nothing has happened:
 *   {@linkcode NotLeaderError}, {@linkcode StoreRefusedError}. The outcome is unknown:
 *   {@linkcode OutcomeUnknownError}; repeat the request under the same request id. This manager has failed:
 *   {@linkcode StoreFailedError}, {@linkcode DataLostError}.
 * - When the disk fails, nothing more is acknowledged, ever: the process has to end.
 * - A disk that has lost or damaged promised data is detected when the store is opened, or by the leader. Its
 *   member no longer votes or acknowledges anything. It is not repaired: remove the member, and let the host
 *   join as a new one.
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
