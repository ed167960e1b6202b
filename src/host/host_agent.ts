import { hostOf, type Id, isNamedAddress, newId, parseSocketAddress } from "../base/mod.ts";
import type { Trust } from "../lib/ca/mod.ts";
import type { TlsIdentity } from "../lib/tls/mod.ts";
import type {
  Attachment,
  AttachmentRequest,
  AttachRequest,
  EndpointNames,
  FollowOptions,
  HandoverClaim,
  HostStatus,
  JoinableNetwork,
  ManagerAddress,
  Projection,
  WorkloadTarget,
} from "../model/mod.ts";
import { DEFAULT_SETTINGS, faultIf, joiningFaults } from "../protocol/mod.ts";
import { WorkingAlone } from "./alone/working_alone.ts";
import type { HostAgentOptions } from "./host_agent_options.ts";
import { HostError } from "./host_error.ts";
import { IdentityStore, type NodeRecord } from "./identity/identity.ts";
import { ManagerContact } from "./identity/manager_contact.ts";
import { greetNamedManager } from "./identity/named_manager.ts";
import { Renewal } from "./identity/renewal.ts";
import { OwnPlace } from "./identity/own_place.ts";
import { Checker } from "./leader/checker.ts";
import { Echoes } from "./leader/echo.ts";
import { witness } from "./leader/witness.ts";
import { JoinableNetworks, type ListAge } from "./leader/joinable_networks.ts";
import { LeaderRequests } from "./leader/leader_requests.ts";
import { NewestProjection } from "./leader/newest_projection.ts";
import { ProjectionStream } from "./leader/projection_stream.ts";
import { reportUses } from "./leader/prefix_uses.ts";
import { reportRuleCounts } from "./leader/rule_counts.ts";
import { reportSight } from "./leader/trace_orders.ts";
import type { OverlayStatus, PathFacts } from "./ports.ts";
import { type FaultSource, FaultSources } from "./report/fault_sources.ts";
import { HostCondition } from "./report/host_condition.ts";
import { Reporter } from "./report/reporter.ts";
import { unopenedPortFaults } from "./report/unopened_ports.ts";
import type { OpenLease } from "./workloads/attachment_lives.ts";
import { type AttachmentRecord, AttachmentStore, isOfHost } from "./workloads/attachment_store.ts";
import { Attachments } from "./workloads/attachments.ts";
import { hasNames, possibleAliases } from "./workloads/aliases.ts";
import { projectedEndpoints } from "./workloads/held_endpoints.ts";
import { HostInterfaces } from "./workloads/host_interfaces.ts";
import { viewAttachment } from "./workloads/host_views.ts";
import { lostNameFaults, lostPortFaults } from "./workloads/lost_names.ts";

/** A node's half of the agent: one for each host, managers included. */
export class HostAgent {
  /** The node's record as it was when this process started. */
  readonly record: NodeRecord;
  /** Its site, and whether it is alone there. */
  readonly place: OwnPlace;
  /** The host's own interfaces on networks. */
  readonly interfaces: HostInterfaces;
  readonly #options: HostAgentOptions;
  readonly #identity: IdentityStore;
  readonly #contact: ManagerContact;
  readonly #requests: LeaderRequests;
  readonly #joinable: JoinableNetworks;
  readonly #attachments: Attachments;
  readonly #reporter: Reporter;
  readonly #checker: Checker;
  readonly #echoes: Echoes;
  readonly #stream: ProjectionStream;
  readonly #renewal: Renewal;
  readonly #projection: NewestProjection;
  readonly #alone: WorkingAlone;
  readonly #condition: HostCondition;
  readonly #faultSources: FaultSources;
  #role: NodeRecord["role"];
  /** As `connected`, but also there while the parts are made. */
  #hasStream = false;

