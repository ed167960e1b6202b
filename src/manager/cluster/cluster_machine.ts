import {
  type Applied,
  captureSnapshot,
  ClusterState,
  decodeEntry,
  SnapshotDecoder,
} from "../state/mod.ts";
import type { SnapshotRestore, StateMachine } from "../store/mod.ts";

/** The replicated state behind the store, which applies committed entries to it in order. */
export class ClusterMachine implements StateMachine<Applied> {
  #state = ClusterState.empty();

  /** The state as of the last applied entry. Read it in one turn: the next entry changes it. */
  get state(): ClusterState {
    return this.#state;
  }

  apply(entry: Uint8Array): Applied {
    return this.#state.apply(decodeEntry(entry));
  }

  captureSnapshot(): Iterable<Uint8Array> {
    return captureSnapshot(this.#state);
  }

  beginRestore(): SnapshotRestore {
    const decoder = new SnapshotDecoder();
    return {
      push: (part) => decoder.push(part),
      finish: () => void (this.#state = decoder.finish()),
    };
  }
}
