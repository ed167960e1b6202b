/**
 * The order of the kernel's parts. They observe and apply in these phases, and clean up in reverse order. A filter is
 * therefore installed before what it protects, and removed after it.
 *
 * 1. `support` tests which filters this kernel supports. Later parts refuse to set up anything that would lack one.
 * 2. `hostGuards` block the overlay's subnets on other interfaces, filter the host's packets, and check the senders in
 *    this site. No link may exist without them. A part that decides a table's contents comes before that table.
 * 3. `transport` is the limit on GSO bursts, IPsec, and then the cross-site namespace with its filter. A VXLAN device
 *    must not send before these exist.
 * 4. `sandboxes` are the networks' namespaces, with their bridges and VXLAN devices. The next phase works inside them.
 *    The connection logs first read the counts that this round would remove or rename.
 * 5. `policy` is everything that a workload's first packet must pass: rules, balancers, small tables, DNS, border rules
 *    and the devices' tunnels. Rules come before the balancers, whose frames they allow.
 * 6. `workloads` get their interfaces, unless the kernel rejected one of the tables above. The host's own interfaces
 *    then get their routes.
 * 7. `gateway` provides egress and published ports. Its routes need the workloads' addresses, and the connection limits
 *    need its namespace.
 */
import { type Clock, Slicer } from "../base/mod.ts";
import type { Host } from "./access/mod.ts";
import { type AskDocker, BorderPart, DockerSendersPart } from "./border/mod.ts";
import { BurstPart } from "./bursts/mod.ts";
import { ECHO_TABLE } from "./check/mod.ts";
import type { FarSide } from "./far/mod.ts";
import { GuardSupport, PIECES_TABLE } from "./filters/mod.ts";
import {
  describeHolder,
  Endpoints,
  SandboxApplier,
  Sandboxes,
  SandboxTablePart,
} from "./networks/mod.ts";
import { HostGateway } from "./gateway/mod.ts";
import { HostInterfacePart } from "./host_interfaces/mod.ts";
import { HostNamespace } from "./host_namespace/mod.ts";
import { HostIpsec, type KeyRing } from "./ipsec/mod.ts";
import { ConnectionUsers, LimitsPart } from "./limits/mod.ts";
import {
  type ConnectionsAccess,
  DropPart,
  EndpointPart,
  FarMembersPart,
  FarPart,
  GatewayPart,
  HostNamespacePart,
  IpsecPart,
  LazyConnectionsPart,
  LazyDevicePart,
  NamePart,
  type NameService,
  NetworkPart,
  RefusalPart,
  SubnetPart,
  TrackingPart,
} from "./parts/mod.ts";
import {
  ALL_WORKLOADS,
  type AuditTurn,
  type Desired,
  type KernelPart,
  portName,
  type Problem,
  Problems,
  type ReconcileResult,
  Round,
} from "./round/mod.ts";
import { RulesPart } from "./rules/mod.ts";
import { AnswerRoutesPart, ServicesPart } from "./services/mod.ts";

const PHASES = [
  "support",
  "hostGuards",
  "transport",
  "sandboxes",
  "policy",
  "workloads",
  "gateway",
] as const;

/** The parts of each phase, in their order. */
type Phases = Readonly<Record<typeof PHASES[number], readonly KernelPart[]>>;

/** What a {@linkcode HostKernel} learns from other parts of the agent. */
interface KernelSources {
  readonly gatewayProbe?: Promise<string>;
  readonly askDocker?: AskDocker;
}

/** The overlay networks in one host's kernel, as a list of parts. */
export class HostKernel {
  readonly slicer: Slicer;
  readonly rules: Pick<RulesPart, "readCounts">;
  readonly services: Pick<ServicesPart, "readUse">;
  readonly border: Pick<BorderPart, "addCounts" | "names" | "useFile">;
  readonly subnets: Pick<SubnetPart, "hide" | "guard">;
  readonly subnets6: Pick<SubnetPart, "guard">;
  readonly refusals: Pick<RefusalPart, "counts">;
  readonly limits: Pick<LimitsPart, "refused" | "deleteTables">;
  readonly connectionUsers: Pick<ConnectionUsers, "findLargest">;
  readonly devices: Pick<
    LazyDevicePart,
    "load" | "noteLeaderTime" | "useFile" | "hasStrayTunnel" | "deleteTunnels"
  >;
  readonly connections: ConnectionsAccess;
  /** Holds the published ports. */
  readonly gateway: Pick<HostGateway, "findPortHolder">;
  readonly #parts: readonly KernelPart[];
  readonly #problems = new Problems();
  /** Names of sandboxes that may not be right; "all" means every sandbox that exists or should exist. */
  #pending: Set<string> | "all" = new Set();
  #full = true;

