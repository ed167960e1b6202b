import { type Id, isSameJson, newId } from "../../base/mod.ts";
import type {
  Attachment,
  AttachmentRequest,
  AttachRequest,
  EndpointNames,
  HandoverClaim,
  JoinableNetwork,
  KnownFault,
  LocalEndpoint,
  OfflineOutlook,
  SpareCount,
  Succession,
  WorkloadIdentity,
  WorkloadTarget,
} from "../../model/mod.ts";
import { joinableOf, joiningFaults, workloadIdentityOf } from "../../protocol/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import { HostError } from "../host_error.ts";
import type { LeaderRequests } from "../leader/leader_requests.ts";
import type { LevelSource, PlaceOccupant, PlaceUses } from "../ports.ts";
import { requireFreeNames } from "./spares/choose_spare.ts";
import { HostSpares } from "./spares/host_spares.ts";
import type { Spare } from "./spares/spare.ts";
import { aliasesWithRoom, hasNames, possibleAliases } from "./aliases.ts";
import type { OpenLease } from "./attachment_lives.ts";
import { type AttachmentRecord, type AttachmentStore, isOfHost } from "./attachment_store.ts";
import { Attachments } from "./attachments.ts";
import type { ContainerOrigin, DesiredPort } from "./attachments_options.ts";
import { AttachmentRecords } from "./attachment_records.ts";
import { type HostPlace, isHandedOver, lastUseOf, ownerOf, placesOf } from "./kept_places.ts";
import { isOnOverlay, type OutlookFacts, outlookOf } from "./offline_outlook.ts";
import { PlaceKeeper } from "./place_keeper.ts";
import { HostInterfaces } from "./host_interfaces.ts";
import { viewAttachment } from "./host_views.ts";
import { hasSameIdentity, Identities } from "./identity/identities.ts";
import { lostNameFaults, lostPlaceFault, lostPortFaults } from "./lost_names.ts";

/** What {@linkcode HostWorkloads} needs of the host's agent. */
export interface HostWorkloadsParts {
  readonly nodeId: Id;
  readonly store: AttachmentStore;
  readonly desired: DesiredPort;
  readonly requests: LeaderRequests;
  readonly reporter: LevelSource;
  /** Ends a pause of the search for a leader, because a workload waits. */
  readonly hurry: () => void;
}

