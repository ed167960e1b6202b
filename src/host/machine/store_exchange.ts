import { decodeUtf8, encodeUtf8 } from "../../base/mod.ts";
import { isThere, pathsOf, removeIfThere, removeStore, StateFiles } from "../files/mod.ts";
import { IdentityStore, type NodeRecord } from "../mod.ts";
import { fsyncDirectory } from "../../lib/sys/mod.ts";
import type { Directories, RecoveryReport } from "../../model/mod.ts";

/** File in a recovery's new store with the node's new record. It is written last. */
const RECORD_FILE = "record.json";

/**
 * Replaces the store during a recovery. Each step is durable before the next one begins:
 *
 * 1. Make `store.new`, and last, in it, the node's new record.
 * 2. Rename `store` to `store.old`.
 * 3. Rename `store.new` to `store`.
 * 4. Make the record in it the node's record.
 * 5. Delete `store.old`: it holds secrets.
 *
 * If a recovery is killed before step 2, nothing has changed, and `store.new` is deleted. Later, the next
 * process with the lock finishes the recovery: {@linkcode settleStore}. So a kill at any moment leaves a
 * manager of the old incarnation or of the new one, never a host without a store.
 */
export class StoreExchange {
  readonly #directories: Directories;
  readonly #paths: ReturnType<typeof pathsOf>;

  /** The caller holds the lock of these directories. */
  constructor(directories: Directories) {
    this.#directories = directories;
    this.#paths = pathsOf(directories);
  }

  /** Path at which to make the new store. */
  get newStore(): string {
    return this.#paths.newStore;
  }

  /** End of step 1: writes the node's record for the new incarnation. */
  complete({ incarnation }: Pick<RecoveryReport, "incarnation">): void {
    const record = new IdentityStore(new StateFiles(this.#directories.stateDir)).readRecord();
    const { nodeId: id, controlAddress: address } = record;
    const keys = record.managers.find((manager) => manager.id === id)?.keys ?? [];
    const next: NodeRecord = { ...record, managers: [{ id, address, keys }], incarnation };
    const text = `${JSON.stringify(next, null, 2)}\n`;
    new StateFiles(this.newStore).write(RECORD_FILE, encodeUtf8(text));
  }

  /** Deletes the new store after a failure in step 1, because it holds secrets. */
  discard(): void {
    removeIfThere(this.newStore);
  }

  /** Steps 2 to 5. */
  exchange(): void {
    const { store, oldStore } = this.#paths;
    this.#rename(store, oldStore);
    this.finish();
  }

  /** Finishes a recovery that was killed, or deletes its remains. */
  finish(): void {
    const { store, newStore, oldStore } = this.#paths;
    if (!isThere(store) && isThere(oldStore)) {
      this.#rename(isThere(`${newStore}/${RECORD_FILE}`) ? newStore : oldStore, store);
    }
    if (!isThere(store)) return;
    const files = new StateFiles(store);
    const bytes = files.read(RECORD_FILE);
    if (bytes !== null) {
      const record: NodeRecord = JSON.parse(decodeUtf8(bytes));
      new IdentityStore(new StateFiles(this.#directories.stateDir)).writeRecord(record);
      files.remove(RECORD_FILE);
    }
    removeStore(oldStore);
    removeIfThere(newStore);
  }

  #rename(from: string, to: string): void {
    Deno.renameSync(from, to);
    fsyncDirectory(this.#directories.stateDir);
  }
}

/** Finishes a recovery that was killed. Call it before the store is opened, with the lock held. */
export function settleStore(directories: Directories): void {
  new StoreExchange(directories).finish();
}
