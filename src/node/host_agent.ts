import { type Id, newId } from "../base/mod.ts";
import type {
  Attachment,
  AttachRequest,
  ClockSkew,
  EndpointNames,
  FollowOptions,
  HandoverClaim,
  HostStatus,
  JoinableNetwork,
  ManagerAddress,
  NodeReport,
  PeerFault,
  Projection,
  ReportReply,
} from "../model/mod.ts";
import { clockSkew, DEFAULT_SETTINGS, Header } from "../state/mod.ts";
import { Dialer, TlsDialError, type TlsIdentity, type Trust } from "../tls/mod.ts";
import type { OpenLease } from "./attachment_lives.ts";
import { type AttachmentRecord, AttachmentStore } from "./attachment_store.ts";
import { Attachments } from "./attachments.ts";
import { Checker } from "./checker.ts";
import type { HostAgentOptions } from "./host_agent_options.ts";
import { viewAttachment } from "./host_views.ts";
import { greetManager } from "./greet_manager.ts";
import { IdentityStore, type NodeRecord } from "./identity.ts";
import { KnownIncarnation } from "./known_incarnation.ts";
import type { ReceivedProjection } from "./projection_assembly.ts";
import { LeaderLink } from "./leader_link.ts";
import { LeaderRequests } from "./leader_requests.ts";
import { ManagerKeys } from "./manager_keys.ts";
import { greetNamedManager } from "./named_manager.ts";
import { NewestProjection } from "./newest_projection.ts";
import { NodeError } from "./node_error.ts";
import type { OverlayStatus } from "./ports.ts";
import { ProjectionStream } from "./projection_stream.ts";
import { Renewal } from "./renewal.ts";
import { lastErrorOf, reportOf } from "./report.ts";
import { Reporter } from "./reporter.ts";

/** The kernel gives up on an unused address of its link after this time, too. */
const FIND_TIMEOUT_MS = 3_000;

/** A node's half of the agent: one for each host, managers included. */
export class HostAgent {
  /** The node's record as it was when this process started. */
  readonly record: NodeRecord;
  readonly #options: HostAgentOptions;
  readonly #identity: IdentityStore;
  readonly #dialer: Dialer;
  readonly #link: LeaderLink;
  readonly #requests: LeaderRequests;
  readonly #attachments: Attachments;
  readonly #reporter: Reporter;
  readonly #checker: Checker;
  readonly #stream: ProjectionStream;
  readonly #renewal: Renewal;
  readonly #projection: NewestProjection;
  readonly #incarnation: KnownIncarnation;
  readonly #ready = Promise.withResolvers<void>();
  #role: NodeRecord["role"];
  /** The projection that came last. */
  #received: ReceivedProjection | null = null;
  /** Whether the leader has accepted a report of this process. */
  #isHeard = false;
  /** As of the last frame of the stream. */
  #skew: ClockSkew = {};
  /** Faults between this host and others, as the leader last reported them. */
  #faults: readonly PeerFault[] = [];
  /** What the leader has last objected to. */
  #objection: string | null = null;

