import { type Id, present } from "../../base/mod.ts";
import type { LocalEndpoint, Projection, WorkloadTarget } from "../../model/mod.ts";
import type { LocatedWorkload, NamespaceKey, RunFiles } from "../ports.ts";
import type { AttachedEndpoint, AttachmentRecord, AttachmentStore } from "./attachment_store.ts";
import { after, LIFE } from "./endpoint_life.ts";
import { type HostPlace, placesOf } from "./kept_places.ts";
import { type RecordChanges, UnsavedRecords } from "./unsaved_records.ts";

/**
 * How long to keep an abandoned record: until then, a late request may still create its endpoints. Requests
 * are sent for 10 s, and the leader refuses those that are over 60 s old.
 */
const ABANDONED_MS = 90_000;

/** The attachments of this host, in memory as on disk. */
export class AttachmentRecords {
  readonly #store: AttachmentStore;
  readonly #byId = new Map<Id, AttachmentRecord>();
  readonly #unsaved: RecordChanges = new Map();
  readonly #overflow: UnsavedRecords;
  #hasAged = false;

  /** Reads the records of an earlier process. */
  constructor(store: AttachmentStore, runFiles?: RunFiles) {
    this.#store = store;
    this.#overflow = new UnsavedRecords(runFiles);
    for (const record of store.readAll()) this.#byId.set(record.id, record);
    const unsaved = this.#overflow.read();
    // Otherwise an older release has run since, or the file is a new one.
    this.#note(store.isMarked ? unsaved : new Map());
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

  /** Those whose workloads have stopped, oldest first. */
  kept(): AttachmentRecord[] {
    return this.all().filter(({ phase }) => LIFE[phase].report === "stopped");
  }

  /** Their places, without those that a request is resuming. */
  keptPlaces(projection: Projection | null): HostPlace[] {
    const kept = this.kept();
    if (kept.length === 0) return [];
    const running = this.running();
    return kept.flatMap((record) => placesOf(record, projection)).filter(({ own }) =>
      !running.has(own.id)
    );
  }

  /** Endpoints that have a workload, or will have one. */
  running(): Set<Id> {
    return new Set(this.all().filter(hasWorkload).flatMap(endpointIdsOf));
  }

  /** Kept places that the leader still has as running. */
  stopped(projection: Projection | null): Id[] {
    if (projection?.keepsPlaces !== true) return [];
    return this.keptPlaces(projection).flatMap(({ attached, own }) =>
      attached.reserved || own.isKept ? [] : own.id
    );
  }

  /** Whether the disk has every change. */
  get isSaved(): boolean {
    return this.#unsaved.size === 0;
  }

  /** Those of one workload that are attached, or about to be. */
  ofWorkload(workload: LocatedWorkload): AttachmentRecord[] {
    return this.all().filter((one) => hasWorkload(one) && isSameWorkload(one.workload, workload));
  }

  /** Those that are attached, and may have more than one endpoint in their workload. Ordered by id. */
  withSeveralEndpoints(): AttachmentRecord[] {
    const counts = new Map<string, number>();
    for (const { workload, endpoints } of this.all().filter(hasWorkload)) {
      for (const key of keysOf(workload)) {
        counts.set(key, (counts.get(key) ?? 0) + endpoints.length);
      }
    }
    if (counts.values().every((count) => count <= 1)) return [];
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
    return this.all().filter(isPresent).flatMap(
      ({ workload, endpoints, container, isSandboxed }) => {
        const target = targets.get(workload.namespace) ?? workload.target;
        if (target.kind === "path" || target.kind === "pid") {
          targets.set(workload.namespace, target);
        }
        return endpoints.map(({ endpointId, networkId, interfaceName }) => ({
          endpointId,
          networkId: present(networkId, "the network of an endpoint that was made"),
          target,
          interfaceName,
          ...(container === undefined ? {} : { isContainer: true }),
          ...(isSandboxed && { isSandboxed }),
        }));
      },
    );
  }

  /** Adds or replaces; durable when it returns. @throws {HostError} then nothing has changed */
  put(record: AttachmentRecord): void {
    const changes = this.#changesFor(record);
    this.#store.change(new Map([...this.#unsaved, ...changes]));
    this.#apply(changes);
    this.#saved();
  }

  /**
   * The same, but on a full disk the run directory will do. That is enough where the disk knows all endpoints of the record:
   * after a boot, no workload runs.
   */
  putForThisBoot(record: AttachmentRecord): void {
    try {
      this.put(record);
    } catch (error) {
      const changes = this.#changesFor(record);
      if (!this.#overflow.write(new Map([...this.#unsaved, ...changes]))) throw error;
      this.#note(changes);
    }
  }

  /**
   * Replaces a record after a change that has happened, whether the disk takes it or not: a workload or an endpoint has
   * gone. If the process ends before the disk has it, the next one finds the same change.
   */
  note(record: AttachmentRecord): void {
    this.#note(new Map([[record.id, record]]));
  }

  /** Changes what the workload on an endpoint has, in the way of {@linkcode AttachmentRecords.note}. */
  noteUse(id: Id, fields: Pick<AttachedEndpoint, "use" | "isUnclaimed">): void {
    for (const record of this.present().filter((one) => endpointIdsOf(one).includes(id))) {
      const endpoints = record.endpoints.map((one) =>
        one.endpointId === id ? { ...one, ...fields } : one
      );
      this.note({ ...record, endpoints });
    }
  }

  /** Gives kept places up, in the same way. */
  endPlaces(ids: ReadonlySet<Id>): void {
    const changes = this.#withoutPlaces(ids);
    for (const record of this.kept()) {
      const endpoints = record.endpoints.filter(({ endpointId, reserved }) =>
        ids.has(endpointId) && !reserved
      );
      // The other places of the record stay under its id.
      const id = endpoints[0]?.endpointId;
      if (id !== undefined) changes.set(id, { ...after(record, "ended"), id, endpoints });
    }
    this.#note(changes);
  }

  /** The host has run with a leader for one more hour. An idle host writes nothing, so the disk learns that at the close. */
  age(): void {
    for (const record of this.kept()) {
      this.#byId.set(record.id, { ...record, keptHours: (record.keptHours ?? 0) + 1 });
      this.#hasAged = true;
    }
  }

  /** Deletes a record, in the way of {@linkcode AttachmentRecords.note}. */
  remove(id: Id): void {
    this.#note(new Map([[id, null]]));
  }

  /** Writes the changes that the disk lacks, if it takes them. */
  save(): void {
    try {
      if (!this.isSaved) this.#store.change(this.#unsaved);
      this.#saved();
    } catch {
      // The next attachment reports the reason, and the status shows a full disk.
      this.#overflow.write(this.#unsaved);
    }
  }

  /** Endpoints that have a workload, will have one, or are kept for one. */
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
    if (this.#hasAged) this.#note(new Map(this.kept().map((record) => [record.id, record])));
    this.#overflow.close();
    this.#store.close();
  }

  /** An attachment that is present has taken its endpoints from the kept ones. */
  #changesFor(record: AttachmentRecord): RecordChanges {
    return this.#withoutPlaces(new Set(isPresent(record) ? endpointIdsOf(record) : [])).set(
      record.id,
      record,
    );
  }

