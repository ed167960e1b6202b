import {
  type Applied,
  applyPatch,
  captureSnapshot,
  ClusterState,
  decodeEntry,
  isPatch,
  NOTHING_CHANGED,
  SnapshotDecoder,
  StateDecodeError,
} from "../state/mod.ts";
import { NotUnderstoodError, type SnapshotRestore, type StateMachine } from "../store/mod.ts";

/** The replicated state behind the store, which applies committed entries to it in order. */
export class ClusterMachine implements StateMachine<Applied> {
  #state = ClusterState.empty();

  /** The state as of the last applied entry. Read it in one turn: the next entry changes it. */
  get state(): ClusterState {
    return this.#state;
  }

  apply(entry: Uint8Array): Applied {
    if (!isPatch(entry)) return this.#state.apply(understood(() => decodeEntry(entry)));
    // As after a snapshot, the state is a new object. No leader has begun its work yet.
    this.#state = applyPatch(this.#state, entry);
    const outcome = { ok: true, revision: this.#state.revision, value: {} } as const;
    return { outcome, repeated: false, changed: NOTHING_CHANGED };
  }

  captureSnapshot(): Iterable<Uint8Array> {
    return captureSnapshot(this.#state);
  }

  beginRestore(): SnapshotRestore {
    const decoder = new SnapshotDecoder();
    return {
      push: (part) => understood(() => decoder.push(part)),
      finish: () => void (this.#state = understood(() => decoder.finish())),
    };
  }
}

/** Tells the store that its disk is well, and this program too old. */
function understood<Value>(decode: () => Value): Value {
  try {
    return decode();
  } catch (cause) {
    if (!(cause instanceof StateDecodeError && cause.code === "unknown-version")) throw cause;
    throw new NotUnderstoodError(cause.message, { cause });
  }
}