  /** @param onWork called when the kernel notifies of a change that makes a round necessary */
  constructor(
    host: Host,
    clock: Clock,
    keys: KeyRing,
    names: NameService | null,
    onWork: () => void,
    { gatewayProbe, askDocker = () => Promise.resolve(new Map()) }: KernelSources = {},
  ) {
    const slicer = this.slicer = new Slicer(clock);
    const expect = (name: string) => this.#expect(name);
    const farSide: FarSide = {
      get open() {
        return far.open;
      },
    };
    const onChange = (name: string) => {
      expect(name);
      onWork();
    };
    const sandboxes = new Sandboxes(host, slicer, farSide, {
      onChange,
      onPeerChange: (name, port) => {
        endpoints.readAgain((id) => portName(id) === port);
        expect(name);
        onWork();
      },
    });
    const { hostNamespace: namespace, hostConnection: connection } = sandboxes;
    const endpoints = new Endpoints(host, namespace);
    const support = new GuardSupport(host, namespace, slicer);
    const bursts = new BurstPart(host, slicer);
    const applier = new SandboxApplier(host, sandboxes, slicer, support, bursts);
    const ofHost = { host, namespace, slicer, onNews: onWork };
    const ipsec = new IpsecPart(
      new HostIpsec({
        ...ofHost,
        connection,
        clock,
        keys,
        offload: bursts,
        canGuard: () => !support.lacks("cleartext"),
        portsInUse: () => new Set([...sandboxes.encryptedPorts, ...gateway.sealedPorts]),
      }),
    );
    const far: FarPart = new FarPart({
      ...ofHost,
      connection,
      clock,
      keys,
      support,
      offload: bursts,
      near: ipsec,
    });
    const tracking = new TrackingPart({ ...ofHost, support });
    const subnets = this.subnets = new SubnetPart({ ...ofHost, connection, support, family: 4 });
    const subnets6 = this.subnets6 = new SubnetPart({ ...ofHost, connection, support, family: 6 });
    const hostNamespace = new HostNamespace({ ...ofHost, connection, clock });
    const dockerSenders = new DockerSendersPart({ ...ofHost, clock, askDocker });
    const hostRules = new HostNamespacePart(hostNamespace, {
      host,
      support,
      subnets,
      senders: dockerSenders,
    });
    const interfaces = new HostInterfacePart({
      ...ofHost,
      connection,
      support,
      hostNamespace,
      subnets,
      subnets6,
    });
    const gateway: HostGateway = this.gateway = new HostGateway({
      ...ofHost,
      connection,
      clock,
      hostNamespace,
      far: farSide,
      bursts,
      isSealed: (port) => ipsec.isSealed(port),
      firstProbe: gatewayProbe,
      describeHolder: ({ protocol, hostPort }) => describeHolder(host, protocol, hostPort),
    });
    const rules = new RulesPart({ host, sandboxes, slicer, support, onNews: onChange });
    this.rules = rules;
    const border = this.border = new BorderPart({ ...ofHost, clock, senders: dockerSenders });
    const services = new ServicesPart({ host, sandboxes, slicer, names, onNews: onChange });
    this.services = services;
    const farMembers = new FarMembersPart(farSide, { ...ofHost, support });
    const refusals = this.refusals = new RefusalPart(
      clock,
      (desired) => [...tracking.readRefusals(desired), ...farMembers.readRefusals(desired)],
    );
    const devices = this.devices = new LazyDevicePart({
      ...ofHost,
      hostConnection: connection,
      hostNamespace,
      clock,
    });
    const users = this.connectionUsers = new ConnectionUsers(host, clock, dockerSenders);
    const limits = this.limits = new LimitsPart({ ...ofHost, clock, docker: dockerSenders });
    const connections = this.connections = new LazyConnectionsPart({
      ...ofHost,
      clock,
      sandboxes,
      rules,
      border,
      docker: dockerSenders,
    });
    const phases: Phases = {
      support: [support],
      hostGuards: [
        subnets,
        subnets.table,
        subnets6,
        subnets6.table,
        interfaces.beforeTable,
        dockerSenders.finder,
        hostRules,
        dockerSenders,
        interfaces.afterTable,
        interfaces.arpTable,
        tracking,
        tracking.table,
      ],
      transport: [bursts, ipsec, far, farMembers, refusals],
      sandboxes: [
        connections,
        new NetworkPart({ sandboxes, applier, slicer, support, ipsec, endpoints, farMembers }),
      ],
      policy: [
        rules,
        services,
        new SandboxTablePart(PIECES_TABLE, host, sandboxes, onChange),
        new SandboxTablePart(ECHO_TABLE, host, sandboxes, onChange),
        ...(names === null ? [] : [new NamePart(sandboxes, names)]),
        border,
        devices,
        connections.inNetworks,
      ],
      workloads: [
        new EndpointPart({
          host,
          sandboxes,
          applier,
          slicer,
          endpoints,
          tables: [tracking.table, hostRules, interfaces, border],
          expect,
        }),
        new AnswerRoutesPart(host),
        interfaces,
        new DropPart({ host, clock, tablesOf: (name) => sandboxes.get(name)?.portTables }),
      ],
      gateway: [new GatewayPart(gateway, border), limits, connections.shared, users],
    };
    this.#parts = PHASES.flatMap((phase) => phases[phase]);
  }

