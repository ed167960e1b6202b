import { type Id, present } from "../../base/mod.ts";
import type { LocalEndpoint, WorkloadTarget } from "../../model/mod.ts";
import type { LocatedWorkload, NamespaceKey } from "../ports.ts";
import type { AttachmentRecord, AttachmentStore } from "./attachment_store.ts";

/**
 * How long to keep an abandoned record: until then, a late request may still create its endpoints. Requests
 * are sent for 10 s, and the leader refuses those that are over 60 s old.
 */
const ABANDONED_MS = 90_000;

/** The attachments of this host, in memory as on disk. */
export class AttachmentRecords {
  readonly #store: AttachmentStore;
  readonly #byId = new Map<Id, AttachmentRecord>();
  readonly #unsaved = new Set<Id>();

  /** Reads the records of an earlier process. */
  constructor(store: AttachmentStore) {
    this.#store = store;
    for (const record of store.readAll()) this.#byId.set(record.id, record);
  }

  get(id: Id): AttachmentRecord | undefined {
    return this.#byId.get(id);
  }

  /** All records, in any phase, oldest first. */
  all(): AttachmentRecord[] {
    return [...this.#byId.values()];
  }

  /** Those that are attached, ordered by id. */
  present(): AttachmentRecord[] {
    return this.all().filter(isPresent).sort((left, right) => (left.id < right.id ? -1 : 1));
  }

  /** Those whose endpoints wait for a successor, oldest first. */
  held(): AttachmentRecord[] {
    return this.all().filter(({ isHeld }) => isHeld === true);
  }

  /** Whether the disk has every change. */
  get isSaved(): boolean {
    return this.#unsaved.size === 0;
  }

  /** Those of one workload that are attached, or about to be. */
  ofWorkload(workload: LocatedWorkload): AttachmentRecord[] {
    return this.all().filter((one) => !isGoing(one) && isSameWorkload(one.workload, workload));
  }

  /** Those that are attached, and may have more than one endpoint in their workload. Ordered by id. */
  withSeveralEndpoints(): AttachmentRecord[] {
    const counts = new Map<string, number>();
    for (const { workload, endpoints } of this.#byId.values()) {
      for (const key of keysOf(workload)) {
        counts.set(key, (counts.get(key) ?? 0) + endpoints.length);
      }
    }
    return this.present().filter(({ workload }) =>
      keysOf(workload).some((key) => (counts.get(key) ?? 0) > 1)
    );
  }

  /**
   * The endpoints that belong into the kernel. The oldest come first, because a workload's way out has the address of
   * its first endpoint. All endpoints of a namespace have the same target, however their clients have named it.
   */
  localEndpoints(): LocalEndpoint[] {
    const targets = new Map<NamespaceKey, WorkloadTarget>();
    return this.all().filter(isPresent).flatMap(({ workload, endpoints, container }) => {
      const target = targets.get(workload.namespace) ?? workload.target;
      if (target.kind === "path" || target.kind === "pid") targets.set(workload.namespace, target);
      return endpoints.map(({ endpointId, networkId, interfaceName }) => ({
        endpointId,
        networkId: present(networkId, "the network of an endpoint that was made"),
        target,
        interfaceName,
        ...(container === undefined ? {} : { isContainer: true }),
      }));
    });
  }

  /** Adds or replaces; durable when it returns. @throws {HostError} then nothing has changed */
  put(record: AttachmentRecord): void {
    this.#store.write(record);
    this.#byId.set(record.id, record);
  }

  /** Adds a record that has the endpoints of a held one, and deletes that. As {@linkcode AttachmentRecords.put}. */
  succeed(heldId: Id, record: AttachmentRecord): void {
    this.#store.replace(heldId, record);
    this.#byId.delete(heldId);
    this.#byId.set(record.id, record);
  }

  /**
   * Replaces a record after a change that has happened, whether the disk takes it or not: a workload or an endpoint has
   * gone. If the process ends before the disk has it, the next one finds the same change.
   */
  note(record: AttachmentRecord): void {
    this.#byId.set(record.id, record);
    this.#unsaved.add(record.id);
    this.save();
  }

  /** Deletes a record, in the way of {@linkcode AttachmentRecords.note}. */
  remove(id: Id): void {
    this.#byId.delete(id);
    this.#unsaved.add(id);
    this.save();
  }

  /** Writes the changes that the disk lacks, as far as it takes them. */
  save(): void {
    for (const id of this.#unsaved) {
      const record = this.#byId.get(id);
      try {
        if (record === undefined) this.#store.remove(id);
        else this.#store.write(record);
      } catch {
        // The next attachment reports the reason, and the status shows a full disk.
        return;
      }
      this.#unsaved.delete(id);
    }
  }

  /** Endpoints that have a workload, will have one, or are held for one. */
  used(): Set<Id> {
    const endpoints = this.all().flatMap((record) => isGivenUp(record) ? [] : record.endpoints);
    return new Set(endpoints.map(({ endpointId }) => endpointId));
  }

  /** From now on this endpoint goes with its attachment. As {@linkcode AttachmentRecords.put}. */
  own(id: Id): void {
    for (const record of this.present()) {
      if (!record.endpoints.some(({ endpointId, reserved }) => endpointId === id && reserved)) {
        continue;
      }
      const endpoints = record.endpoints.map((one) =>
        one.endpointId === id ? { ...one, reserved: false } : one
      );
      this.put({ ...record, endpoints });
    }
  }

  /** Endpoints that the leader should delete. */
  gone(): Id[] {
    return this.all().filter(isGivenUp)
      .flatMap(({ endpoints }) => endpoints)
      .filter(({ reserved }) => !reserved)
      .map(({ endpointId }) => endpointId);
  }

  /** Records that can be deleted, now that the leader no longer has these endpoints. */
  finished(told: readonly Id[], nowMs: number): AttachmentRecord[] {
    const ids = new Set(told);
    return this.all().filter(isGivenUp).filter(({ phase, createdAtMs, endpoints }) => {
      // The clock may have been set back meanwhile.
      if (phase === "abandoned" && Math.abs(nowMs - createdAtMs) < ABANDONED_MS) return false;
      return endpoints.every(({ endpointId, reserved }) => reserved || ids.has(endpointId));
    });
  }

  /** Closes the file. */
  close(): void {
    this.#store.close();
  }
}

function isPresent({ phase }: AttachmentRecord): boolean {
  return phase === "present";
}

/** Whether the attachment is being removed. Its workload is released by then. */
export function isGoing({ phase }: AttachmentRecord): boolean {
  return phase === "leaving" || phase === "abandoned";
}

function isGivenUp(record: AttachmentRecord): boolean {
  return isGoing(record) && record.isHeld !== true;
}

/** Two records of the same workload have one of these in common. */
function keysOf({ namespace, target }: LocatedWorkload): string[] {
  if (target.kind === "handover") return target.path === null ? [] : [target.path];
  return target.kind === "path" ? [namespace, target.path] : [namespace];
}

/** The same path is the same workload, even if a different namespace is there now. */
function isSameWorkload(one: LocatedWorkload, other: LocatedWorkload): boolean {
  if (one.target.kind === "handover") {
    const { path } = one.target;
    return path !== null && other.target.kind === "handover" && other.target.path === path;
  }
  return one.namespace === other.namespace ||
    (one.target.kind === "path" && other.target.kind === "path" &&
      one.target.path === other.target.path);
}

/** Adds the network ids that the leader has returned, by endpoint. */
export function withNetworks(
  record: AttachmentRecord,
  networkOf: ReadonlyMap<Id, Id | undefined>,
): AttachmentRecord {
  const endpoints = record.endpoints.map((endpoint) => ({
    ...endpoint,
    networkId: networkOf.get(endpoint.endpointId) ?? endpoint.networkId,
  }));
  return { ...record, endpoints };
}
