import {
  type Bytes,
  type Cancel,
  hostOf,
  type Id,
  isNamedAddress,
  newId,
  parseSocketAddress,
} from "../base/mod.ts";
import type { Trust } from "../lib/ca/mod.ts";
import type { TlsIdentity } from "../lib/tls/mod.ts";
import type {
  FollowOptions,
  HostStatus,
  JoinableNetwork,
  ManagerAddress,
  NetworkExistence,
  WorkloadTarget,
} from "../model/mod.ts";
import { DEFAULT_SETTINGS, type Removal } from "../protocol/mod.ts";
import type { DeviceRequestPorts } from "./devices/device_requests.ts";
import type { HostAgentOptions } from "./host_agent_options.ts";
import { IdentityStore, type NodeRecord } from "./identity/identity.ts";
import { ManagerContact } from "./identity/manager_contact.ts";
import { greetNamedManager } from "./identity/named_manager.ts";
import { mustStayOut, recordRemoval, removalFileIn } from "./identity/removal.ts";
import { Renewal } from "./identity/renewal.ts";
import { OwnPlace } from "./identity/own_place.ts";
import { Checker } from "./leader/checker.ts";
import { Echoes } from "./leader/echo.ts";
import { reportPortConflicts } from "./report/port_conflicts.ts";
import { reportReplicaUse } from "./report/replica_use.ts";
import { testTransport, witness } from "./leader/witness.ts";
import { JoinableNetworks, type ListAge } from "./leader/joinable_networks.ts";
import { LeaderRequests } from "./leader/leader_requests.ts";
import { ProjectionStream } from "./leader/projection_stream.ts";
import { reportUses } from "./leader/prefix_uses.ts";
import { reportRuleCounts } from "./leader/rule_counts.ts";
import { reportSight } from "./leader/trace_orders.ts";
import { DesiredState } from "./offline/mod.ts";
import type { MergedProjection, OverlayStatus, PathFacts } from "./ports.ts";
import { type FaultSource, FaultSources } from "./report/fault_sources.ts";
import { HostCondition } from "./report/host_condition.ts";
import { reportLiveness } from "./report/liveness_orders.ts";
import { reportLog } from "./report/log_orders.ts";
import { OwnLine } from "./report/own_line.ts";
import { Reporter } from "./report/reporter.ts";
import { unopenedPortFaults } from "./report/unopened_ports.ts";
import { AttachmentStore } from "./workloads/attachment_store.ts";
import type { HostInterfaces } from "./workloads/host_interfaces.ts";
import { HostWorkloads } from "./workloads/host_workloads.ts";

/** A node's half of the agent: one for each host, managers included. It only wires the parts. */
export class HostAgent {
  /** The node's record as it was when this process started. */
  readonly record: NodeRecord;
  /** Its site, and whether it is alone there. */
  readonly place: OwnPlace;
  /** The host's own interfaces on networks. */
  readonly interfaces: HostInterfaces;
  /** Its workloads. */
  readonly workloads: HostWorkloads;
  /** What is known about its own line. */
  readonly line: OwnLine;
  readonly #options: HostAgentOptions;
  readonly #identity: IdentityStore;
  readonly #contact: ManagerContact;
  readonly #requests: LeaderRequests;
  readonly #joinable: JoinableNetworks;
  /** Ends the request of `#followJoinable` that is under way. */
  #listingJoinable: AbortController | null = null;
  readonly #reporter: Reporter;
  readonly #checker: Checker;
  readonly #echoes: Echoes;
  readonly #stream: ProjectionStream;
  readonly #renewal: Renewal;
  readonly #desired: DesiredState;
  readonly #condition: HostCondition;
  readonly #faultSources: FaultSources;
  #role: NodeRecord["role"];

