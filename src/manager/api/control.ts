import type { Id } from "../../base/mod.ts";
import type { ProgramStore } from "../../lib/releases/mod.ts";
import type {
  AbsentEndpoint,
  AllowedNodes,
  Approval,
  Backup,
  CertifyReply,
  CertifyRequest,
  ClosingPrefix,
  CommandBodies,
  ConnectionsOrder,
  ConnectionsReport,
  DeviceQuestion,
  DeviceReport,
  DirectionVerdict,
  DrainOrder,
  Endpoint,
  ExternalRoot,
  JoinReply,
  JoinRequest,
  Liveness,
  LoginReply,
  LoginRequest,
  MemberReport,
  MoveTest,
  NetworkCheck,
  NetworkCounts,
  NetworkPut,
  NetworkWriteRequest,
  NewOperator,
  NewRollout,
  Node,
  NodeContact,
  NodeHeaders,
  NodeLog,
  NodePrincipal,
  NodeReport,
  Outcome,
  PeerFault,
  PortOrder,
  PortSurvey,
  QuestionKind,
  Quorum,
  ReclaimRequest,
  RejoinCheck,
  RejoinOutlook,
  ReportedUpgrade,
  ReportOf,
  ReportReply,
  RequestOrigin,
  RolloutHost,
  RootFacts,
  RotateRequest,
  TokenOutcome,
  TokenWriteRequest,
  Trace,
  TraceRequest,
  UnchangedReport,
  UnlistedHost,
  WaitingHost,
  WireGuardKeys,
  WriteRequest,
} from "../../model/mod.ts";
import type { HostPace, HostUse } from "../../protocol/mod.ts";
import type { CaReply, DrainView, PathsView, TrafficView } from "../../protocol/schema/mod.ts";
import type { DeviceFinder } from "../../protocol/trace/mod.ts";
import type { ClusterState } from "../state/mod.ts";

/** The functions of a manager that the API needs. All of them may throw a {@linkcode PortError}. */
export interface Control {
  /** Draws an id for an object or a request. */
  newId(): Id;
  /** The state time that an entry would carry now: this manager's wall clock. Needs no quorum. */
  stateTimeMs(): number;
  /** The steady time, by which requests are dated. Needs no quorum. */
  steadyMs(): number;
  /**
   * Records that a node calls from this address and port. If this manager leads, it throws when the node must get
   * no answer: `unavailable` when the node is in a later or a parallel incarnation, `node-copied` when a different
   * machine has the identity of the node.
   */
  heard(nodeId: Id, headers: NodeHeaders, peer: string): void;
  /** The trusted roots that this manager knows. Every manager answers, even without a quorum. */
  ca(): CaReply;
  /** This manager's own copy of the state. It is outdated while the manager is cut off. */
  readonly state: View["state"];
  /** The programs that this manager keeps for rollouts. Absent: it has no disk for them. */
  readonly programs?: ProgramStore | undefined;
  /** The functions of the leader. Throws `not-leader` or `unavailable` when this manager does not lead. */
  leader(): LeaderControl;
}

/**
 * The functions that only the leader has. They throw or reject with a {@linkcode PortError}: with `not-leader` or
 * `unavailable` when the leadership ends or there is no quorum, with `not-found` when the calling node is no
 * longer a member.
 */
