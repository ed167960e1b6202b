import { assert, type Id, newId, present, shortageOf } from "../../base/mod.ts";
import type {
  AttachmentRequest,
  HandoverClaim,
  HostTarget,
  LocalEndpoint,
} from "../../model/mod.ts";
import { unlessAborted } from "../abort.ts";
import { HostError } from "../host_error.ts";
import { OVERLOAD_DEADLINE_MS } from "../leader/leader_requests.ts";
import {
  draftEndpoints,
  inClientTerms,
  refuseAttached,
  wantedEndpoints,
  withPlace,
  withSpares,
} from "./attachment_draft.ts";
import { AttachmentLives, type OpenLease } from "./attachment_lives.ts";
import { AttachmentRecords, isGoing, withNetworks } from "./attachment_records.ts";
import { type AttachmentRecord, isOfHost } from "./attachment_store.ts";
import type { AttachmentsOptions, AttachOrigin } from "./attachments_options.ts";
import { findPredecessor } from "./held_endpoints.ts";
import { OnceByRequest, type RequestKey } from "./once_by_request.ts";

/** How long to wait until a new endpoint is in a projection, unless the leader is only slow. */
const PROJECTION_DEADLINE_MS = 10_000;
/** The workloads of this host that are attached to networks. */
export class Attachments {
  readonly #options: AttachmentsOptions;
  readonly #records: AttachmentRecords;
  readonly #lives: AttachmentLives;
  readonly #once = new OnceByRequest<AttachmentRecord>();
  readonly #closing = new AbortController();
  /** Endpoints that the leader has deleted. While the projection still has one, it looks like a reserved one. */
  readonly #deleted = new Set<Id>();