  /** Reads the node's identity from disk, and begins to work. */
  constructor(options: HostAgentOptions) {
    this.#options = options;
    const { files, clock, random, logger } = options;
    this.#identity = new IdentityStore(files);
    this.record = this.#identity.readRecord();
    const { managers } = this.record;
    this.#incarnation = new KnownIncarnation(this.#identity, options.onManagers);
    const { identity, trust, role } = this.#identity.readTls();
    this.#role = role;
    const keys = new ManagerKeys(() => this.#incarnation.managers, clock);
    this.#dialer = new Dialer({
      identity,
      trust,
      clock,
      screen: (peer, address) => keys.screen(peer, address, this.#incarnation),
      onLaterRoots: () => {},
    });
    const ports = { clock, random, logger };
    const link = new LeaderLink({
      dialer: this.#dialer,
      managers,
      keys,
      ...ports,
      selfId: this.record.nodeId,
      headers: () => this.#headers(),
      onConfirmed: () => this.#takeManagers(),
    });
    this.#link = link;
    this.#requests = new LeaderRequests(link, clock, random, options.ownLeader);
    this.#projection = new NewestProjection(clock);
    this.#reporter = new Reporter({
      link,
      ownLeader: options.ownLeader,
      clock,
      logger,
      report: () => ({
        ...this.#report(),
        nowMs: clock.nowMs(),
        credentials: this.#renewal.credentials,
      }),
      peerCounts: options.peerCounts,
      onTaken: (report, reply) => this.#onTaken(report, reply),
    });
    this.#checker = new Checker({
      link,
      logger,
      projection: () => this.#projection.value,
      check: options.check,
      // The leader's verdict comes with the answer to a report.
      onReported: () => this.#reporter.sendSoon(),
    });
    this.#attachments = this.#openAttachments();
    this.#renewal = new Renewal({
      link,
      ownLeader: options.ownLeader,
      store: this.#identity,
      clock,
      random,
      logger,
      skew: () => this.connected ? this.#skew : {},
      onRenewed: (fresh, roots) => this.#onRenewed(fresh, roots),
      onRoots: (roots) => {
        this.#dialer.setTrust(roots);
        options.onIdentity(this.#identity.readTls().identity, roots);
      },
    });
    this.#stream = this.#openStream();
  }

  /** Role that the present certificate grants. */
  get role(): NodeRecord["role"] {
    return this.#role;
  }

  /** Resolves when the kernel first has the newest projection, and the leader has accepted a report. */
  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** The cluster's pool of addresses, as far as this node knows. */
  get addressPool(): string {
    return this.#projection.value?.addressPool ?? this.record.addressPool ??
      DEFAULT_SETTINGS.addressPool;
  }

  /** Whether the stream from the leader is up. */
  get connected(): boolean {
    return this.#stream.connected;
  }

  /** The leader's words while it refuses this machine as a copy, or null. */
  get refusalAsCopy(): string | null {
    const { failure } = this.#stream;
    return failure instanceof NodeError && failure.code === "copied" ? failure.message : null;
  }

  /** Makes all connections anew after a change of address: the old ones would only time out. */
  reconnect(): void {
    this.#stream.reopen();
    this.#dialer.closeAll();
    void this.#reporter.send();
  }

  /** A known manager, perhaps this host, has a new address. Ends the tries at the old one. */
  relocate(manager: ManagerAddress): void {
    if (this.#link.relocate(manager)) this.#dialer.closeAll();
  }

  /** Whether this known manager answers at this address within 3 s. */
  async finds({ id, address }: ManagerAddress): Promise<boolean> {
    const { managers } = this.#incarnation;
    if (!managers.some((manager) => manager.id === id)) return false;
    const found = await greetManager(this.#dialer, address, FIND_TIMEOUT_MS, managers);
    return !(found instanceof Error) && found.peer.id === id;
  }

  /** The overlay's status has changed. */
  overlayChanged(status: OverlayStatus): void {
    if (status.gone.size > 0) this.#attachments.endpointsGone(status.gone);
    if (this.#isHeard && this.#isApplied(status)) this.#ready.resolve();
    void this.#reporter.send();
  }

  /** The facts about the host have changed. */
  factsChanged(): void {
    void this.#reporter.send();
  }

  /** Draws an id for a request. */
  newId(): Id {
    return newId(this.#options.random);
  }

  /** Attaches a workload to all networks or to none. Its interfaces exist when this resolves. */
  async attach(request: AttachRequest): Promise<Attachment> {
    const record = await this.#attachments.attach(request.request, request);
    return this.#view(record);
  }

  /** Opens a lease of an attachment. Closing it only triggers a check of the workload. */
  openLease(id: Id): OpenLease {
    return this.#attachments.openLease(id);
  }

  /** Notes what a runtime has said about an interface that was handed over to it. */
  claim(id: Id, claim: HandoverClaim): void {
    this.#attachments.claim(id, claim);
  }

  /** Has the leader replace the names of an endpoint of this host. @throws {HostError} */
  rename(endpointId: Id, names: EndpointNames, signal: AbortSignal): Promise<void> {
    return this.#requests.renameEndpoint(endpointId, names, signal);
  }

  /** Asks the leader for the networks that this host may join. @throws {HostError} */
  joinableNetworks(signal: AbortSignal): Promise<readonly JoinableNetwork[]> {
    return this.#requests.joinableNetworks(this.record.nodeId, signal);
  }

  /** All attachments, ordered by id. */
  attachments(): readonly Attachment[] {
    return this.#attachments.list().map((record) => this.#view(record));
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
    return this.#projection.value;
  }

  /** Sends a request to the leader with the node's own certificate. */
  forward(request: Request): Promise<Response> {
    return this.#requests.forward(request);
  }

  /** Adds an address at which there may be an unknown manager. */
  consider(address: string): void {
    this.#link.consider(address);
  }

  /**
   * Asks the manager at this address from now on, also after a restart.
   *
   * @throws {HostError} `unavailable` when no manager of this cluster answers there; then nothing changes
   */
  async follow(address: string, options: FollowOptions): Promise<ManagerAddress> {
    const parts = { store: this.#identity, renewal: this.#renewal, clock: this.#options.clock };
    const found = await greetNamedManager(address, options, parts);
    const { id, spkiHash } = found.peer;
    const managers = [{ id, address, keys: [spkiHash] }];
    this.#incarnation.follow(managers, found.incarnation, options);
    this.#link.setManagers(managers);
    this.#link.forgetLeader();
    this.reconnect();
    return { id, address };
  }

  /** Status of this host. `counters` is empty: the caller adds them. */
  status(): Omit<HostStatus, "manager"> {
    const { nodeId, clusterId } = this.record;
    const { role } = this;
    const { hostname, agentVersion, encryption, gateway, controlAddress, vtepAddress } = this
      .#options.facts();
    const { overlay: { status }, addresses } = this.#options;
    const { failure } = this.#stream;
    // On a copy, hide the address fault: a copy with the original's address would do more harm.
    const fault = this.refusalAsCopy ?? addresses.fault();
    return {
      nodeId,
      clusterId,
      incarnation: this.#incarnation.known,
      role,
      hostname,
      agentVersion,
      controlAddress,
      vtepAddress,
      encryption,
      gateway,
      connected: this.#stream.connected,
      leaderAddress: this.#link.leaderAddress,
      ...(this.#stream.connected && { leaderConfirmed: this.#link.isConfirmed }),
      certificateNotAfter: new Date(this.#renewal.notAfterMs).toISOString(),
      ...(this.#stream.connected && this.#skew),
      ...(failure?.cause instanceof TlsDialError && failure.cause.code === "clock" &&
        { datesRefused: true }),
      applied: status.applied,
      ready: this.#isApplied(status) && fault === null && this.#faults.length === 0,
      lastError: fault ?? failure?.message ?? lastErrorOf(status) ?? this.#objection,
      ...(fault !== null && { addressFault: fault }),
      faults: this.#faults,
      ipsec: this.#options.ipsec(),
      unguarded: status.unguarded,
      counters: {},
    };
  }

  /** Stops working; the kernel goes on forwarding. */
  close(): void {
    this.#stream.close();
    this.#renewal.close();
    this.#reporter.close();
    this.#checker.close();
    this.#attachments.close();
    this.#link.close();
    this.#dialer.closeAll();
  }

  #openAttachments(): Attachments {
    const { workloads, overlay, clock, random } = this.#options;
    return new Attachments({
      requireResources: (attachments) => this.#options.requireResources?.(attachments),
      store: new AttachmentStore(this.#options.attachmentsPath),
      projection: this.#projection,
      workloads,
      overlay,
      clock,
      random,
      createEndpoints: (wanted, signal) => this.#requests.createEndpoints(wanted, signal),
      onChange: () => void this.#reporter.send(),
      tellLeader: () => this.#reporter.send(),
    });
  }

  #openStream(): ProjectionStream {
    const { clock, random, logger, onRemoved } = this.#options;
    return new ProjectionStream({
      link: this.#link,
      clock,
      random,
      logger,
      onProjection: (projection) => {
        const { addressPool } = projection;
        if (addressPool !== this.addressPool) {
          this.#identity.writeRecord({ ...this.#identity.readRecord(), addressPool });
        }
        this.#projection.set(projection);
        this.#options.bootKeys.projected(projection);
        this.#attachments.projectionChanged();
      },
      onAccepted: ({ incarnation }) => this.#options.onAccepted(incarnation),
      onReceived: () => void this.#reporter.send(),
      check: (projection) => this.#incarnation.check(projection),
      onManagers: (received) => {
        this.#received = received;
        this.#takeManagers();
      },
      onStateTime: (stateTimeMs) => this.#skew = clockSkew(clock.nowMs(), stateTimeMs),
      onCheck: (order) => this.#checker.take(order),
      onConnected: (link) => void (link === "up" && this.#reporter.send()),
      askMembership: () => this.#renewal.renew(),
      onRemoved,
    });
  }

  /** What this node says of itself in each request. */
  #headers(): Readonly<Record<string, string>> {
    const incarnation = this.#incarnation.text;
    const known = incarnation === null ? {} : { [Header.incarnation]: incarnation };
    const { change } = this.#options.addresses;
    return {
      ...known,
      ...(change !== null && { [Header.machine]: change }),
      [Header.boot]: this.#options.boot.text,
    };
  }

  #takeManagers(): void {
    if (this.#received === null) return;
    const leader = this.#link.isConfirmed ? "confirmed" : "unconfirmed";
    this.#link.setManagers(this.#incarnation.take(this.#received, leader));
  }

  #view(record: AttachmentRecord): Attachment {
    const view = viewAttachment(record, this.#projection.value, this.#options.overlay.status);
    return { ...view, joinsNetworks: this.#attachments.joinsNetworks(record) };
  }

  #isApplied({ applied }: OverlayStatus): boolean {
    return this.#projection.value !== null && applied === this.#projection.value.digest;
  }

  #onRenewed(identity: TlsIdentity, trust: Trust): void {
    this.#dialer.setTrust(trust);
    this.#dialer.setIdentity(identity);
    this.#options.onIdentity(identity, trust);
    this.#role = this.#identity.readTls().role;
    void this.#stream.replace();
  }

  /** The answer to a report may make the boot key usable or useless: the data plane must know both. */
  #onTaken(report: NodeReport, reply: ReportReply): void {
    const { bootKeys } = this.#options;
    const before = bootKeys.pair;
    this.#faults = reply.faults;
    if (reply.steadyMs !== undefined) this.#requests.setSteadyTime(reply.steadyMs);
    if (reply.credentials !== undefined) {
      this.#renewal.obey(reply.credentials, report.credentials);
    }
    const key = bootKeys.answered(report.number, reply);
    if (report.number > reply.seenBefore) {
      this.#isHeard = true;
      this.#objection = reply.objection ?? null;
      this.#options.addresses.answered(report.facts, reply);
      if (this.#isApplied(this.#options.overlay.status)) this.#ready.resolve();
      this.#attachments.forget(report.gone);
    }
    if (bootKeys.pair !== before) this.#attachments.projectionChanged();
    if (key === "same-key") return;
    this.#stream.reopen();
    void this.#reporter.send();
  }

  #report(): NodeReport {
    const { overlay: { status }, bootKeys, ipsec, pathRevision, facts, addresses } = this
      .#options;
    const fault = addresses.fault();
    return reportOf({
      received: this.#stream.received,
      status,
      lastError: fault ?? lastErrorOf(status),
      // A machine without the node's addresses may be a copy, which must not delete the original's endpoints.
      gone: fault === null ? this.#attachments.gone() : [],
      bootKeys,
      ipsec: ipsec(),
      pathRevision: pathRevision(),
      facts: facts(),
    });
  }
}
