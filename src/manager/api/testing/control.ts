// An in-memory manager for the tests: the real state, without log, certificates and network.
import {
  encodeBase32,
  encodeBase64url,
  encodeUtf8,
  formatPrincipal,
  type Id,
  type Principal,
  sha256,
} from "../../../base/mod.ts";
import type {
  Approval,
  Backup,
  CertifyReply,
  CertifyRequest,
  ClosingPrefix,
  Command,
  CommandEntry,
  DirectionVerdict,
  JoinReply,
  JoinRequest,
  Liveness,
  MemberReport,
  NetworkCheck,
  NetworkCounts,
  NetworkPut,
  NetworkWriteRequest,
  Node,
  NodeContact,
  NodeFacts,
  NodeHeaders,
  NodePrincipal,
  NodeReport,
  Outcome,
  PortOrder,
  PortSurvey,
  QuestionKind,
  Quorum,
  ReclaimRequest,
  ReportOf,
  ReportReply,
  RequestOrigin,
  RotateRequest,
  TokenOutcome,
  TokenWriteRequest,
  Trace,
  TraceRequest,
  WaitingHost,
  WriteRequest,
} from "../../../model/mod.ts";
import {
  DEFAULT_SETTINGS,
  type HostPace,
  type HostUse,
  OWN_LEVEL,
  QUICK_PACE,
  reportedFaults,
} from "../../../protocol/mod.ts";
import type { CaReply } from "../../../protocol/schema/mod.ts";
import { ClusterState, valueOf, versionAt } from "../../state/mod.ts";
import type { Control, LeaderControl, View } from "../control.ts";

export function factsOf(hostname: string, host: number): NodeFacts {
  return {
    hostname,
    controlAddress: `192.0.2.${host}:7443`,
    vtepAddress: `192.0.2.${host}`,
    underlayMtuBytes: 1500,
    hostRoutes: [],
    encryption: "ok",
    gateway: "ok",
    agentVersion: "0.1.0",
    featureLevel: 1,
  };
}

export class TestControl implements Control, LeaderControl {
  readonly state: ClusterState = ClusterState.empty();
  readonly written: WriteRequest[] = [];
  readonly alive = new Map<Id, Liveness>();
  readonly paces = new Map<Id, HostPace>();
  readonly contacts: Map<Id, NodeContact> = new Map();
  readonly memberReports = new Map<Id, readonly MemberReport[]>();
  /** Incarnations that callers have sent. */
  readonly incarnations: NodeHeaders["incarnation"][] = [];
  /** What the leader knows of other managers. */
  followers: Quorum["members"] = [];
  readonly checks = new Map<Id, NetworkCheck>();
  readonly faults: DirectionVerdict[] = [];
  readonly waiting: WaitingHost[] = [];
  readonly unlisted = [];
  readonly approvals: Approval[] = [];
  readonly checkReports: (readonly [Id, ReportOf<QuestionKind>])[] = [];
  counts: NetworkCounts = { allowed: {}, refused: [], refusedCount: 0, uncounted: [] };
  /** What the hosts would lose. */
  survey: (prefixesFor: (nodeId: Id) => readonly ClosingPrefix[]) => readonly HostUse[] = () => [];
  /** What the hosts use in and around a subnet of a pool. */
  usesAround: (subnet: string) => readonly HostUse[] = () => [];
  /** Which ports are in use on hosts. */
  portSurvey: (ports: PortOrder["ports"]) => PortSurvey = () => ({ conflicts: [], silent: [] });
  /** The networks for which hosts without ESP were to be moved. */
  readonly movedFor: string[] = [];
  /** Secrets that were drawn. */
  readonly secrets: string[] = [];
  readonly managerId: Id;
  readonly workerId: Id;
  readonly otherWorkerId: Id;
  nowMs = Date.UTC(2026, 0, 31, 12);
  openStreams = 0;
  /** Thrown by all methods that need a leader. */
  refusal: Error | null = null;
  /** {@linkcode TestControl.read} waits for it, as does every method that needs a leader. */
  gate: Promise<void> = Promise.resolve();
  #drawn = 0;