/** The workloads of this host, and the endpoints that it has for them. */
export class HostWorkloads {
  /** The host's own interfaces on networks. */
  readonly interfaces: HostInterfaces;
  readonly #options: HostAgentOptions;
  readonly #parts: HostWorkloadsParts;
  readonly #desired: DesiredPort;
  readonly #attachments: Attachments;
  readonly #spares: HostSpares;
  readonly #records: AttachmentRecords;
  /** The names and ports that workloads have lost, and what that was found from. */
  #lost: { readonly sources: readonly unknown[]; readonly faults: readonly KnownFault[] } = {
    sources: [],
    faults: [],
  };
  readonly #keeper: PlaceKeeper;
  readonly #identities: Identities;
  #uses: PlaceUses = new Map();
  #predecessors: ReadonlyMap<Id, Succession> = new Map();

  /** Takes over those of an earlier process. */
  constructor(options: HostAgentOptions, parts: HostWorkloadsParts) {
    this.#options = options;
    const { nodeId, desired, requests, reporter } = this.#parts = parts;
    const { connection, leader: projection } = this.#desired = desired;
    const records = this.#records = new AttachmentRecords(parts.store, options.runFiles);
    const ports = {
      ...options,
      ...parts,
      records,
      projection,
      isConnected: () => connection.isConnected,
      tellLeader: () => reporter.send(),
      refresh: () => this.#refresh(),
    };
    const identities = this.#identities = new Identities(ports);
    const createEndpoints: LeaderRequests["createEndpoints"] = (wanted, signal) =>
      requests.createEndpoints(identities.addTo(wanted), signal);
    this.#keeper = new PlaceKeeper({ ...ports, requests: { createEndpoints } });
    this.#spares = new HostSpares({
      ...ports,
      untold: () => [
        ...this.gone(),
        ...this.stopped(),
        ...this.#keeper.unclaimed().map(({ own }) => own.id),
      ],
    });
    this.#attachments = new Attachments({
      ...ports,
      requireResources: (attachments) => options.requireResources?.(attachments),
      createEndpoints,
      reachLeader: (signal) => requests.joinableNetworks(nodeId, signal),
      spares: this.#spares,
      onChange: () => void reporter.send(),
    });
    this.interfaces = new HostInterfaces(options, {
      attachments: this.#attachments,
      projection,
      reporter,
      askForPods: (id, signal) => requests.askForPods(id, signal),
      askWhatCloses: (network, signal) => requests.closingPrefixes(nodeId, network, signal),
      newId: () => newId(options.random),
      detach: (id) => this.detach(id),
    });
  }

  /** It stays the same object until it changes. */
  get uses(): PlaceUses {
    return this.#uses;
  }

  get spares(): readonly Spare[] {
    return this.#spares.all;
  }

  /** How many spares are left on each network. */
  get spareCounts(): readonly SpareCount[] {
    return this.#spares.counts;
  }

  /** Whether new workloads take spare endpoints now. */
  get lendsSpares(): boolean {
    return this.#spares.areLent;
  }

  /** The networks of the last projection while no leader is connected; null: one is, or the host has no projection. */
  get offlineNetworks(): readonly JoinableNetwork[] | null {
    const { connection, leader: { value } } = this.#desired;
    if (!connection.isCutOff || value === null) return null;
    return value.networks.map((network) => joinableOf({ ...network, keys: network.encryption }));
  }

  /** The number of attachments whose endpoints wait for their workloads. */
  get heldCount(): number {
    return this.#records.kept().length;
  }

  /** As {@linkcode AttachmentRecords.isSaved}. */
  get isSaved(): boolean {
    return this.#records.isSaved;
  }

  /** Attaches a workload to all networks or to none. Its interfaces exist when this resolves. */
  async attach(request: AttachRequest & ContainerOrigin): Promise<Attachment> {
    this.#parts.hurry();
    try {
      await this.#untilDecided(request.signal);
      const asked = await this.#withPossibleAliases(request.request);
      return this.#view(await this.#attachments.attach(asked, request));
    } catch (cause) {
      const lacksLeader = cause instanceof HostError && cause.code === "unavailable";
      if (!lacksLeader || !this.#desired.connection.isOffline) throw cause;
      const message =
        `${cause.message}. With no leader and no spare endpoint, a workload can start only ` +
        "if it ran here before, on the same networks. See `agent doctor --offline`";
      throw new HostError("unavailable", message, { cause });
    }
  }

  /** The names of the containers of Docker that have a kept place: on this network, or on any. */
  async keptContainers(networkId: Id | null, signal: AbortSignal): Promise<readonly string[]> {
    await this.#untilDecided(signal);
    return this.#containerPlaces().flatMap((place) =>
      (networkId ?? place.network.id) === place.network.id ? ownerOf(place) ?? [] : []
    );
  }

  /** These containers of Docker were removed, so their places end. */
  endPlacesOf(containers: readonly string[]): void {
    const ended = this.#containerPlaces().filter((place) =>
      containers.some((name) => name === ownerOf(place))
    );
    this.#keeper.end(ended.map(({ own }) => own.id));
  }

  /** Notes the name that the container of an attachment has in Docker. */
  setOwner(id: Id, owner: string): void {
    const record = this.#records.get(id);
    if (record?.phase !== "present" || record.owner === owner) return;
    this.#records.note({ ...record, owner });
    this.#keeper.changed();
  }

  /** Tells proxies which containers have the shared labels of earlier ones, by endpoint. It replaces the last such list. */
  setPredecessors(predecessors: ReadonlyMap<Id, Succession>): void {
    this.#predecessors = predecessors;
    this.#refresh();
  }

  /** Opens a lease of an attachment. Closing it only triggers a check of the workload. */
  openLease(id: Id): OpenLease {
    return this.#attachments.openLease(id);
  }

  /** Notes what a runtime has said about an interface that was handed over to it. */
  claim(id: Id, claim: HandoverClaim): void {
    this.#attachments.claim(id, claim);
  }

  /** Replaces the names of an endpoint of this host, and notes its identity if that is given. Offline, the host decides. @throws {HostError} */
  async rename(
    endpointId: Id,
    { name, aliases: asked, workloadId, hostname }: EndpointNames & WorkloadIdentity,
    signal: AbortSignal,
  ): Promise<void> {
    if (workloadId !== undefined) this.#identify(endpointId, { workloadId, hostname });
    const all = aliasesWithRoom(asked, this.#parts.reporter, this.#desired.leader.value);
    const spares = this.#spares;
    // The caller asks again and again for what was left out.
    if (all !== asked && hasNames(this.#desired.merged, endpointId, { name, aliases: all })) return;
    if (spares.isUnclaimed(endpointId)) return spares.rename(endpointId, { name, aliases: all });
    if (this.#renamesOffline(endpointId, { name, aliases: all })) return;
    const names = { name, aliases: await possibleAliases(all, this.#parts.reporter) };
    if (names.aliases !== all && hasNames(this.#desired.merged, endpointId, names)) return;
    await this.#identities.rename(endpointId, names, signal);
  }

  /** The attachments of all workloads, ordered by id. */
  attachments(): readonly Attachment[] {
    return this.#attachments.list().filter((record) => !isOfHost(record)).map((record) =>
      this.#view(record)
    );
  }

  /** The workload that has an endpoint of this host; null: none has. */
  targetOf(endpointId: Id): WorkloadTarget | null {
    return this.#attachments.list().find(({ phase, endpoints }) =>
      phase === "present" && endpoints.some((one) => one.endpointId === endpointId)
    )?.workload.target ?? null;
  }

  /** Takes a workload off its networks, and tells the leader. */
  async detach(id: Id): Promise<void> {
    await this.#attachments.detach(id);
    // Without a leader, a later report tells it. Waiting would only delay the end of each container.
    if (this.#desired.connection.isConnected) await this.#parts.reporter.send();
  }

  /** What the kernel should have of the workloads. */
  localEndpoints(): readonly LocalEndpoint[] {
    return this.#attachments.localEndpoints();
  }

  /** Endpoints that the leader should delete. */
  gone(): readonly Id[] {
    return [...new Set([...this.#attachments.gone(), ...this.#spares.gone()])];
  }

  /** Endpoints that the leader should keep as places. */
  stopped(): readonly Id[] {
    return this.#records.stopped(this.#desired.leader.received);
  }

  /** The leader has deleted these endpoints. */
  forget(endpointIds: readonly Id[]): void {
    this.#attachments.forget(endpointIds);
    this.#spares.forget(endpointIds);
  }

  /** These endpoints have gone from the kernel with their workload. */
  endpointsGone(endpointIds: ReadonlySet<Id>): void {
    this.#attachments.endpointsGone(endpointIds);
  }

  /** There is a new projection, from a leader or from an earlier process. */
  projectionChanged(): void {
    const { received } = this.#desired.leader;
    if (received !== null) this.#spares.take(received);
    this.#attachments.projectionChanged();
    this.#identities.changed();
    this.#follow();
  }

  /** A leader has sent a projection, or has said that the last one still holds. */
  leaderAnswered(): void {
    this.#identities.changed();
    this.#keeper.changed();
    this.#spares.changed();
  }

  /** The cluster's format level has changed, or is known for the first time. */
  levelChanged(): void {
    this.#identities.changed();
  }

  /** Peers may have confirmed the present names. */
  peersConfirmed(): void {
    this.#spares.confirm();
  }

  /** What would not come back after a boot without the managers. */
  async offlineOutlook(
    unnamedAtBoot: OutlookFacts["unnamedAtBoot"],
    signal: AbortSignal,
  ): Promise<OfflineOutlook> {
    const silentPeers = await this.#desired.peers.probe(signal);
    const { leader: { value: projection }, kept } = this.#desired;
    const records = [...this.#records.present(), ...this.#records.kept()].filter((record) =>
      !isOfHost(record)
    );
    return outlookOf({
      projection,
      places: records.flatMap((record) => placesOf(record, projection)),
      spares: this.spareCounts,
      diskFault: kept.fault,
      isOnOverlay: isOnOverlay(this.#options.attachmentsPath),
      silentPeers,
      unnamedAtBoot,
    });
  }

  faults(): readonly KnownFault[] {
    const [records, projection] = [this.#attachments.list(), this.#desired.merged];
    // Each report asks, and an idle host has the same answer.
    const [sources, before] = [[projection, ...records], this.#lost.sources];
    if (sources.length !== before.length || sources.some((one, at) => one !== before[at])) {
      this.#lost = {
        sources,
        faults: [...lostNameFaults(records, projection), ...lostPortFaults(records, projection)],
      };
    }
    return [
      ...joiningFaults(this.#joining()),
      ...this.#lost.faults,
      ...this.#attachments.cutOff().map(lostPlaceFault),
      ...this.#keeper.faults(),
      ...this.#spares.faults(),
    ];
  }

  /** This host is no longer a member. */
  removed(): void {
    this.#identities.close();
    this.#keeper.close();
    this.#spares.close();
  }

  /** Everything stays attached. */
  close(): void {
    this.#identities.close();
    this.#keeper.close();
    this.#spares.close();
    this.#attachments.close();
  }

  /** The records have changed. */
  #refresh(): void {
    this.#follow();
    this.#desired.changed();
    this.#keeper.changed();
    this.#identities.changed();
  }

  #identify(endpointId: Id, identity: WorkloadIdentity): void {
    const record = this.#identities.recordOf(endpointId);
    if (record === undefined || hasSameIdentity(record, identity)) return;
    this.#records.note({ ...record, ...identity });
    const before = this.#uses;
    this.#follow();
    if (this.#uses !== before) this.#desired.changed();
    this.#identities.changed();
  }

  /** Finds where this host knows better than the leader's projection. */
  #follow(): void {
    this.#spares.changed();
    const stopped = this.#records.keptPlaces(this.#desired.leader.value)
      .filter(({ attached, own }) => !attached.reserved && own.isKept !== true);
    // A reserved endpoint still has the identity of its last workload. For any other, a leader hears of a change at once.
    const misidentified = this.#identities.unconfirmed().filter(({ attached, own }) =>
      own.workloadId !== undefined && (attached.reserved || !this.#desired.connection.isConnected)
    );
    const successors = [...this.#predecessors.keys()].flatMap((id) =>
      this.#identities.placeOf(id) ?? []
    );
    const occupant = (id: Id, record: AttachmentRecord | undefined): PlaceOccupant => {
      const succession = this.#predecessors.get(id);
      // A different container may have taken the endpoint since.
      const holds = succession?.workloadId === record?.workloadId;
      return { ...workloadIdentityOf(record ?? {}), ...(holds && succession) };
    };
    const uses: PlaceUses = new Map([
      ...stopped.map(({ own }) => [own.id, null] as const),
      ...[...misidentified, ...successors, ...this.#keeper.unclaimed()].map((place) =>
        [place.own.id, { ...lastUseOf(place), ...occupant(place.own.id, place.record) }] as const
      ),
      ...this.#spares.uses.entries().map(([id, use]) =>
        [id, use && { ...use, ...occupant(id, this.#identities.recordOf(id)) }] as const
      ),
    ]);
    if (!isSameJson([...uses], [...this.#uses])) this.#uses = uses;
  }

  #containerPlaces(): readonly HostPlace[] {
    return this.#records.keptPlaces(this.#desired.leader.value).filter(({ record }) =>
      isHandedOver(record)
    );
  }

  /** False: that is for the leader. @throws {HostError} `name-taken` */
  #renamesOffline(endpointId: Id, names: EndpointNames): boolean {
    const { leader: { value }, merged, connection } = this.#desired;
    const place = this.#records.present().flatMap((record) => placesOf(record, value)).find((
      { own },
    ) => own.id === endpointId);
    const network = merged?.networks.find(({ id }) => id === place?.network.id);
    if (merged?.keepsPlaces !== true || place === undefined || network === undefined) return false;
    if (!connection.isOffline && place.attached.isUnclaimed !== true) return false;
    requireFreeNames(names, endpointId, network, {
      projection: merged,
      used: this.#records.running(),
    }, "");
    const use = { ...lastUseOf(place), ...names };
    if (isSameJson(use, lastUseOf(place))) return true;
    this.#records.noteUse(endpointId, { use, isUnclaimed: true });
    this.#refresh();
    return true;
  }

  /** A new process that could start a workload by itself first finds out whether it has a leader. */
  async #untilDecided(signal: AbortSignal): Promise<void> {
    if (this.#spares.exist || this.heldCount > 0) {
      await this.#desired.connection.untilDecided(signal);
    }
  }

  async #withPossibleAliases(given: AttachmentRequest): Promise<AttachmentRequest> {
    if (given.container === undefined || given.aliases === undefined) return given;
    const { reporter } = this.#parts;
    const aliases = aliasesWithRoom(given.aliases, reporter, this.#desired.leader.value);
    const asked = { ...given, aliases };
    if (!aliases.some((alias) => alias.includes("."))) return asked;
    // The cluster's level allows them if it allows spares or kept places, or if a place has had one.
    const { value } = this.#desired.leader;
    const isAllowed = this.#spares.exist || value?.keepsPlaces === true ||
      this.#records.keptPlaces(value).some(({ own }) =>
        own.aliases.some((alias) => alias.includes("."))
      );
    if (isAllowed) return asked;
    return { ...asked, aliases: await possibleAliases(aliases, reporter) };
  }

  /** A view searches the projection, so only these few get one. */
  #joining(): readonly Attachment[] {
    return this.#attachments.joining().map((record) => this.#view(record));
  }

  #view(record: AttachmentRecord): Attachment {
    const { overlay, hostDns } = this.#options;
    const dns = hostDns?.() ?? { search: [], options: [] };
    const view = viewAttachment(record, this.#desired.merged, overlay.status, dns);
    return { ...view, joinsNetworks: this.#attachments.joinsNetworks(record) };
  }
}
