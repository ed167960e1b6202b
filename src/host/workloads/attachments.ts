import { BY_NODE } from "../../protocol/mod.ts";
import { assert, type Id, newId, shortageOf } from "../../base/mod.ts";
import type {
  AttachmentRequest,
  HandoverClaim,
  HostTarget,
  LocalEndpoint,
} from "../../model/mod.ts";
import { unlessAborted } from "../abort.ts";
import { HostError } from "../host_error.ts";
import { draftEndpoints, refuseAttached } from "./attachment_draft.ts";
import { AttachmentLives, type OpenLease } from "./attachment_lives.ts";
import { type AttachmentRecords, endpointIdsOf, hasWorkload } from "./attachment_records.ts";
import { type AttachmentRecord, isOfHost } from "./attachment_store.ts";
import type { AttachmentsOptions, AttachOrigin } from "./attachments_options.ts";
import { after } from "./endpoint_life.ts";
import { EndpointSource } from "./endpoint_source.ts";
import { AddressHandover } from "./identity/address_handover.ts";
import { newIdentity } from "./identity/new_identity.ts";
import { identityOf, isHandedOver, lastUseOf, placesOf } from "./kept_places.ts";
import { KeyWait } from "./key_wait.ts";
import { OnceByRequest, type RequestKey } from "./once_by_request.ts";

/** Why an attachment leaves the kernel. */
type End = "stopped" | "ended" | "unanswered";

/** The workloads of this host that are attached to networks. */
export class Attachments {
  readonly #options: AttachmentsOptions;
  readonly #records: AttachmentRecords;
  readonly #source: EndpointSource;
  readonly #lives: AttachmentLives;
  readonly #keyWait: KeyWait;
  readonly #handover: AddressHandover;
  readonly #once = new OnceByRequest<AttachmentRecord>();
  readonly #closing = new AbortController();
  /** Endpoints that the leader has deleted. While the projection still has one, it looks like a reserved one. */
  readonly #deleted = new Set<Id>();
  #keptAtLeader: readonly Id[] = [];

