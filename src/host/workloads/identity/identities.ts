import { type Clock, type Id, type Logger, messageOf, RepeatingTask } from "../../../base/mod.ts";
import type { EndpointNames, WorkloadIdentity } from "../../../model/mod.ts";
import { Level, workloadIdentityOf } from "../../../protocol/mod.ts";
import type { LeaderRequests, WantedEndpoint } from "../../leader/leader_requests.ts";
import type { LevelSource } from "../../ports.ts";
import { type AttachmentRecords, endpointIdsOf, hasWorkload } from "../attachment_records.ts";
import type { AttachmentRecord } from "../attachment_store.ts";
import type { DesiredPort } from "../attachments_options.ts";
import { type HostPlace, isUnclaimed, placesOf } from "../kept_places.ts";

/** How long to wait for a projection to confirm an identity, before it is sent again. */
const RETRY_MS = 10_000;

/** What {@linkcode Identities} works with. */
export interface IdentitiesOptions {
  readonly records: AttachmentRecords;
  readonly desired: Pick<DesiredPort, "leader" | "connection">;
  readonly requests: Pick<LeaderRequests, "identifyEndpoint" | "renameEndpoint">;
  readonly reporter: LevelSource;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Tells the leader which workload each endpoint of this host belongs to. The records of the attachments have the truth.
 *
 * An identity normally travels with the request that creates or renames its endpoint. A request of its own is needed only for a
 * reserved endpoint or a spare, and after an upgrade or a restore.
 */
export class Identities {
  readonly #options: IdentitiesOptions;
  readonly #task: RepeatingTask;
  readonly #closing = new AbortController();
  /** The last request for each endpoint whose identity no projection has confirmed. */
  readonly #sent = new Map<Id, { readonly identity: WorkloadIdentity; readonly atMs: number }>();

  constructor(options: IdentitiesOptions) {
    this.#options = options;
    this.#task = new RepeatingTask(options.clock, () => this.#sendMissing());
  }

  /** The attachment whose workload has this endpoint, or is about to get it. */
  recordOf(endpointId: Id): AttachmentRecord | undefined {
    return this.#options.records.all().find((record) =>
      hasWorkload(record) && endpointIdsOf(record).includes(endpointId)
    );
  }

  /** That endpoint, as the leader has it. */
  placeOf(endpointId: Id): HostPlace | undefined {
    const record = this.recordOf(endpointId);
    return record &&
      placesOf(record, this.#options.desired.leader.value).find(({ own }) => own.id === endpointId);
  }

  /** Adds the identities to a request for endpoints, if the cluster's format level allows that. */
  addTo(wanted: readonly WantedEndpoint[]): readonly WantedEndpoint[] {
    if (!this.#isAllowed) return wanted;
    return wanted.map((one) => ({ ...one, ...workloadIdentityOf(this.recordOf(one.id) ?? {}) }));
  }

  /** Replaces the names of an endpoint at the leader, together with its identity. @throws {HostError} */
  async rename(endpointId: Id, names: EndpointNames, signal: AbortSignal): Promise<void> {
    const record = this.#isAllowed ? this.recordOf(endpointId) : undefined;
    if (record?.workloadId !== undefined) {
      return await this.#send(endpointId, record, names, signal);
    }
    await this.#options.requests.renameEndpoint(endpointId, names, signal);
  }

  /** The running workloads whose endpoints the leader has with a different identity, or with none. */
  unconfirmed(): readonly HostPlace[] {
    const { records, desired } = this.#options;
    return records.present().flatMap((record) => placesOf(record, desired.leader.value))
      .filter(({ record, own }) =>
        record.workloadId !== undefined && !hasSameIdentity(record, own)
      );
  }

  /** Call it when the records, the projection or the cluster's format level may have changed. */
  changed(): void {
    if (this.#isAllowed && this.unconfirmed().length > 0) this.#task.later(0);
    else this.#sent.clear();
  }

  close(): void {
    this.#task.close();
    this.#closing.abort();
  }

  get #isAllowed(): boolean {
    const { knowsLevel, level } = this.#options.reporter;
    return knowsLevel && level >= Level.workloads;
  }

  async #sendMissing(): Promise<void> {
    const { desired, clock, logger } = this.#options;
    const missing = new Set(this.unconfirmed().map(({ own }) => own.id));
    for (const id of this.#sent.keys()) if (!missing.has(id)) this.#sent.delete(id);
    for (const id of missing) {
      if (!desired.connection.isConnected || !this.#isAllowed || this.#task.isClosed) return;
      const place = this.placeOf(id);
      // A spare or a kept place has to be claimed first.
      if (place === undefined || place.own.isSpare === true || isUnclaimed(place)) continue;
      this.#task.later(RETRY_MS);
      const last = this.#sent.get(id);
      if (
        last && hasSameIdentity(last.identity, place.record) &&
        clock.monotonicMs() - last.atMs < RETRY_MS
      ) continue;
      await this.#send(id, place.record, null, this.#closing.signal).catch((error: unknown) =>
        logger.debug("Cannot identify the workload of an endpoint", { reason: messageOf(error) })
      );
    }
  }

  async #send(
    id: Id,
    identity: WorkloadIdentity,
    names: EndpointNames | null,
    signal: AbortSignal,
  ): Promise<void> {
    const { requests, clock } = this.#options;
    this.#sent.set(id, { identity, atMs: clock.monotonicMs() });
    try {
      await requests.identifyEndpoint(id, identity, names, signal);
    } catch (error) {
      // A name that is taken must not hold up the identity.
      if (names !== null) {
        this.#sent.delete(id);
        this.changed();
      }
      throw error;
    }
  }
}

/** Whether both have the same workload ID and hostname. */
export function hasSameIdentity(one: WorkloadIdentity, other: WorkloadIdentity): boolean {
  return one.workloadId === other.workloadId && one.hostname === other.hostname;
}