  /** Whether a round is necessary. */
  get hasWork(): boolean {
    return this.#pending === "all" || this.#pending.size > 0 ||
      this.#parts.some(({ hasWork }) => hasWork === true);
  }

  /** Has the next round go over everything. */
  expectAll(): void {
    this.#pending = "all";
  }

  /** Has the next round read everything again. */
  readAllAgain(turn: AuditTurn = ALL_WORKLOADS): void {
    this.#full = true;
    for (const part of this.#parts) part.readAgain?.(turn);
    this.expectAll();
  }

  /** Looks at what the kernel does not notify of. */
  poll(desired: Desired): void {
    for (const part of this.#parts) {
      const names = part.poll?.(desired) ?? [];
      if (names === "all") this.expectAll();
      else for (const name of names) this.#expect(name);
    }
  }

  /**
   * Looks, applies and sweeps.
   *
   * @param isNewest when it returns false, the round ends before its next step
   * @returns null when the round was ended; then the next one goes over everything
   */
  async round(desired: Desired, isNewest: () => boolean): Promise<Round | null> {
    return await this.#within(desired, isNewest, async (round) => {
      for (const part of this.#parts) {
        await part.apply?.(round);
        if (isNewest()) continue;
        this.expectAll();
        this.#full ||= round.full;
        return null;
      }
      for (const part of this.#parts.toReversed()) await part.sweep?.(round);
      return round;
    });
  }

  /** The result of the last round. */
  status(desired: Desired): Partial<ReconcileResult> {
    const statuses = this.#parts.map((part) => part.status?.(desired) ?? {});
    const faults = this.#parts.flatMap((part) => part.faults?.() ?? []);
    const common: Partial<ReconcileResult> = { problems: this.#problems.all, faults };
    return statuses.reduce((all, one) => ({ ...all, ...one }), common);
  }

  /** Reads everything again and returns what a round would do, one line for each operation. */
  async preview(desired: Desired): Promise<readonly string[]> {
    this.readAllAgain();
    return await this.#within(desired, () => true, async (round) => {
      // What was found is only planned here, so the next round has to do it.
      this.expectAll();
      const lines: string[] = [];
      for (const part of this.#parts) {
        // The gateway's plan has all that is due in the host's namespace, too.
        const known = new Set(lines);
        lines.push(...(await part.plan?.(round) ?? []).filter((line) => !known.has(line)));
      }
      for (const part of this.#parts.toReversed()) lines.push(...part.planSweep?.(round) ?? []);
      return lines;
    });
  }

  /** Removes every sandbox of ours, also those that an earlier agent has left. */
  async removeAll(): Promise<readonly Problem[]> {
    this.readAllAgain();
    await this.round(NOTHING_DESIRED, () => true);
    const waitMs = Math.max(...this.#parts.map(({ sweepInMs }) => sweepInMs ?? -1));
    if (waitMs >= 0) {
      await this.slicer.sleep(waitMs);
      this.expectAll();
      await this.round(NOTHING_DESIRED, () => true);
    }
    return this.#problems.all;
  }

  /** Closes everything; the kernel goes on forwarding. */
  close(): void {
    for (const part of this.#parts) part.close?.();
  }

  #expect(name: string): void {
    if (this.#pending !== "all") this.#pending.add(name);
  }

  /** Begins a round, has all parts look, and does `work`. */
  async #within<Result>(
    desired: Desired,
    isNewest: () => boolean,
    work: (round: Round) => Promise<Result>,
  ): Promise<Result> {
    this.slicer.begin();
    const names = this.#pending;
    const full = this.#full && names === "all";
    this.#pending = new Set();
    if (full) this.#full = false;
    if (names === "all") this.#problems.clear();
    const round = new Round({ desired, names, full, isNewest, problems: this.#problems });
    try {
      for (const part of this.#parts) await part.look?.(round);
      return await work(round);
    } finally {
      for (const part of this.#parts) part.endRound?.();
    }
  }
}

const NOTHING_DESIRED: Desired = {
  host: {
    clusterId: "",
    incarnation: "",
    nodeId: "",
    index: 0,
    vtepAddress: "0.0.0.0",
    bootPublicKey: null,
  },
  networks: [],
  endpoints: [],
  retained: [],
  gateway: { workloads: [], forwarded: [], tunnels: [], overlayPrefixes: [], vxlanPorts: [] },
  subnets: { prefixes: [], memberAddresses: [] },
};