  /** Reads the node's identity from disk, and begins to work. */
  constructor(options: HostAgentOptions) {
    this.#options = options;
    const { files, clock, random, logger } = options;
    this.#identity = new IdentityStore(files);
    this.record = this.#identity.readRecord();
    this.place = new OwnPlace(this.#identity, options.logger);
    this.#role = this.#identity.readTls().role;
    this.#contact = new ManagerContact(this.#identity, options);
    const { link } = this.#contact;
    this.#requests = new LeaderRequests(link, clock, random, options.ownLeader);
    this.#joinable = new JoinableNetworks(
      (signal) => this.#requests.joinableNetworks(this.record.nodeId, signal),
      // A question would end the wait, so all hosts with Docker would come back at once.
      () => this.connected || link.returns.isWaiting ? this.#reporter.networksDigest : null,
    );
    this.#projection = new NewestProjection(clock);
    this.#reporter = new Reporter({
      link,
      ownLeader: options.ownLeader,
      clock,
      logger,
      report: () => this.#condition.report(),
      isChanged: () => this.#condition.isChanged(),
      peerCounts: options.peerCounts,
      plainRates: options.plainRates,
      onTaken: (report, reply) => this.#condition.answered(report, reply),
    });
    this.#echoes = new Echoes({ ...options, link: this.#contact.link });
    this.#checker = new Checker({
      link,
      logger,
      projection: () => this.#projection.value,
      check: options.check,
      // The leader's verdict comes with the answer to a report.
      onReported: () => this.#reporter.sendSoon(),
    });
    const store = new AttachmentStore(options.attachmentsPath);
    this.#alone = new WorkingAlone(options, {
      record: this.record,
      identity: this.#identity,
      store,
      projection: this.#projection,
      isConnected: () => this.connected,
      isRefused: () => this.refusalAsCopy !== null,
      apply: () => this.#attachments.projectionChanged(),
      requests: this.#requests,
      attachments: () => this.#attachments,
      tellLeader: () => this.#reporter.send(),
    });
    this.#attachments = this.#openAttachments(store);
    this.interfaces = new HostInterfaces(options, {
      attachments: this.#attachments,
      projection: this.#projection,
      reporter: this.#reporter,
      askForPods: (id, signal) => this.#requests.askForPods(id, signal),
      askWhatCloses: (network, signal) =>
        this.#requests.closingPrefixes(this.record.nodeId, network, signal),
      newId: () => this.newId(),
      detach: (id) => this.detach(id),
    });
    this.#renewal = new Renewal({
      link,
      ownLeader: options.ownLeader,
      store: this.#identity,
      clock,
      random,
      logger,
      skew: () => this.#condition.skew,
      onRenewed: (fresh, roots) => this.#onRenewed(fresh, roots),
      onRoots: (roots) => {
        this.#contact.dialer.setTrust(roots);
        options.onIdentity(this.#identity.readTls().identity, roots);
      },
    });
    this.#stream = this.#openStream();
    this.#faultSources = new FaultSources(clock);
    this.addFaults(() => joiningFaults(this.#joining()));
    this.addFaults(() => lostNameFaults(this.#attachments.list(), this.projection()));
    this.addFaults(() => lostPortFaults(this.#attachments.list(), this.projection()));
    this.addFaults(() => this.#alone.spares.faults());
    this.addFaults(() => unopenedPortFaults(this.interfaces.list(), this.#projection.value));
    this.addFaults(() => faultIf("projection-not-kept", this.#alone.kept.fault));
    this.#condition = new HostCondition(options, {
      contact: this.#contact,
      requests: this.#requests,
      projection: this.#projection,
      attachments: this.#attachments,
      alone: this.#alone,
      renewal: this.#renewal,
      stream: this.#stream,
      reporter: this.#reporter,
      faultSources: this.#faultSources,
      level: () => this.level,
    });
  }

  /** Role that the present certificate grants. */
  get role(): NodeRecord["role"] {
    return this.#role;
  }

  /** Resolves when the kernel first has the newest projection, and the leader has accepted a report. */
  get ready(): Promise<void> {
    return this.#condition.ready;
  }

  /** Resolves when the kernel has the projection that an earlier process has kept; never if a leader comes first. */
  get startedAlone(): Promise<void> {
    return this.#alone.time.applied;
  }

  /** Whether the host has had no leader for some seconds, and goes on with its last projection. */
  get worksAlone(): boolean {
    return this.#alone.time.sinceMs !== null;
  }

  /** Whether new workloads take spare endpoints now. */
  get lendsSpares(): boolean {
    return this.#alone.spares.areLent;
  }

  /** The cluster's pool of addresses, as far as this node knows. */
  get addressPool(): string {
    return this.#projection.value?.addressPool ?? this.record.addressPool ??
      DEFAULT_SETTINGS.addressPool;
  }

  /** The IP addresses of the managers that this node knows. */
  get managerAddresses(): readonly string[] {
    return this.#contact.incarnation.managers
      .flatMap(({ address, publicAddresses = [] }) => [address, ...publicAddresses])
      .filter((address) => !isNamedAddress(address))
      .map((address) => parseSocketAddress(address).host);
  }

  /** The IP address at which each known manager has last answered. That may be one that the cluster does not know. */
  get reachedManagers(): ReadonlyMap<Id, string> {
    const { incarnation: { managers }, dialer } = this.#contact;
    return new Map(managers.map(({ id, address }) => [id, hostOf(dialer.reachedAt(address))]));
  }

  /** The cluster's format level, as far as this node knows: it sends the leader nothing newer. */
  get level(): number {
    return this.#reporter.level;
  }

  /** Whether the stream from the leader is up. */
  get connected(): boolean {
    return this.#stream.connected;
  }

  /** The leader's words while it refuses this machine as a copy, or null. */
  get refusalAsCopy(): string | null {
    return this.#condition.refusalAsCopy;
  }

  /** Makes all connections anew after a change of address: the old ones would only time out. */
  reconnect(): void {
    this.#stream.reopen();
    this.#contact.dialer.closeAll();
    void this.#reporter.send();
  }

  /** Makes a connection to a manager for a different protocol than HTTP; null: the node is no known manager. */
  openUpgrade(manager: Id, protocol: string): ReturnType<ManagerContact["openUpgrade"]> {
    return this.#contact.openUpgrade(manager, protocol);
  }

  /** A known manager, perhaps this host, has a new address. */
  relocate(manager: ManagerAddress): void {
    this.#contact.relocate(manager);
  }

  /** Whether this known manager answers at this address within 3 s. */
  finds(manager: ManagerAddress): Promise<boolean> {
    return this.#contact.finds(manager);
  }

  /** The overlay's status has changed. */
  overlayChanged(status: OverlayStatus): void {
    if (status.gone.size > 0) this.#attachments.endpointsGone(status.gone);
    this.#condition.overlayChanged(status);
    this.#alone.keys.changed();
    void this.#reporter.send();
  }

  /** The facts about the host have changed. */
  factsChanged(): void {
    void this.#reporter.send();
  }

  /** Asks a part of the agent for its present faults from now on: for each status, and every few seconds for reports. */
  addFaults(source: FaultSource): void {
    this.#faultSources.add(source);
  }

  /** Draws an id for a request. */
  newId(): Id {
    return newId(this.#options.random);
  }

  /** Attaches a workload to all networks or to none. Its interfaces exist when this resolves. */
  async attach(request: AttachRequest): Promise<Attachment> {
    this.#contact.link.returns.hurry();
    try {
      await this.#untilDecided(request.signal);
      const asked = await this.#withPossibleAliases(request.request);
      return this.#view(await this.#attachments.attach(asked, request));
    } catch (cause) {
      const lacksLeader = cause instanceof HostError && cause.code === "unavailable";
      if (!lacksLeader || !this.worksAlone) throw cause;
      const message = `${cause.message}. Without a leader and a spare endpoint, only a workload ` +
        "that ran here starts, with the same name, networks, aliases and ports";
      throw new HostError("unavailable", message, { cause });
    }
  }

  /** The names of the containers on a network whose endpoints are held for their runtime. */
  async heldNames(networkId: Id | null, signal: AbortSignal): Promise<readonly string[]> {
    await this.#untilDecided(signal);
    const projection = this.#projection.value;
    if (projection === null) return [];
    return this.#attachments.held().filter(({ workload }) => workload.target.kind === "handover")
      .flatMap((record) => projectedEndpoints(record, projection))
      .flatMap(({ network, own }) =>
        (networkId ?? network.id) === network.id ? own.name ?? [] : []
      );
  }

  /** Opens a lease of an attachment. Closing it only triggers a check of the workload. */
  openLease(id: Id): OpenLease {
    return this.#attachments.openLease(id);
  }

  /** Notes what a runtime has said about an interface that was handed over to it. */
  claim(id: Id, claim: HandoverClaim): void {
    this.#attachments.claim(id, claim);
  }

  /** Replaces the names of an endpoint of this host. Only those of a spare need no leader. @throws {HostError} */
  async rename(
    endpointId: Id,
    { name, aliases: all }: EndpointNames,
    signal: AbortSignal,
  ): Promise<void> {
    const { spares } = this.#alone;
    if (spares.isUnclaimed(endpointId)) return spares.rename(endpointId, { name, aliases: all });
    const names = { name, aliases: await possibleAliases(all, this.#reporter) };
    // The caller asks again and again for what was left out.
    if (names.aliases !== all && hasNames(this.projection(), endpointId, names)) return;
    await this.#requests.renameEndpoint(endpointId, names, signal);
  }

  /** The networks that this host may join. @throws {HostError} */
  joinableNetworks(
    signal: AbortSignal,
    age: ListAge = "announced",
  ): Promise<readonly JoinableNetwork[]> {
    return this.#joinable.list(age, signal);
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
    if (this.#stream.connected) await this.#reporter.send();
  }

  /** The operations that the reconciler would do now. */
  async plan(): Promise<{ readonly operations: readonly string[] }> {
    return { operations: await this.#options.overlay.plan() };
  }

  /** The newest projection. */
  projection(): Projection | null {
    return this.#alone.named;
  }

  /** What the search for paths to other sites goes by. */
  get pathFacts(): PathFacts {
    return this.#alone.pathFacts;
  }

  /** Sends a request to the leader with the node's own certificate. */
  forward(request: Request): Promise<Response> {
    const isOwnRemoval = request.method === "DELETE" &&
      [this.record.nodeId, this.#options.facts().hostname].some((name) =>
        new URL(request.url).pathname === `/v1/nodes/${name}`
      );
    return isOwnRemoval
      ? this.#requests.forwardOwnRemoval(request)
      : this.#requests.forward(request);
  }

  /** Adds an address at which there may be an unknown manager. */
  consider(address: string): void {
    this.#contact.link.consider(address);
  }

  /**
   * Asks the manager at this address or name from now on, also after a restart. Returns its IP address.
   *
   * @throws {HostError} `unavailable` when no manager of this cluster answers there; then nothing changes
   */
  async follow(address: string, options: FollowOptions): Promise<ManagerAddress> {
    const parts = { store: this.#identity, renewal: this.#renewal, clock: this.#options.clock };
    const found = await greetNamedManager(address, options, parts);
    this.#contact.follow(address, found, options);
    this.reconnect();
    return { id: found.peer.id, address: found.address };
  }

  /** Status of this host. `counters` is empty: the caller adds them. */
  status(): Omit<HostStatus, "manager"> {
    const { nodeId, clusterId } = this.record;
    return {
      nodeId,
      clusterId,
      role: this.#role,
      site: this.place.site,
      interfaces: this.interfaces.list(),
      ...this.#condition.status(),
    };
  }

  /** Stops working; the kernel goes on forwarding. */
  close(): void {
    this.#stream.close();
    this.#renewal.close();
    this.#reporter.close();
    this.#checker.close();
    this.#alone.close();
    this.#echoes.close();
    this.#attachments.close();
    this.#contact.close();
  }

  /** A new process that could start a workload by itself first finds out whether it has a leader. */
  async #untilDecided(signal: AbortSignal): Promise<void> {
    const { spares, time } = this.#alone;
    if (spares.exist || this.#attachments.held().length > 0) await time.untilDecided(signal);
  }

  async #withPossibleAliases(asked: AttachmentRequest): Promise<AttachmentRequest> {
    const { container, aliases = [] } = asked;
    if (container === undefined || !aliases.some((alias) => alias.includes("."))) return asked;
    // The cluster's level allows them if it allows spares, or if the predecessor has them.
    if (this.#alone.spares.exist || this.#attachments.predecessorOf(asked) !== null) return asked;
    return { ...asked, aliases: await possibleAliases(aliases, this.#reporter) };
  }

  #openAttachments(store: AttachmentStore): Attachments {
    const { workloads, overlay, clock, random } = this.#options;
    return new Attachments({
      requireResources: (attachments) => this.#options.requireResources?.(attachments),
      store,
      projection: this.#projection,
      workloads,
      overlay,
      clock,
      random,
      createEndpoints: (wanted, signal) => this.#requests.createEndpoints(wanted, signal),
      isConnected: () => this.#stream.connected,
      amend: (projection) => this.#alone.amend(projection),
      spares: this.#alone.spares,
      holdsEndpoints: () => !this.#hasStream && this.#alone.kept.isInUse,
      onChange: () => void this.#reporter.send(),
      tellLeader: () => this.#reporter.send(),
    });
  }

  #openStream(): ProjectionStream {
    const { clock, random, logger, onRemoved } = this.#options;
    const ports = { ...this.#options, link: this.#contact.link };
    return new ProjectionStream({
      link: this.#contact.link,
      clock,
      random,
      logger,
      onProjection: (projection) => {
        const { addressPool } = projection;
        if (addressPool !== this.addressPool) {
          this.#identity.writeRecord({ ...this.#identity.readRecord(), addressPool });
        }
        this.place.take(projection);
        this.#alone.take(projection);
        this.#options.bootKeys.projected(projection);
        this.#attachments.projectionChanged();
      },
      onAccepted: ({ incarnation }) => this.#options.onAccepted(incarnation),
      // A change is reported once, when the kernel has it, unless that takes long.
      onReceived: (news) => {
        this.#attachments.release();
        this.#alone.spares.changed();
        if (news === "changed") this.#reporter.sendSoon();
        else void this.#reporter.send();
      },
      check: (projection) => this.#contact.incarnation.check(projection),
      onManagers: (received) => this.#contact.take(received),
      onStateTime: (stateTimeMs) => this.#condition.setStateTime(stateTimeMs),
      onOrder: {
        check: (header) => this.#checker.take(header),
        probe: (header) => void witness(header, this.#options.facts().vtepAddress, ports),
        echo: (header) => void this.#echoes.take(header),
        dial: (header) => this.#contact.dialOrders.take(header),
        count: (header) => void reportRuleCounts(header, ports),
        survey: (header) => void reportUses(header, ports),
        trace: (header) => void reportSight(header, ports),
      },
      onReportWanted: () => void this.#reporter.send(),
      onConnected: (link) => {
        this.#hasStream = link === "up";
        if (link !== "up") return this.#alone.time.streamEnded();
        this.#condition.streamOpened();
        // Usually the stream's first projection is answered before that.
        this.#reporter.sendSoon();
      },
      askMembership: () => this.#renewal.renew(),
      onRemoved: () => {
        this.#requests.removed();
        this.#alone.removed();
        onRemoved();
      },
    });
  }

  /** A view searches the projection, so only these few get one. */
  #joining(): readonly Attachment[] {
    return this.#attachments.joining().map((record) => this.#view(record));
  }

  #view(record: AttachmentRecord): Attachment {
    const { overlay, hostDns } = this.#options;
    const dns = hostDns?.() ?? { search: [], options: [] };
    const view = viewAttachment(record, this.projection(), overlay.status, dns);
    return { ...view, joinsNetworks: this.#attachments.joinsNetworks(record) };
  }

  #onRenewed(identity: TlsIdentity, trust: Trust): void {
    this.#contact.dialer.setTrust(trust);
    this.#contact.dialer.setIdentity(identity);
    this.#options.onIdentity(identity, trust);
    this.#role = this.#identity.readTls().role;
    this.#alone.renewed();
    void this.#stream.replace();
  }
}