  #withoutPlaces(ids: ReadonlySet<Id>): RecordChanges {
    const changes: RecordChanges = new Map();
    for (const record of this.kept()) {
      const endpoints = record.endpoints.filter(({ endpointId }) => !ids.has(endpointId));
      if (endpoints.length === record.endpoints.length) continue;
      changes.set(record.id, endpoints.length === 0 ? null : { ...record, endpoints });
    }
    return changes;
  }

  #note(changes: RecordChanges): void {
    this.#apply(changes);
    for (const [id, record] of changes) this.#unsaved.set(id, record);
    this.save();
  }

  #apply(changes: RecordChanges): void {
    for (const [id, record] of changes) {
      if (record === null) this.#byId.delete(id);
      else this.#byId.set(id, record);
    }
  }

  #saved(): void {
    this.#unsaved.clear();
    this.#overflow.write(this.#unsaved);
  }
}

function isPresent({ phase }: AttachmentRecord): boolean {
  return phase === "present";
}

/** Whether the host holds on to the workload of an attachment. */
export function hasWorkload({ phase }: AttachmentRecord): boolean {
  return LIFE[phase].hasWorkload === true;
}

function isGivenUp({ phase }: AttachmentRecord): boolean {
  return LIFE[phase].report === "gone";
}

/** The ids of the endpoints of an attachment. */
export function endpointIdsOf({ endpoints }: AttachmentRecord): Id[] {
  return endpoints.map(({ endpointId }) => endpointId);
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