export interface LeaderControl {
  /** Adds operators, and lets them in. */
  readonly operators: OperatorControl;
  /** The state, linearizable: it includes every write that was acknowledged before the call. */
  read(): Promise<View>;
  /** The same without a round trip to the other managers. It is outdated if this leader was deposed and has not noticed. */
  peek(): View;
  /** The whole current state, sealed. The key is drawn for this answer, and not kept. */
  backup(): Promise<Backup>;
  /**
   * Proposes the command, and resolves when it is committed and applied. A retry (same principal, request id and
   * body hash) gets the outcome of the first attempt.
   *
   * The answer to the client is made from the outcome alone. So a retry gets the same answer, even if the object
   * has changed since.
   */
  write(request: WriteRequest): Promise<Outcome>;
  /** Draws a secret if the network is to be encrypted, and writes `network.create`. */
  createNetwork(request: NetworkWriteRequest): Promise<Outcome>;
  /** Draws a secret, and writes the `network.update` that encrypts a plain network. */
  encryptNetwork(origin: RequestOrigin, update: CommandBodies["network.update"]): Promise<Outcome>;
  /** The same for `network.put`. */
  putNetwork(origin: RequestOrigin, put: NetworkPut): Promise<Outcome>;
  /**
   * Probes the hosts that joined without ESP again, and moves those to a site of their own that can move without harm.
   * Returns what it has done, and warnings about the others. It takes some seconds at most, and never rejects.
   *
   * @param networkId the encrypted network that was just created
   * @param grant the hosts of a limited caller. No other host is tested, moved or named
   */
  moveHostsWithoutEsp(networkId: Id, grant?: AllowedNodes): Promise<readonly string[]>;
  /** Tests ESP between a node and the site into which it may move. Rejects if that site cannot reach the node at all. */
  testMove(node: Node, site: string): Promise<MoveTest>;
  /** Draws a secret, and writes `network.rotate`. It may take some seconds when keys change very often. */
  rotateNetwork(request: RotateRequest): Promise<Outcome>;
  /** Makes a root or checks the one from outside, cross-signs it, and writes `ca.rotate`. */
  rotateRoot(origin: RequestOrigin, external: ExternalRoot | null): Promise<Outcome>;
  /** Draws a secret, writes `token.create` with its hash, and returns the token's text. */
  createToken(request: TokenWriteRequest): Promise<TokenOutcome>;
  /**
   * Admits a new member; the same token and key get the same answer again. `peerAddress` is the address and port
   * that it calls from.
   */
  join(request: JoinRequest, peerAddress: string): Promise<JoinReply>;
  /** Rejects if the unlisted host that had this node could not join now. It changes nothing in the state. */
  checkRejoin(nodeId: Id, request: RejoinCheck, peerAddress: string): Promise<RejoinOutlook>;
  /** Notes that an unlisted host has called. */
  heardUnlisted(host: UnlistedHost): void;
  /** Signs the certificate of a host that waits, and writes `node.join`. */
  approve(origin: RequestOrigin, approval: Approval): Promise<Outcome>;
  /** Issues a certificate for a new key, to a member or to a recovering one. */
  certify(principal: NodePrincipal, request: CertifyRequest): Promise<CertifyReply>;
  /** The same for a caller without a certificate, if the links lead from a key on record to the new one. */
  reclaim(request: ReclaimRequest): Promise<CertifyReply>;
  /**
   * Makes the hosts of a network probe each other, and does not wait for them. If a check is already running, it
   * returns that one.
   */
  checkNetwork(networkId: Id): Promise<NetworkCheck>;
  /** Has a host send a probe, and the hosts of both ends watch it. That takes some seconds at most. */
  trace(request: TraceRequest, findDevice: DeviceFinder): Promise<Trace>;
  /** Asks the hosts of a network what its rules have counted, and waits some seconds at most. */
  countRules(networkId: Id): Promise<NetworkCounts>;
  /** Asks a node about a network's tunnel. If it does not answer, that is the `problem`. */
  askDeviceHost(
    node: Node,
    question: DeviceQuestion & { readonly networkId: Id },
    timeoutMs: number,
  ): Promise<Pick<DeviceReport, "problem" | "devices">>;
  /** Draws the keys for a tunnel. */
  newWireGuardKeys(): WireGuardKeys;
  /** Asks a node for the last lines of its log, and waits some seconds at most. */
  fetchLog(node: Node, tail: number): Promise<NodeLog | { readonly problem: string }>;
  /** Asks those of these hosts that are connected to search a connection log. Resolves when all have answered, or after a timeout. */
  askForConnections(
    nodeIds: readonly Id[],
    order: Omit<ConnectionsOrder, "orderId">,
    onReport: (nodeId: Id, report: ConnectionsReport) => void,
  ): Promise<void>;
  /** Asks hosts what they would lose if prefixes were closed, and waits some seconds at most. */
  surveyPrefixes(
    prefixesFor: (nodeId: Id) => readonly ClosingPrefix[],
  ): Promise<readonly HostUse[]>;
  /**
   * Returns a function that finds what a sample of hosts uses in and around a subnet. All its calls together wait some
   * seconds at most.
   */
  beginSubnetSurvey(): (subnet: string) => Promise<readonly HostUse[]>;
  /** Asks hosts whether other programs have these ports, and waits some seconds at most. */
  surveyPorts(ports: PortOrder["ports"]): Promise<PortSurvey>;
  /** Asks the hosts of its network whether they still use a replica, and waits some seconds at most. */
  findUsers(
    replica: Endpoint,
    options?: Pick<DrainOrder, "resets">,
  ): Promise<Omit<DrainView, "isDrained">>;
  /** Receives a node's answer to a question of the leader. */
  answered<Kind extends QuestionKind>(nodeId: Id, kind: Kind, report: ReportOf<Kind>): void;
  /**
   * Receives a node's report: what it has applied, which endpoints are gone, and its host's facts. When this
   * resolves, these endpoints are deleted.
   */
  report(nodeId: Id, report: NodeReport): Promise<ReportReply>;
  /** The same for a report that repeats an earlier one. Rejects with `not-found` if this leader does not have that one. */
  reportUnchanged(nodeId: Id, report: UnchangedReport): Promise<ReportReply>;
  /**
   * The node stream: frames with projections. It ends when `signal` aborts (the client has disconnected), when a
   * newer stream of that node replaces it, or when this manager no longer leads.
   *
   * @param pieces the names of the pieces that the node has; null or absent: it is of a release that names none
   * @param level the format level that the node's program has named; 0 or absent if it has named none
   */
  openStream(
    nodeId: Id,
    signal: AbortSignal,
    pieces?: string | null,
    level?: number,
  ): Promise<ReadableStream<Uint8Array>>;
}

