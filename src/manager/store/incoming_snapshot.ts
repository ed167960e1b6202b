import { present } from "../../base/mod.ts";
import type { Ready } from "../../lib/raft/mod.ts";
import type { SnapshotRestore, StateMachine } from "./port.ts";

/** Passes a leader's snapshot to the state machine, each chunk in the turn in which it arrives. */
export class IncomingSnapshot {
  readonly #machine: StateMachine<unknown>;
  #open: { readonly index: number; readonly restore: SnapshotRestore } | null = null;

  constructor(machine: StateMachine<unknown>) {
    this.#machine = machine;
  }

  /** Call it for each {@linkcode Ready}, after it is saved and before its entries are applied. */
  take({ chunks, snapshot, committed }: Pick<Ready, "chunks" | "snapshot" | "committed">): void {
    for (const { meta, offset, data } of chunks) {
      if (offset === 0) this.#open = { index: meta.index, restore: this.#machine.beginRestore() };
      present(this.#open, "the first chunk").restore.push(data);
    }
    if (snapshot !== null) present(this.#open, "the chunks of the snapshot").restore.finish();
    // A different leader may have sent entries instead. Then no further chunk comes.
    const applied = committed.at(-1) ?? snapshot;
    if (applied !== null && applied.index >= (this.#open?.index ?? 0)) this.#open = null;
  }
}