  /** Takes over the attachments of an earlier process, and removes those whose workload is gone. */
  constructor(options: AttachmentsOptions) {
    this.#options = options;
    this.#lives = new AttachmentLives(options.workloads, (id) => this.#leave(id));
    this.#records = new AttachmentRecords(options.store);
    for (const record of this.#records.all()) this.#takeUp(record);
  }

  /** Ordered by id. */
  list(): AttachmentRecord[] {
    return this.#records.present();
  }

  /** What the kernel should have of them. */
  localEndpoints(): readonly LocalEndpoint[] {
    return this.#records.localEndpoints();
  }

  /** Endpoints that the leader should delete. */
  gone(): Id[] {
    return this.#records.gone();
  }

  /** Endpoints that have a workload, will have one, or are held for one. */
  usedEndpoints(): ReadonlySet<Id> {
    return this.#records.used();
  }

  /** A spare becomes an ordinary endpoint, which goes with its workload. @throws {HostError} */
  own(endpointId: Id): void {
    this.#records.own(endpointId);
  }

  /** Whether the disk knows of all endpoints that are gone. If not, a later process could take one over. */
  get isSaved(): boolean {
    return this.#records.isSaved;
  }

  /** The attachments whose workloads have ended while no leader answered. */
  held(): AttachmentRecord[] {
    return this.#records.held();
  }

  /** A leader answers, so the held endpoints go. */
  release(): void {
    const held = this.held();
    for (const record of held) this.#letGo({ ...record, isHeld: false });
    if (held.length === 0) return;
    this.#options.refresh();
    this.#options.onChange();
  }

  /** The held attachment whose endpoints this request would take over, or null. */
  predecessorOf(request: AttachmentRequest): AttachmentRecord | null {
    const { value } = this.#options.projection;
    return value && findPredecessor(request, this.held(), value);
  }

  /** Deletes the records of removed attachments, now that the leader no longer has these endpoints. */
  forget(endpointIds: readonly Id[]): void {
    const nowMs = this.#options.clock.nowMs();
    this.#records.save();
    for (const id of endpointIds) this.#deleted.add(id);
    for (const record of this.#records.finished(endpointIds, nowMs)) this.#remove(record);
  }

  /** The projection has changed. */
  projectionChanged(): void {
    const { projection } = this.#options;
    for (const id of this.#deleted) {
      if (projection.value !== null && !projection.has(id)) this.#deleted.delete(id);
    }
    for (const record of this.#records.all()) {
      if (record.phase !== "present" || projection.isKept) continue;
      const left = record.endpoints.filter(({ endpointId }) => projection.has(endpointId));
      if (left.length === record.endpoints.length) continue;
      // An endpoint was deleted at the leader.
      if (left.length === 0) this.#remove(record);
      else this.#records.note({ ...record, endpoints: left });
    }
  }

  /** Removes attachments whose endpoints have all gone from the kernel with their workload. */
  endpointsGone(endpointIds: ReadonlySet<Id>): void {
    if (endpointIds.size === 0) return;
    for (const record of this.list()) {
      const isGone = record.endpoints.every(({ endpointId }) => endpointIds.has(endpointId));
      if (isGone && !isOfHost(record)) this.#leave(record.id);
    }
  }

  /** Opens a lease of an attachment. */
  openLease(id: Id): OpenLease {
    return this.#lives.openLease(id);
  }

  /**
   * Attaches a workload to all networks or to none. Its interfaces exist when this resolves. A repeat of the
   * request (same id and body hash) returns the first one's attachment.
   *
   * @throws {HostError} with the reason; nothing is left behind
   */
  attach(request: AttachmentRequest, origin: AttachOrigin): Promise<AttachmentRecord> {
    return this.#once.run(
      origin,
      () => this.#findRequest(origin),
      () => this.#orSayWhy(origin.signal, (signal) => this.#attach(request, { ...origin, signal })),
      reused,
    );
  }

  /**
   * Takes a workload off its networks. Its interfaces are gone when this resolves.
   *
   * @throws {HostError} `not-found`
   */
  async detach(id: Id): Promise<void> {
    // The workload lives on, so without this on disk the next process could attach it again.
    this.#options.store.write(this.#going(this.#require(id), "leaving"));
    this.#leave(id);
    await this.#options.overlay.settled();
  }

  /**
   * Notes what a runtime has said about an interface that was handed over to it.
   *
   * @throws {HostError} `not-found`
   */
  claim(id: Id, { container, netns }: HandoverClaim): void {
    const record = this.#require(id);
    assert(record.workload.target.kind === "handover", "only a handover is claimed");
    const target = { ...record.workload.target, path: netns };
    this.#records.put({ ...record, container, workload: { ...record.workload, target } });
    if (netns !== record.workload.target.path) this.#options.refresh();
  }

  /**
   * Gives a host's interface different open ports. The kernel has them when this resolves.
   *
   * @throws {HostError} after `kernel-refused` the record has the new ports, and the kernel is tried again
   */
  async retarget(id: Id, target: HostTarget, signal: AbortSignal): Promise<void> {
    const record = this.#require(id);
    this.#records.put({ ...record, workload: { ...record.workload, target } });
    this.#options.refresh();
    await this.#orSayWhy(signal, (either) => this.#awaitKernel(record, either));
  }

  /** Whether the workload of an attachment is on several networks, and forwards packets between them. */
  joinsNetworks({ workload }: AttachmentRecord): boolean {
    // The host's table keeps it from forwarding between them.
    if (workload.target.kind === "host") return false;
    const endpoints = this.#records.ofWorkload(workload).flatMap(({ endpoints }) => endpoints);
    return endpoints.length > 1 && this.#options.workloads.forwards(workload);
  }

  /** The attachments that {@linkcode joinsNetworks} holds for, ordered by id. */
  joining(): AttachmentRecord[] {
    return this.#records.withSeveralEndpoints().filter((record) => this.joinsNetworks(record));
  }

  /** Stops watching, and ends the leases; everything stays attached. */
  close(): void {
    this.#closing.abort();
    this.#lives.close();
    this.#records.close();
  }

  #require(id: Id): AttachmentRecord {
    const record = this.#records.get(id);
    if (record?.phase === "present") return record;
    throw new HostError("not-found", `No attachment ${id} on this host`);
  }