/** The state at one moment. Use it before the next `await`: afterwards it may have changed. */
export interface View {
  /** The replicated state, without the authority's secret key. */
  readonly state: Omit<ClusterState, "apply" | "authority">;
  /** The leader's wall clock. */
  stateTimeMs(): number;
  /** What the leader knows of a node from its reports. */
  liveness(nodeId: Id): Liveness;
  /** The endpoints of a network that are not ready. */
  unready(networkId: Id): readonly AbsentEndpoint[];
  /** For how long the leader has heard a node, or not. */
  contact(nodeId: Id): NodeContact;
  /** How often the leader expects to hear a node. */
  pace(nodeId: Id): HostPace;
  /** Reports of the nodes that hold an encrypted network's keys, ordered by node; none for other networks. */
  members(networkId: Id): readonly MemberReport[];
  /** The newest check of a network, running or finished; null when there was none since this leader was elected. */
  check(networkId: Id): NetworkCheck | null;
  /** Directions in which packets did not arrive in the last check of that direction. */
  faults(networkId: Id): readonly DirectionVerdict[];
  /** The busiest pairs of hosts and plain networks. Hosts report them only for 30 s after a call. */
  traffic(): TrafficView;
  /** The hosts that wait for an approval. */
  waiting(): readonly WaitingHost[];
  /** The unlisted hosts that have called recently. */
  unlisted(): readonly UnlistedHost[];
  /** The hosts that hold up the switchover of a network. */
  waitsFor(network: { readonly id: Id }): readonly Id[];
  /** The hosts that have not confirmed a network's lower MTU. */
  mtuWaitsFor(networkId: Id): readonly Id[];
  /** The hosts of a rollout, which need not have begun. */
  rolloutHosts(rollout: NewRollout): readonly RolloutHost[];
  /** What a node says about upgrades; null: it has no release key; undefined: it has not reported to this leader. */
  upgrade(nodeId: Id): ReportedUpgrade | null | undefined;
  /** The paths between sites. */
  paths(): PathsView;
  /** The faults that concern one node, a line each. */
  faultsOfNode(nodeId: Id): readonly PeerFault[];
  /** Names some networks on which a node has no recent check result; undefined: there are none. */
  uncheckedOf(nodeId: Id): readonly string[] | undefined;
  /** The trusted roots; the first signs. */
  roots(): readonly RootFacts[];
  /** State of the managers. */
  quorum(): Quorum;
}

/** The leader's functions for operators. */
export interface OperatorControl {
  /** Draws a secret, writes `operator.create` with its hash, and returns the login token. */
  create(origin: RequestOrigin, operator: NewOperator): Promise<TokenOutcome>;
  /** Signs a certificate for a key that comes with a token, or that is on record. */
  login(request: LoginRequest): Promise<LoginReply>;
}