  /** Reads the node's identity from disk, and begins to work. */
  constructor(options: HostAgentOptions) {
    this.#options = options;
    const { files, clock, random, logger } = options;
    this.#identity = new IdentityStore(files);
    this.record = this.#identity.readRecord();
    this.place = new OwnPlace(this.#identity, options.logger);
    this.#role = this.#identity.readTls().role;
    this.line = new OwnLine({
      projection: () => this.#desired.leader.value,
      relayPaths: options.relayPaths ?? (() => []),
      lastLeader: () => this.#contact.link.lastLeader,
      askLeader: () => {
        if (this.connected) void this.#reporter.send();
      },
    });
    this.#contact = new ManagerContact(this.#identity, options, this.line);
    const { link } = this.#contact;
    this.#requests = new LeaderRequests(link, clock, random, options.ownLeader);
    this.#joinable = new JoinableNetworks(
      (signal) => this.#requests.joinableNetworks(this.record.nodeId, signal),
      // A question would end the wait, so all hosts with Docker would come back at once.
      () => this.connected || link.returns.isWaiting ? this.#reporter.networksDigest : null,
    );
    this.#reporter = new Reporter({
      link,
      ownLeader: options.ownLeader,
      clock,
      logger,
      report: () => this.#condition.report(),
      isChanged: () => this.#condition.isChanged(),
      peerCounts: options.peerCounts,
      plainRates: options.plainRates,
      onTaken: (report, reply) => {
        this.#condition.answered(report, reply);
        this.#followJoinable();
      },
      onLevel: () => this.workloads.levelChanged(),
    });
    this.#echoes = new Echoes({ ...options, link: this.#contact.link });
    this.#checker = new Checker({
      link,
      logger,
      projection: () => this.#desired.merged,
      check: options.check,
      // The leader's verdict comes with the answer to a report.
      onReported: () => this.#reporter.sendSoon(),
    });
    const store = new AttachmentStore(options.attachmentsPath);
    this.#desired = new DesiredState(options, {
      record: this.record,
      identity: this.#identity,
      store,
      places: () => this.workloads,
      isRefused: () => this.refusalAsCopy !== null,
    });
    this.workloads = new HostWorkloads(options, {
      nodeId: this.record.nodeId,
      store,
      desired: this.#desired,
      requests: this.#requests,
      reporter: this.#reporter,
      hurry: () => link.returns.hurry(),
    });
    this.interfaces = this.workloads.interfaces;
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
    this.addFaults(() => this.workloads.faults());
    this.addFaults(() => this.#renewal.faults());
    this.addFaults(() => unopenedPortFaults(this.interfaces.list(), this.#desired.leader.value));
    this.#condition = new HostCondition(options, {
      contact: this.#contact,
      requests: this.#requests,
      desired: this.#desired,
      workloads: this.workloads,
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

  /** Resolves when the kernel is first up to date, and the leader has accepted a report. */
  get ready(): Promise<void> {
    return this.#condition.ready;
  }

  /** Resolves when the kernel has the projection that an earlier process has kept; never if a leader comes first. */
  get startedAlone(): Promise<void> {
    return this.#desired.connection.applied;
  }

  /** Whether the host has had no leader for some seconds, and goes on with its last projection. */
  get worksAlone(): boolean {
    return this.#desired.connection.isOffline;
  }

  /** The cluster's pool of addresses, as far as this node knows. */
  get addressPool(): string {
    return this.#desired.leader.value?.addressPool ?? this.record.addressPool ??
      DEFAULT_SETTINGS.addressPool;
  }

  /** The IP addresses of the managers that this node knows. */
  get managerAddresses(): readonly string[] {
    return this.#contact.incarnation.managers
      .flatMap(({ address, publicAddresses = [] }) => [address, ...publicAddresses])
      .filter((address) => !isNamedAddress(address))
      .map((address) => parseSocketAddress(address).host);
  }

  /** Whether this node is one of several managers. */
  get sharesQuorum(): boolean {
    return this.#role === "manager" && this.#contact.incarnation.managers.length > 1;
  }

  /** The IP address at which each known manager has last answered. That may be one that the cluster does not know. */
  get reachedManagers(): ReadonlyMap<Id, string> {
    const { incarnation: { managers }, dialer } = this.#contact;
    return new Map(managers.map(({ id, address }) => [id, hostOf(dialer.reachedAt(address))]));
  }

  /** The cluster's format level, as far as this node knows: it sends the leader nothing newer. */
  get level(): number {
    return Math.min(this.#reporter.level, this.#options.upgrades?.maxLevel ?? Infinity);
  }

  /** Whether the stream from the leader is up. */
  get connected(): boolean {
    return this.#desired.connection.isConnected;
  }

  /** The leader's words while it refuses this machine as a copy, or null. */
  get refusalAsCopy(): string | null {
    return this.#condition.refusalAsCopy;
  }

  /** Makes all connections anew after a change of address: the old ones would only time out. */
  reconnect(): void {
    this.#stream.reopen();
    this.#contact.dialer.closeAll();
    this.#desired.peers.changed();
    void this.#reporter.send();
  }

  /** Makes a connection to a manager for a different protocol than HTTP; null: the node is no known manager. */
  openUpgrade(manager: Id, protocol: string): ReturnType<ManagerContact["openUpgrade"]> {
    return this.#contact.openUpgrade(manager, protocol);
  }

  /** Reads a path that every manager answers by itself. */
  fetchFromAny(path: string): Promise<Bytes> {
    return this.#contact.fetchFromAny(path);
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
    this.workloads.endpointsGone(status.gone);
    const isNews = this.#condition.overlayChanged(status);
    this.#desired.overlayChanged(status);
    if (isNews) void this.#reporter.send();
  }

  /** A workload of this host or a peer has become ready, or is no longer. */
  readinessChanged(): void {
    this.#desired.changed();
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

  /** The networks that this host may join. @throws {HostError} */
  async joinableNetworks(
    signal: AbortSignal,
    age: ListAge = "announced",
  ): Promise<readonly JoinableNetwork[]> {
    const networks = await this.#joinable.list(age, signal);
    this.#options.onJoinable?.(networks);
    return networks;
  }

  /** Asks the leader whether a network exists, even if this host may not join it. @throws {HostError} `unavailable` */
  networkExistence(networkId: Id, signal: AbortSignal): Promise<NetworkExistence> {
    return this.#requests.networkExistence(networkId, signal);
  }

  /** Tells `onJoinable` of each change, also if no runtime asks. That costs a request only if the host has missed one. */
  #followJoinable(): void {
    const isWanted = this.#options.onJoinable !== undefined &&
      this.#desired.merged?.node.isSpoke !== true;
    if (
      !isWanted || this.#listingJoinable !== null || !this.connected ||
      this.#reporter.networksDigest === null
    ) return;
    this.#listingJoinable = new AbortController();
    // The answer to the next report is the next try.
    void this.joinableNetworks(this.#listingJoinable.signal).catch(() => {})
      .finally(() => this.#listingJoinable = null);
  }

  /** Calls `listener` when the leader announces a change of those networks. */
  watchJoinableNetworks(listener: () => void): Cancel {
    return this.#joinable.watch(listener);
  }

  /** As {@linkcode HostWorkloads.targetOf}. */
  targetOf(endpointId: Id): WorkloadTarget | null {
    return this.workloads.targetOf(endpointId);
  }

  /** Cuts a device off until it is renewed. It needs no leader. @throws {HostError} */
  async blockDevice(network: string, device: string, signal: AbortSignal): Promise<void> {
    const { blockDevice } = await import("./devices/device_requests.ts");
    await this.#desired.connection.untilDecided(signal);
    await blockDevice(network, device, this.#devicePorts);
  }

  /** The operations that the reconciler would do now. */
  async plan(): Promise<{ readonly operations: readonly string[] }> {
    return { operations: await this.#options.overlay.plan() };
  }

  /** What this host should have. */
  projection(): MergedProjection | null {
    return this.#desired.merged;
  }

  /** What the search for paths to other sites goes by. */
  get pathFacts(): PathFacts {
    return this.#desired.pathFacts;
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
    this.#listingJoinable?.abort();
    this.#stream.close();
    this.#renewal.close();
    this.#reporter.close();
    this.#checker.close();
    this.#desired.close();
    this.#echoes.close();
    this.#options.transportProbes?.close();
    this.workloads.close();
    this.#contact.close();
  }

  /** Finds out why the cluster has removed this node, and leaves that on disk for later commands. */
  recordRemoval(): Promise<Removal> {
    return recordRemoval(this.#contact.link.addressesToAsk, this.#options);
  }

  get #devicePorts(): DeviceRequestPorts {
    return { ...this.#options, desired: this.#desired, link: this.#contact.link };
  }

  #openStream(): ProjectionStream {
    const { clock, random, logger, onRemoved } = this.#options;
    const ports = { ...this.#options, link: this.#contact.link };
    const removal = removalFileIn(this.#options.files);
    return new ProjectionStream({
      link: this.#contact.link,
      clock,
      random,
      logger,
      onProjection: (projection, revision) => {
        const { addressPool } = projection;
        if (addressPool !== this.addressPool) {
          this.#identity.writeRecord({ ...this.#identity.readRecord(), addressPool });
        }
        this.place.take(projection);
        this.#condition.projected(projection.digest);
        this.#desired.take(projection, revision);
      },
      onAccepted: ({ projection, committed }) => {
        if (removal.isPresent) removal.tryWrite(null);
        this.#options.onAccepted(projection.incarnation, committed);
      },
      // A change is reported once, when the kernel has it, unless that takes long.
      onReceived: (news) => {
        this.workloads.leaderAnswered();
        this.#desired.leaderAnswered();
        if (news === "changed") this.#reporter.sendSoon();
        else void this.#reporter.send();
      },
      check: (projection) => this.#contact.incarnation.check(projection),
      onManagers: (received) => this.#contact.take(received),
      onStateTime: (stateTimeMs) => {
        this.#condition.setStateTime(stateTimeMs);
        this.#options.overlay.devices?.noteLeaderTime(stateTimeMs);
      },
      onOrder: {
        check: (header) => this.#checker.take(header),
        probe: (header) => void witness(header, this.#options.facts().vtepAddress, ports),
        echo: (header) => void this.#echoes.take(header),
        transport: (header) => void testTransport(header, this.#options.facts().vtepAddress, ports),
        dial: (header) => this.#contact.dialOrders.take(header),
        count: (header) => void reportRuleCounts(header, ports),
        survey: (header) => void reportUses(header, ports),
        ports: (header) => void reportPortConflicts(header, ports),
        drain: (header) => void reportReplicaUse(header, ports),
        devices: async (header) => {
          const { answerDeviceOrder } = await import("./devices/device_requests.ts");
          await answerDeviceOrder(header, this.#devicePorts);
        },
        connections: async (header) => {
          const { reportConnections } = await import("./report/connection_orders.ts");
          await reportConnections(header, ports);
        },
        liveness: (header) => void reportLiveness(header, ports),
        log: (header) => void reportLog(header, ports),
        trace: (header) => void reportSight(header, ports),
      },
      onReportWanted: () => void this.#reporter.send(),
      onNetworks: (header) => {
        this.#joinable.take(header);
        this.#followJoinable();
      },
      onConnected: (link) => {
        this.#desired.connection.setStream(link);
        if (link !== "up") return;
        this.#condition.streamOpened();
        this.#joinable.streamOpened();
        // Usually the stream's first projection is answered before that.
        this.#reporter.sendSoon();
      },
      askMembership: () => this.#renewal.renew(),
      isRemoved: mustStayOut(this.#options.files),
      onRemoved: () => {
        this.#requests.removed();
        this.#desired.removed();
        this.workloads.removed();
        onRemoved();
      },
    });
  }

  #onRenewed(identity: TlsIdentity, trust: Trust): void {
    this.#contact.dialer.setTrust(trust);
    this.#contact.dialer.setIdentity(identity);
    this.#options.onIdentity(identity, trust);
    this.#role = this.#identity.readTls().role;
    this.#desired.peers.renewed();
    void this.#stream.replace();
  }
}