  constructor() {
    this.managerId = this.newId();
    this.#apply({
      kind: "cluster.create",
      body: {
        clusterId: this.newId(),
        incarnation: this.newId(),
        authority: { roots: [bytesText("root")], rootKey: bytesText("the root's private key") },
        settings: DEFAULT_SETTINGS,
        node: {
          id: this.managerId,
          role: "manager",
          labels: {},
          facts: factsOf("host1", 1),
          certificate: this.#certificate("host1"),
        },
      },
    });
    this.workerId = this.addHost("host2", 2);
    this.otherWorkerId = this.addHost("host3", 3);
  }

  /** Upgrades the manager, and raises the cluster's format level. */
  raiseTo(level: number): void {
    const facts = { ...factsOf("host1", 1), featureLevel: level };
    this.#apply({ kind: "node.describe", body: { id: this.managerId, facts } });
    this.#apply({ kind: "cluster.raise", body: { level } });
  }

  /** Upgrades all hosts, and raises the cluster's format level. */
  upgradeAll(level: number = OWN_LEVEL): void {
    for (const { id, facts } of [...this.state.nodes.values()]) {
      this.#apply({
        kind: "node.describe",
        body: { id, facts: { ...facts, featureLevel: level } },
      });
    }
    this.raiseTo(level);
  }

  /** Lets one host report another format level, as after a fallback. */
  setLevelOf(hostname: string, featureLevel: number): void {
    for (const { id, facts } of [...this.state.nodes.values()]) {
      if (facts.hostname !== hostname) continue;
      this.#apply({ kind: "node.describe", body: { id, facts: { ...facts, featureLevel } } });
    }
  }

  newId(): Id {
    return encodeBase32(sha256(encodeUtf8(`id ${++this.#drawn}`)).subarray(0, 16));
  }

  stateTimeMs(): number {
    return this.nowMs;
  }

  steadyMs(): number {
    return Math.max(this.nowMs, this.state.now.steadyMs);
  }

  heard(_nodeId: Id, { incarnation }: NodeHeaders): void {
    if (incarnation === null) return;
    this.incarnations.push(incarnation);
    if (this.refusal !== null) throw this.refusal;
  }

  leader(): LeaderControl {
    if (this.refusal !== null) throw this.refusal;
    return this;
  }

  backup(): Promise<Backup> {
    const { clusterId, revision, timeMs: writtenAtMs } = this.state;
    const file = [encodeUtf8("sealed")];
    return Promise.resolve({ key: "AGTBAK-1-key-check", file, clusterId, revision, writtenAtMs });
  }

  ca(): CaReply {
    return {
      v: 1,
      clusterId: this.state.clusterId,
      roots: this.state.authority.roots,
      keyLinks: [],
      plainVxlanPort: this.state.settings.plainVxlanPort,
    };
  }

  async read(): Promise<View> {
    await this.#lead();
    return this.peek();
  }

  peek(): View {
    return {
      state: this.state,
      liveness: (nodeId) =>
        this.alive.get(nodeId) ??
          {
            alive: false,
            lastSeenAtMs: null,
            hostFaults: [],
            ipsec: null,
            unguarded: [],
            attached: new Set(),
          },
      members: (networkId) => this.memberReports.get(networkId) ?? [],
      stateTimeMs: () => this.stateTimeMs(),
      roots: () =>
        this.state.authority.roots.map((pin) => ({ pin, notAfterMs: Date.UTC(2100, 0) })),
      quorum: () => ({
        term: 7,
        leaderId: this.managerId,
        commitIndex: 42,
        mayLose: 0,
        members: this.followers,
      }),
      check: (networkId) => this.checks.get(networkId) ?? null,
      faults: () => this.faults,
      paths: () => ({ items: [], total: 0 }),
      traffic: () => ({ items: [], plainNetworks: [] }),
      unready: () => [],
      waiting: () => this.waiting,
      unlisted: () => this.unlisted,
      rolloutHosts: () => [],
      waitsFor: () => [],
      mtuWaitsFor: () => [...this.state.nodes.keys()].filter((id) => !this.alive.get(id)?.alive),
      upgrade: () => null,
      faultsOfNode: () => [],
      uncheckedOf: () => undefined,
      pace: (nodeId) => this.paces.get(nodeId) ?? QUICK_PACE,
      contact: (nodeId) => this.contacts.get(nodeId) ?? { silentForMs: 0, heardForMs: Infinity },
    };
  }

  async write(request: WriteRequest): Promise<Outcome> {
    if (request.answered !== undefined) return request.answered;
    await this.#lead();
    this.written.push(request);
    const { command, principal, from, ...origin } = request;
    const entry = { ...command, ...origin, principal: formatPrincipal(principal) };
    const complete: CommandEntry = {
      ...entry,
      v: versionAt(this.state.level),
      from,
      at: this.stateTimeMs(),
    };
    return this.state.apply(complete).outcome;
  }

  encryptNetwork(origin, update) {
    const body = { ...update, secret: "A".repeat(43) };
    return this.write({ ...origin, command: { kind: "network.update", body } });
  }

  createNetwork({ network, ...origin }: NetworkWriteRequest): Promise<Outcome> {
    const { encryption, ...body } = network;
    const command: Command = {
      kind: "network.create",
      body: encryption === undefined
        ? body
        : { ...body, encryption: { ...encryption, secret: this.#secret() } },
    };
    return this.write({ ...origin, command });
  }

  testMove(): ReturnType<LeaderControl["testMove"]> {
    return Promise.resolve({ isEspBlocked: false, warnings: [] });
  }

  moveHostsWithoutEsp(networkId: Id): Promise<readonly string[]> {
    this.movedFor.push(this.state.networks.get(networkId)?.name ?? networkId);
    return Promise.resolve(
      this.state.hostsWithoutEsp().map(({ facts }) => `${facts.hostname} was moved`),
    );
  }

  putNetwork(origin: RequestOrigin, put: NetworkPut): Promise<Outcome> {
    const body = { ...put, ...(put.encrypted && { secret: this.#secret() }) };
    return this.write({ ...origin, command: { kind: "network.put", body } });
  }

  async rotateNetwork({ networkId, ...origin }: RotateRequest): Promise<Outcome> {
    const newest = this.state.networks.get(networkId)?.keys?.epochs[0]?.epoch ?? 0;
    const body = { id: networkId, epoch: newest + 1, secret: this.#secret() };
    return await this.write({ ...origin, command: { kind: "network.rotate", body } });
  }

  readonly operators: LeaderControl["operators"] = {
    create: async (origin, operator) => {
      const body = { ...operator, secretHash: hashOf(operator.id) };
      const outcome = await this.write({ ...origin, command: { kind: "operator.create", body } });
      return { outcome, text: `AGTOP-1-${operator.id}` };
    },
    login: () => Promise.reject(refusal("token-unknown", "No such token")),
  };

  checkRejoin() {
    return Promise.resolve({ v: 1, needsApproval: false });
  }

  reclaim(request: ReclaimRequest): Promise<CertifyReply> {
    return this.certify({ kind: "recovering", id: request.nodeId }, request);
  }

  rotateRoot(origin: RequestOrigin): Promise<Outcome> {
    const rootNumber = this.state.rootHistory.rootNumber + 1;
    const root = bytesText(`root ${rootNumber}`);
    const body = { rootNumber, root, rootKey: this.#secret(), crossCertificate: root };
    return this.write({ ...origin, command: { kind: "ca.rotate", body } });
  }

  async createToken({ token, ...origin }: TokenWriteRequest): Promise<TokenOutcome> {
    const command: Command = {
      kind: "token.create",
      body: { ...token, secretHash: hashOf(`secret of ${token.id}`) },
    };
    const outcome = await this.write({ ...origin, command });
    if (!outcome.ok) return { outcome, text: null };
    return { outcome, text: `AGTKN-1-${valueOf("token.create", outcome.value).id}` };
  }

  async join(request: JoinRequest, _peerAddress: string): Promise<JoinReply> {
    await this.#lead();
    if (this.state.tokenBySecret(hashOf(request.secret)) === undefined) {
      throw refusal("token-unknown", "No such token");
    }
    return {
      v: 1,
      nodeId: this.workerId,
      clusterId: this.state.clusterId,
      certificate: bytesText("certificate"),
      roots: this.state.authority.roots,
      managers: [{ id: this.managerId, address: "192.0.2.1:7443", keys: ["key"] }],
      incarnation: this.state.incarnation,
      stateTimeMs: this.stateTimeMs(),
    };
  }

  /** The first worker stands for the approved host. */
  async approve(_origin: RequestOrigin, approval: Approval): Promise<Outcome> {
    await this.#lead();
    this.approvals.push(approval);
    return { ok: true, revision: this.state.revision, value: { id: this.workerId } };
  }

  async certify(_principal: NodePrincipal, _request: CertifyRequest): Promise<CertifyReply> {
    await this.#lead();
    return { v: 1, certificate: bytesText("certificate"), roots: this.state.authority.roots };
  }

  async checkNetwork(networkId: Id): Promise<NetworkCheck> {
    await this.#lead();
    const check: NetworkCheck = {
      checkId: this.newId(),
      networkId,
      cause: "asked",
      startedAtMs: this.nowMs,
      finishedAtMs: null,
      directions: 0,
      passed: 0,
      verdicts: [],
    };
    this.checks.set(networkId, check);
    return check;
  }

  trace({ from, to }: TraceRequest): Promise<Trace> {
    const summary = `${from} reaches ${to} by ping.`;
    return Promise.resolve({ outcome: "reached", steps: [], summary, cause: null, remedy: null });
  }

  countRules(): Promise<NetworkCounts> {
    return Promise.resolve(this.counts);
  }

  findUsers(): Promise<{ readonly hosts: [] }> {
    return Promise.resolve({ hosts: [] });
  }

  /** Tests replace it. */
  askDeviceHost = (_node, _question) => Promise.resolve({});

  newWireGuardKeys() {
    const draw = () => crypto.getRandomValues(new Uint8Array(32)).toBase64();
    return { privateKey: draw(), publicKey: draw() };
  }

  askForConnections() {
    return Promise.resolve();
  }

  fetchLog() {
    return Promise.resolve({ lines: ["A line"], truncated: false });
  }

  surveyPrefixes(
    prefixesFor: (nodeId: Id) => readonly ClosingPrefix[],
  ): Promise<readonly HostUse[]> {
    return Promise.resolve(this.survey(prefixesFor));
  }

  beginSubnetSurvey(): (subnet: string) => Promise<readonly HostUse[]> {
    return (subnet) => Promise.resolve(this.usesAround(subnet));
  }

  surveyPorts(ports: PortOrder["ports"]): Promise<PortSurvey> {
    return Promise.resolve(this.portSurvey(ports));
  }

  answered(nodeId: Id, kind: QuestionKind, report: ReportOf<QuestionKind>): void {
    if (kind === "check") this.checkReports.push([nodeId, report]);
  }

  async report(nodeId: Id, report: NodeReport): Promise<ReportReply> {
    await this.#lead();
    this.alive.set(nodeId, {
      alive: true,
      lastSeenAtMs: this.nowMs,
      hostFaults: reportedFaults(report),
      ipsec: report.ipsec,
      unguarded: report.unguarded,
      attached: new Set(report.attached),
    });
    return { v: 1, stateTimeMs: this.stateTimeMs(), seenBefore: 0, faults: [] };
  }

  async reportUnchanged(): Promise<ReportReply> {
    await this.#lead();
    return { v: 1, stateTimeMs: this.stateTimeMs(), seenBefore: 0, faults: [] };
  }

  async openStream(_nodeId: Id, signal: AbortSignal): Promise<ReadableStream<Uint8Array>> {
    await this.#lead();
    this.openStreams++;
    const closed = Promise.withResolvers<void>();
    signal.addEventListener("abort", () => closed.resolve(), { once: true });
    return new ReadableStream({
      start: (controller) => {
        controller.enqueue(encodeUtf8("frame"));
        closed.promise.then(() => controller.close());
      },
      cancel: () => {
        this.openStreams--;
      },
    });
  }

  #secret(): string {
    const secret = hashOf(`secret ${this.secrets.length}`);
    this.secrets.push(secret);
    return secret;
  }

  async #lead(): Promise<void> {
    await this.gate;
    if (this.refusal !== null) throw this.refusal;
  }

  /** Lets a worker join. */
  addHost(
    hostname: string,
    host: number,
    { facts = {}, site, blockedEsp }: Pick<Node, "site" | "blockedEsp"> & {
      readonly facts?: Partial<NodeFacts>;
    } = {},
  ): Id {
    const id = this.newId();
    const secretHash = hashOf(`join secret of ${hostname}`);
    this.#apply({
      kind: "token.create",
      body: { id: this.newId(), secretHash, role: "worker", lifetimeMs: 3_600_000, uses: 1 },
    });
    this.#apply({
      kind: "node.join",
      body: {
        secretHash,
        node: {
          id,
          role: "worker",
          labels: {},
          facts: { ...factsOf(hostname, host), ...facts },
          certificate: this.#certificate(hostname),
          ...(site && { site }),
        },
        ...(blockedEsp && { blockedEsp }),
      },
    });
    return id;
  }

  #certificate(of: string) {
    return {
      serial: "00".repeat(16),
      spkiHash: hashOf(`key of ${of}`),
      notAfterMs: this.nowMs + DEFAULT_SETTINGS.certificateValidityMs,
      certificate: bytesText(`certificate of ${of}`),
    };
  }

  #apply(command: Command): void {
    const requestId = this.newId();
    const { outcome } = this.state.apply({
      v: versionAt(command.kind === "cluster.raise" ? command.body.level : this.state.level),
      ...command,
      requestId,
      principal: "test",
      bodyHash: hashOf(requestId),
      from: this.nowMs,
      at: this.nowMs,
    });
    if (!outcome.ok) throw new Error(`${command.kind}: ${JSON.stringify(outcome.rejection)}`);
  }
}

/** An error like those of other folders, which do not import the API's class. */
export function refusal(code: string, message: string, more: object = {}): Error {
  return Object.assign(new Error(message), { code, ...more });
}

export function hashOf(text: string): string {
  return encodeBase64url(sha256(encodeUtf8(text)));
}

export function bytesText(text: string): string {
  return encodeBase64url(encodeUtf8(text));
}

/** One principal of each kind; the worker's id is that of a member. */
export function principalsOf(control: TestControl): Record<string, Principal> {
  return {
    anonymous: { kind: "anonymous" },
    worker: { kind: "node", id: control.workerId, role: "worker" },
    manager: { kind: "node", id: control.managerId, role: "manager" },
    operator: {
      kind: "operator",
      role: "operator",
      id: control.state.operators.keys().next().value ?? control.newId(),
    },
    viewer: { kind: "operator", role: "viewer", id: control.newId() },
    recovering: { kind: "recovering", id: control.workerId },
  };
}