  #takeUp(record: AttachmentRecord): void {
    if (record.phase === "asking") return this.#records.note({ ...record, phase: "abandoned" });
    if (record.phase !== "present") return;
    const { workloads } = this.#options;
    // After a reboot, a runtime attaches its containers again, in new namespaces.
    const hasEnded = record.container !== undefined && !workloads.isOfThisBoot(record.workload);
    const workload = hasEnded ? null : workloads.adopt(record.workload);
    if (workload === null) return this.#letGo(this.#going(record, "leaving"));
    const adopted = { ...record, workload };
    this.#records.note(adopted);
    this.#lives.resume(adopted);
  }

  async #orSayWhy<Result>(
    client: AbortSignal,
    work: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const signal = AbortSignal.any([client, this.#closing.signal]);
    try {
      return await work(signal);
    } catch (error) {
      if (!signal.aborted || error instanceof HostError) throw error;
      const message = "The client has gone, or the agent stops: nothing was attached";
      throw new HostError("unavailable", message, { cause: error });
    }
  }

  async #attach(request: AttachmentRequest, origin: AttachOrigin): Promise<AttachmentRecord> {
    const isAlone = (): boolean =>
      origin.host === undefined && this.#options.spares?.areLent === true;
    const passOn = (error: unknown): null => {
      if (
        error instanceof HostError && error.code === "unavailable" && !origin.signal.aborted &&
        isAlone()
      ) return null;
      throw error;
    };
    // The leader may be back although the host does not know yet, or be lost while it is asked.
    return await this.#takeOver(request, origin) ??
      (isAlone() ? await this.#takeSpares(request, origin).catch(passOn) : null) ??
      await this.#askLeader(request, origin).catch(passOn) ??
      await this.#takeSpares(request, origin);
  }

  async #askLeader(request: AttachmentRequest, origin: AttachOrigin): Promise<AttachmentRecord> {
    const { signal } = origin;
    await this.#finishLeaving(signal);
    this.#options.requireResources(this.#records.all().length + 1);
    const record = this.#newRecord(request, origin);
    this.#records.put(record);
    let phase: "leaving" | "abandoned" = "abandoned";
    try {
      const made = await this.#createEndpoints(record, request, signal);
      phase = "leaving";
      await this.#awaitProjection(made, signal);
      const placed = withPlace({ ...made, phase: "present" }, this.#options.projection.value);
      this.#records.put(placed);
      return await this.#bringUp(placed, signal);
    } catch (error) {
      // After `close` the record stays as it is, and the next start removes the attachment.
      if (!this.#closing.signal.aborted) this.#leave(record.id, phase);
      throw error;
    }
  }

  /** Attaches a workload to held endpoints, without the leader. Null: none fit. */
  async #takeOver(
    request: AttachmentRequest,
    origin: AttachOrigin,
  ): Promise<AttachmentRecord | null> {
    if (origin.host !== undefined || this.predecessorOf(request) === null) return null;
    // The kernel must have let go of the predecessor, or its end would count as that of the successor.
    await unlessAborted(this.#options.overlay.settled(), origin.signal);
    const held = this.predecessorOf(request);
    if (held === null) return null;
    return await this.#startAlone(request, origin, (draft) => {
      const endpoints = held.endpoints.map((endpoint, place) => ({
        ...endpoint,
        interfaceName:
          present(draft.endpoints[place], "an endpoint for each network").interfaceName,
      }));
      this.#records.succeed(held.id, { ...draft, endpoints });
    });
  }

  /** Attaches a workload to spares, without the leader. */
  async #takeSpares(request: AttachmentRequest, origin: AttachOrigin): Promise<AttachmentRecord> {
    const { spares, overlay, requireResources } = this.#options;
    // As for held endpoints.
    await unlessAborted(overlay.settled(), origin.signal);
    requireResources(this.#records.all().length + 1);
    return await this.#startAlone(request, origin, (draft) => {
      const { wanted, places } = wantedEndpoints(draft, request);
      try {
        this.#records.put(
          withSpares(draft, present(spares, "Spares").lend(wanted, request), places),
        );
      } catch (error) {
        throw error instanceof HostError ? inClientTerms(error, places) : error;
      }
    });
  }

  /** @param keep gives the record endpoints that exist, and writes it */
  async #startAlone(
    request: AttachmentRequest,
    origin: AttachOrigin,
    keep: (draft: AttachmentRecord) => void,
  ): Promise<AttachmentRecord> {
    const draft = this.#newRecord(request, origin);
    try {
      keep({ ...draft, phase: "present" });
    } catch (error) {
      this.#options.workloads.release(draft.workload);
      throw error;
    }
    const record = this.#require(draft.id);
    try {
      return await this.#bringUp(record, origin.signal);
    } catch (error) {
      if (!this.#closing.signal.aborted) this.#leave(record.id);
      throw error;
    }
  }

  async #bringUp(record: AttachmentRecord, signal: AbortSignal): Promise<AttachmentRecord> {
    this.#lives.begin(record);
    this.#options.refresh();
    await this.#awaitKernel(record, signal);
    return record;
  }

  /** Waits for attachments that are leaving: they may still hold the wanted name, address or interface. */
  async #finishLeaving(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.gone().length === 0) return;
    const { tellLeader, overlay } = this.#options;
    await unlessAborted(Promise.all([tellLeader(), overlay.settled()]), signal);
  }

  #findRequest({ requestId, bodyHash }: RequestKey): AttachmentRecord | null {
    const earlier = this.#records.all()
      .find((record) => record.phase === "present" && record.requestId === requestId) ?? null;
    if (earlier !== null && earlier.bodyHash !== bodyHash) throw reused();
    return earlier;
  }

  #newRecord(request: AttachmentRequest, origin: AttachOrigin): AttachmentRecord {
    const { workloads, projection, random, clock } = this.#options;
    const workload = origin.host === undefined
      ? workloads.locate(request)
      : { target: origin.host, namespace: "host" };
    try {
      const earlier = this.#records.ofWorkload(workload);
      refuseAttached(request, earlier, projection.value);
      const promised = earlier.flatMap(({ endpoints }) =>
        endpoints.map((one) => one.interfaceName)
      );
      const taken = this.#records.all().flatMap((record) => record.endpoints)
        .map((endpoint) => endpoint.endpointId);
      return {
        v: 1,
        id: newId(random),
        phase: "asking",
        requestId: origin.requestId,
        bodyHash: origin.bodyHash,
        workload,
        container: request.container,
        name: request.name ?? null,
        aliases: request.aliases,
        lease: request.lease ?? false,
        endpoints: draftEndpoints(request, {
          interfaceNames: [...workloads.interfaceNames(workload), ...promised],
          projection: origin.ignoresReserved === true ? null : projection.received,
          taken: new Set([...taken, ...this.#deleted]),
          random,
        }),
        createdAtMs: clock.nowMs(),
      };
    } catch (error) {
      workloads.release(workload);
      throw error;
    }
  }

  async #createEndpoints(
    record: AttachmentRecord,
    request: AttachmentRequest,
    signal: AbortSignal,
  ): Promise<AttachmentRecord> {
    const { wanted, places } = wantedEndpoints(record, request);
    if (wanted.length === 0) return record;
    const held = this.held().flatMap(({ endpoints }) => endpoints.map((one) => one.endpointId));
    const gone = [...this.gone(), ...held];
    try {
      const networkIds = await this.#options.createEndpoints(wanted, signal);
      return withNetworks(record, new Map(wanted.map(({ id }, at) => [id, networkIds[at]])));
    } catch (error) {
      if (!(error instanceof HostError) || error.code === "unavailable") throw error;
      // The leader has refused, so it has created nothing.
      this.#remove(record);
      if (!gone.some((id) => id === error.details?.endpoint)) throw inClientTerms(error, places);
      // A leader that has just come back got this request before the report.
      const message = `${error.message}, but that endpoint is being deleted. Try again`;
      throw new HostError("unavailable", message, { cause: error });
    }
  }

  async #awaitProjection(record: AttachmentRecord, signal: AbortSignal): Promise<void> {
    const ids = record.endpoints.map(({ endpointId }) => endpointId);
    const { projection, isConnected } = this.#options;
    for (let leftMs = OVERLOAD_DEADLINE_MS; leftMs > 0; leftMs -= PROJECTION_DEADLINE_MS) {
      if (await projection.including(ids, { deadlineMs: PROJECTION_DEADLINE_MS, signal })) return;
      if (!isConnected?.()) break;
    }
    throw new HostError(
      "unavailable",
      "The endpoints were made, but the leader has not told this host of them in time; they are " +
        "being deleted again. Try again",
    );
  }

  async #awaitKernel(record: AttachmentRecord, signal: AbortSignal): Promise<void> {
    const settled = this.#options.overlay.settled();
    const { attached, problems } = await unlessAborted(settled, signal);
    const isPresent = this.#records.get(record.id)?.phase === "present";
    for (const { endpointId, networkId } of record.endpoints) {
      // An interface alone is not enough: a published port may be taken.
      if (isPresent && attached.has(endpointId) && !problems.has(endpointId)) continue;
      const reason = problems.get(endpointId) ??
        (networkId === null ? null : problems.get(networkId)) ??
        (isPresent ? shortageOf(problems.get("")) : null);
      const ended = "The workload ended, or its endpoint was deleted, before it was attached";
      throw new HostError("kernel-refused", reason ?? ended);
    }
  }

  /** Removes an attachment: from the kernel at once, from the cluster with the next report. */
  #leave(id: Id, phase: "leaving" | "abandoned" = "leaving"): void {
    const record = this.#records.get(id);
    if (record === undefined || isGoing(record)) return;
    this.#options.workloads.release(record.workload);
    this.#letGo(this.#going(record, phase));
    this.#options.refresh();
    this.#options.onChange();
  }

  /** A host's interface ends only by a command, so nothing waits to take its place. A spare is free for any workload. */
  #going(record: AttachmentRecord, phase: "leaving" | "abandoned"): AttachmentRecord {
    const { holdsEndpoints, spares } = this.#options;
    const isHeld = record.phase === "present" && !isOfHost(record) && holdsEndpoints?.() === true &&
      !record.endpoints.some(({ endpointId }) => spares?.isUnclaimed(endpointId));
    return { ...record, phase, ...(isHeld && { isHeld }) };
  }

  #letGo(going: AttachmentRecord): void {
    this.#lives.end(going.id);
    this.#records.note(going);
    const isDone = going.isHeld !== true && going.endpoints.every(({ reserved }) => reserved);
    if (isDone) this.#remove(going);
  }

  #remove(record: AttachmentRecord): void {
    if (!isGoing(record)) this.#options.workloads.release(record.workload);
    this.#lives.end(record.id);
    this.#records.remove(record.id);
  }
}

function reused(): HostError {
  return new HostError("request-reused", "This request id was used for a different attachment");
}