  /** Takes over the attachments of an earlier process, and removes those whose workload is gone. */
  constructor(options: AttachmentsOptions) {
    this.#options = options;
    this.#lives = new AttachmentLives(options.workloads, (id) => this.#leave(id));
    this.#records = options.records;
    this.#keyWait = new KeyWait(options, this.#closing.signal);
    this.#handover = new AddressHandover(
      options.clock,
      (nodeId, sinceMs) => options.desired.peers.answersOffline(nodeId, sinceMs),
    );
    this.#source = new EndpointSource(options, {
      handover: this.#handover,
      draft: (request, origin) => this.#newRecord(request, origin),
      fail: (record, event) => this.#fail(record, event),
    });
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

  /** Endpoints that the leader should delete, and revoked ones that this host no longer uses. */
  gone(): Id[] {
    const { received } = this.#options.projection;
    const gone = this.#records.gone();
    if (received === null) return gone;
    // A restore brings places back, and a new file of attachments knows none.
    const used = this.#keptAtLeader.length === 0 ? new Set() : this.#records.used();
    const unknown = this.#keptAtLeader.filter((id) => !used.has(id));
    const { revoked = [] } = received;
    const { overlay, desired } = this.#options;
    // One of them may be a tunnel's. Once that is reported, `device rm` no longer waits for this host.
    const mayBeInUse = revoked.length > 0 &&
      (desired.kept.outdatedFault !== null || overlay.devices?.hasStrayTunnel(received));
    return [...gone, ...unknown, ...mayBeInUse ? [] : revoked];
  }

  /** Those whose workloads run on without an endpoint that they had. */
  cutOff(): AttachmentRecord[] {
    return this.#records.all().filter((record) =>
      record.isCutOff === true && hasWorkload(record) &&
      this.#options.workloads.interfaceNames(record.workload).length > 0
    );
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
    const { received } = projection;
    if (received === null) return;
    this.#keptAtLeader = received.networks.flatMap(({ endpoints }) =>
      BY_NODE.of(endpoints, received.node.id).flatMap(({ id, isKept }) => isKept ? id : [])
    );
    for (const record of this.#records.all()) {
      if (record.phase === "cut-off" && !this.cutOff().includes(record)) this.#remove(record);
      if (record.phase === "present" || record.phase === "kept") {
        this.#dropDeleted(record, received.revoked ?? []);
      }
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
    const going = this.#stopped(this.#require(id));
    if (going.phase === "kept") this.#records.putForThisBoot(going);
    else this.#records.put(going);
    this.#release(going);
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
    this.#records.putForThisBoot({
      ...record,
      container,
      workload: { ...record.workload, target },
    });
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
    if (record.phase === "asking") return this.#records.note(after(record, "unanswered"));
    if (!hasWorkload(record)) return;
    const { workloads } = this.#options;
    // After a reboot, a runtime attaches its containers again, in new namespaces.
    const hasEnded = record.container !== undefined && !workloads.isOfThisBoot(record.workload);
    const workload = hasEnded ? null : workloads.adopt(record.workload);
    if (workload === null) return this.#letGo(this.#stopped(record));
    // A record of an earlier release has no identity. Docker tells that of its containers.
    const lacksIdentity = record.workloadId === undefined && !isHandedOver(record);
    const identity = lacksIdentity && newIdentity(record, this.#records.ofWorkload(workload));
    const adopted = { ...record, workload, ...identity };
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
      const message =
        "Nothing was attached, because the client disconnected or the agent is stopping";
      throw new HostError("unavailable", message, { cause: error });
    }
  }

  async #attach(request: AttachmentRequest, origin: AttachOrigin): Promise<AttachmentRecord> {
    const record = await this.#source.supply(request, origin);
    for (const earlier of this.#records.ofWorkload(record.workload)) {
      if (earlier.phase === "cut-off") this.#remove(earlier);
    }
    try {
      this.#lives.begin(record);
      this.#options.refresh();
      const networkIds = this.#networksToAwait(record);
      const keys = this.#keyWait.forNetworks(networkIds);
      await this.#awaitKernel(record, origin.signal);
      const handover = this.#handover.wait(
        placesOf(record, this.#options.projection.value),
        origin.signal,
      );
      await unlessAborted(
        Promise.all([keys, handover, this.#awaitPaths(networkIds)]),
        origin.signal,
      );
      return record;
    } catch (error) {
      // A start that fails costs no place, and earns none.
      const hadPlace = record.endpoints.some(({ isResumed, reserved }) => isResumed || reserved);
      this.#fail(record, hadPlace ? "stopped" : "ended");
      throw error;
    }
  }

  #fail(record: AttachmentRecord, event: End | "refused"): void {
    if (event === "refused") this.#remove(record);
    // After `close` the record stays as it is, and the next start removes the attachment.
    else if (!this.#closing.signal.aborted) this.#leave(record.id, event);
  }

  /** Takes the endpoints out of a record that were deleted at the leader. */
  #dropDeleted(record: AttachmentRecord, revoked: readonly Id[]): void {
    const endpoints = record.endpoints.filter(({ endpointId }) =>
      this.#options.projection.has(endpointId)
    );
    if (endpoints.length === record.endpoints.length) return;
    const isCutOff = record.phase === "present" && !isOfHost(record) &&
      record.endpoints.some((one) =>
        !endpoints.includes(one) && (one.isUnclaimed || revoked.includes(one.endpointId))
      );
    const left = { ...record, endpoints, ...(isCutOff && { isCutOff }) };
    if (endpoints.length > 0) this.#records.note(left);
    else if (isCutOff) this.#records.note(after(left, "revoked"));
    else this.#remove(record);
  }

  #findRequest({ requestId, bodyHash }: RequestKey): AttachmentRecord | null {
    const earlier = this.#records.all()
      .find((record) => record.phase === "present" && record.requestId === requestId) ?? null;
    if (earlier !== null && earlier.bodyHash !== bodyHash) throw reused();
    return earlier;
  }

  #newRecord(request: AttachmentRequest, origin: AttachOrigin): AttachmentRecord {
    const { workloads, projection, random, clock } = this.#options;
    this.#options.requireResources(this.#records.all().filter(hasWorkload).length + 1);
    const workload = origin.host === undefined
      ? workloads.locate(request)
      : { target: origin.host, namespace: "host" };
    try {
      const earlier = this.#records.ofWorkload(workload);
      refuseAttached(request, earlier, projection.value);
      const promised = earlier.flatMap(({ endpoints }) =>
        endpoints.map((one) => one.interfaceName)
      );
      const record: AttachmentRecord = {
        v: 1,
        id: newId(random),
        phase: "asking",
        requestId: origin.requestId,
        bodyHash: origin.bodyHash,
        workload,
        container: request.container,
        ...(request.sandboxed && { isSandboxed: true }),
        owner: origin.owner,
        name: request.name ?? null,
        aliases: request.aliases,
        lease: request.lease ?? false,
        endpoints: draftEndpoints(request, {
          interfaceNames: [...workloads.interfaceNames(workload), ...promised],
          projection: origin.ignoresReserved === true ? null : projection.value,
          taken: this.#notReserved(),
          random,
        }),
        createdAtMs: clock.nowMs(),
      };
      return { ...record, ...newIdentity(record, earlier) };
    } catch (error) {
      workloads.release(workload);
      throw error;
    }
  }

  /** The endpoints of this host that are not reserved ones, or that a workload has. */
  #notReserved(): ReadonlySet<Id> {
    const { value, isKept } = this.#options.projection;
    const vouched = new Set(
      this.#records.keptPlaces(value).flatMap(({ attached, own }) =>
        attached.reserved ? own.id : []
      ),
    );
    // A projection of an earlier process may have endpoints that are deleted.
    const doubted = isKept
      ? value?.networks.flatMap(({ endpoints }) =>
        BY_NODE.of(endpoints, value.node.id).map(({ id }) => id)
      )
      : [];
    return new Set([
      ...this.#records.all().flatMap(endpointIdsOf),
      ...this.#deleted,
      ...doubted ?? [],
    ]).difference(vouched);
  }

  /** Without a leader, a workload does not wait for its peers. An unclaimed endpoint means that none has just answered. */
  #networksToAwait({ endpoints }: AttachmentRecord): readonly Id[] {
    const { isConnected } = this.#options.desired.connection;
    if (!isConnected || endpoints.some(({ isUnclaimed }) => isUnclaimed)) return [];
    return endpoints.flatMap(({ networkId }) => networkId ?? []);
  }

  /** Hosts in different sites look for a path only once they share a network. Call it when the kernel has these networks. */
  async #awaitPaths(networkIds: readonly Id[]): Promise<void> {
    const { projection, awaitNewPaths } = this.#options;
    const networks = projection.value?.networks.filter(({ id }) => networkIds.includes(id)) ?? [];
    await awaitNewPaths?.((nodeId) =>
      networks.some(({ endpoints }) => BY_NODE.of(endpoints, nodeId).length > 0)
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
      const ended = "The workload exited, or its endpoint was deleted, before it was attached";
      throw new HostError("kernel-refused", reason ?? ended);
    }
  }

  /** Removes an attachment from the kernel at once. The leader hears of it with the next report. */
  #leave(id: Id, event: End = "stopped"): void {
    const record = this.#records.get(id);
    if (record === undefined || !hasWorkload(record)) return;
    this.#release(event === "stopped" ? this.#stopped(record) : after(record, event));
  }

  #release(going: AttachmentRecord): void {
    this.#handover.note(placesOf(going, this.#options.projection.value));
    this.#options.workloads.release(going.workload);
    this.#letGo(going);
    this.#options.refresh();
    this.#options.onChange();
  }

  /** A host's interface ends only by a command, so nothing waits to take its place. A spare is free for any workload. */
  #stopped(record: AttachmentRecord): AttachmentRecord {
    const { spares, projection: { value }, desired: { connection } } = this.#options;
    const isKept = connection.isCutOff ||
      (identityOf(record) !== null &&
        (value === null ? connection.isConnected : value.keepsPlaces === true));
    const places = placesOf(record, value);
    const endpoints = record.endpoints.filter(({ endpointId }) => !spares.isUnclaimed(endpointId))
      .map((one) => {
        const place = places.find(({ attached }) => attached === one);
        return place === undefined ? one : { ...one, use: lastUseOf(place) };
      });
    return isKept && endpoints.length > 0 && !isOfHost(record)
      ? after({ ...record, endpoints }, "stopped")
      : after(record, "ended");
  }

  #letGo(going: AttachmentRecord): void {
    this.#lives.end(going.id);
    const isDone = going.phase !== "kept" && going.endpoints.every(({ reserved }) => reserved);
    if (isDone) this.#records.remove(going.id);
    else if (this.#records.get(going.id) !== going) this.#records.note(going);
  }

  #remove(record: AttachmentRecord): void {
    if (hasWorkload(record)) this.#options.workloads.release(record.workload);
    this.#lives.end(record.id);
    this.#records.remove(record.id);
  }
}

function reused(): HostError {
  return new HostError(
    "request-reused",
    "This request ID was already used for a different attachment",
  );
}
