import type { Cancel, Id } from "../../base/mod.ts";
import type { Workloads } from "../ports.ts";
import type { AttachmentRecord } from "./attachment_store.ts";

/** A client's open response that belongs to an attachment. */
export interface OpenLease {
  /** Resolves when the attachment has ended, or the agent stops. */
  readonly ended: Promise<void>;
  /** May be called more than once. */
  close(): void;
}

interface Life {
  record: AttachmentRecord;
  leases: number;
  cancelWatch: Cancel;
  readonly ending: PromiseWithResolvers<void>;
}

/** Decides when attachments end: by their leases, and by the last process in each namespace. */
export class AttachmentLives {
  readonly #workloads: Workloads;
  readonly #onEnd: (id: Id) => void;
  readonly #lives = new Map<Id, Life>();

  /** @param onEnd called when the workload of an attachment has ended */
  constructor(workloads: Workloads, onEnd: (id: Id) => void) {
    this.#workloads = workloads;
    this.#onEnd = onEnd;
  }

  /** Adds a new attachment. If the client named a process, its namespace is watched from now on. */
  begin(record: AttachmentRecord): void {
    const ending = Promise.withResolvers<void>();
    const life: Life = { record, leases: 0, cancelWatch: () => {}, ending };
    this.#lives.set(record.id, life);
    // A namespace at a path is watched only after a lease: the client has yet to open it.
    if (record.workload.target.kind === "pid") this.#watch(life);
  }

  /** As {@linkcode AttachmentLives.begin}, after a restart: the leases of the earlier process are gone. */
  resume(record: AttachmentRecord): void {
    this.begin(record);
    this.openLease(record.id).close();
  }

  /**
   * Opens a lease. While it is open, a namespace at a path may wait for its first process. Closing it only
   * triggers a check, because a workload may close inherited descriptors unknowingly: the attachment ends
   * when no process is left in its namespace.
   */
  openLease(id: Id): OpenLease {
    const life = this.#lives.get(id);
    if (life === undefined) return { ended: Promise.resolve(), close: () => {} };
    life.leases++;
    if (life.record.workload.target.kind === "path") life.cancelWatch();
    let isOpen = true;
    return {
      ended: life.ending.promise,
      close: () => {
        if (!isOpen) return;
        isOpen = false;
        life.leases--;
        if (life.record.lease && this.#lives.get(id) === life) this.#watch(life);
      },
    };
  }

  /** Stops watching an attachment, and ends its leases. */
  end(id: Id): void {
    const life = this.#lives.get(id);
    if (life === undefined) return;
    this.#lives.delete(id);
    life.cancelWatch();
    life.ending.resolve();
  }

  /** Stops watching, and ends the leases; the attachments stay. */
  close(): void {
    for (const id of [...this.#lives.keys()]) this.end(id);
  }

  #watch(life: Life): void {
    if (life.leases > 0 && life.record.workload.target.kind === "path") return;
    life.cancelWatch();
    life.cancelWatch = this.#workloads.onEmpty(
      life.record.workload,
      () => this.#onEnd(life.record.id),
    );
  }
}
