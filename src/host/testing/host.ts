// A host that has joined, with its agent. Only its data plane is simulated.
import type { Clock } from "../../base/mod.ts";
import { realClock } from "../../base/testing/clock.ts";
import type { Trust } from "../../lib/ca/mod.ts";
import { systemRandom, Watcher } from "../../lib/sys/mod.ts";
import type { TransportProbes } from "../../lib/probe/mod.ts";
import type { TlsIdentity } from "../../lib/tls/mod.ts";
import { keepingLogger, type LogLine } from "../../manager/cluster/testing/plane.ts";
import type { AttachmentRequest, CheckOrder, CheckReport, NodeFacts } from "../../model/mod.ts";
import { RunDirectory, StateFiles } from "../files/mod.ts";
import { MachineWorkloads } from "../machine/mod.ts";
import {
  BootId,
  BootKeys,
  HostAgent,
  IdentityStore,
  type NodeRecord,
  type Overlay,
  type OverlayStatus,
  type OwnLeader,
  type PeerCounts,
} from "../mod.ts";
import { SimulatedOverlay } from "./overlay.ts";

export interface HostOptions {
  /** Facts about the host. */
  readonly facts?: Partial<NodeFacts>;
  readonly clock?: Clock;
  /** Clock for the join alone. */
  readonly joinClock?: Clock;
  /** Makes its probes for ESP; absent: it has none. */
  readonly transportProbes?: () => TransportProbes;
  readonly ownLeader?: OwnLeader | null;
  readonly onIdentity?: (identity: TlsIdentity, trust: Trust) => void;
  /** Shared by many hosts: each watcher takes a thread, and the runtime's pool has 32. */
  readonly watcher?: Watcher;
  /** A data plane that is not simulated; it ends with the host. */
  readonly dataPlane?: (
    keys: BootKeys,
    onStatus: (status: OverlayStatus) => void,
  ) => Overlay & { close(): Promise<void> };
}

/** A host with its agent. */
export class TestHost {
  readonly directory: string;
  /** Boot id of its kernel; changes with a reboot. */
  bootId = "boot-1";
  readonly record: NodeRecord;
  facts: NodeFacts;
  /** Why other hosts cannot reach it, or null. */
  peerCounts: () => PeerCounts = () => ({ atMs: 0, peers: [] });
  boot: BootId;
  bootKeys: BootKeys;
  readonly lines: LogLine[] = [];
  readonly identity: IdentityStore;
  removed = 0;
  /** Orders that the host has received. */
  readonly orders: CheckOrder[] = [];
  overlay: SimulatedOverlay;
  agent: HostAgent;
  workloads: MachineWorkloads;
  readonly options: HostOptions;
  #watcher: Watcher;
  #closeDataPlane: () => Promise<void> = () => Promise.resolve();
  #isRunning = true;

  constructor(directory: string, record: NodeRecord, facts: NodeFacts, options: HostOptions) {
    this.directory = directory;
    this.record = record;
    this.facts = facts;
    this.options = options;
    this.identity = new IdentityStore(new StateFiles(directory));
    this.#watcher = options.watcher ?? new Watcher();
    this.boot = this.#openBoot();
    this.bootKeys = this.#openBootKeys();
    [this.workloads, this.overlay, this.agent] = this.#start();
  }

  /** Reports a check without faults and without peers. */
  checked(order: CheckOrder): CheckReport {
    this.orders.push(order);
    const { networkId, checkId } = order;
    return { v: 1, networkId, checkId, problem: null, neededMtuBytes: 0, refused: [], peers: [] };
  }

  /** Stops the agent as `kill -9` would: it only closes its resources. */
  async stop(): Promise<void> {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    this.agent.close();
    await this.#closeDataPlane();
    if (this.options.watcher === undefined) await this.#watcher.close();
  }

  /** Starts a new agent with the files of the last one. */
  start(): void {
    this.#watcher = this.options.watcher ?? new Watcher();
    this.boot = this.#openBoot();
    this.bootKeys = this.#openBootKeys();
    [this.workloads, this.overlay, this.agent] = this.#start();
    this.#isRunning = true;
  }

  /** Reboots the host: the files in memory are gone. */
  async reboot(): Promise<void> {
    await this.stop();
    this.bootId = `boot-${systemRandom.below(2 ** 32)}`;
    Deno.removeSync(this.runDirectory, { recursive: true });
    this.start();
  }

  /** Copies the machine as it is now, with its disk and its memory. */
  copy(): TestHost {
    const directory = Deno.makeTempDirSync({ prefix: "agent-node-" });
    const { success } = new Deno.Command("cp", { args: ["-a", `${this.directory}/.`, directory] })
      .outputSync();
    if (!success) throw new Error("the machine could not be copied");
    return new TestHost(directory, this.record, this.facts, this.options);
  }

  async end(): Promise<void> {
    await this.stop();
    Deno.removeSync(this.directory, { recursive: true });
  }

  attach(
    request: AttachmentRequest,
    order: { readonly requestId?: string; readonly signal?: AbortSignal } = {},
  ): ReturnType<HostAgent["workloads"]["attach"]> {
    const { requestId = this.agent.newId(), signal = new AbortController().signal } = order;
    return this.agent.workloads.attach({
      request,
      requestId,
      origin: "drawn",
      bodyHash: JSON.stringify(request),
      signal,
    });
  }

  /** Directory that does not survive a reboot. */
  get runDirectory(): string {
    return `${this.directory}/run`;
  }

  #openBoot(): BootId {
    const files = new RunDirectory(this.runDirectory);
    return new BootId({ files, kernel: this.bootId, random: systemRandom });
  }

  #openBootKeys(): BootKeys {
    return new BootKeys({
      files: new RunDirectory(this.runDirectory),
      boot: this.boot,
      firstReportNumber: Date.now(),
      random: systemRandom,
      logger: keepingLogger(this.lines),
    });
  }

  #start(): [MachineWorkloads, SimulatedOverlay, HostAgent] {
    const { clock = realClock, ownLeader = null, onIdentity = () => {}, dataPlane } = this.options;
    const workloads = new MachineWorkloads(this.#watcher);
    const overlay = new SimulatedOverlay(this.bootKeys, (target) => {
      const namespace = workloads.open(target);
      namespace?.close();
      return namespace !== null;
    });
    const plane = dataPlane?.(this.bootKeys, (status) => agent.overlayChanged(status)) ?? null;
    if (plane !== null) this.#closeDataPlane = () => plane.close();
    const agent = new HostAgent({
      files: new StateFiles(this.directory),
      runFiles: new RunDirectory(this.runDirectory),
      attachmentsPath: `${this.directory}/attachments.db`,
      workloads,
      overlay: plane ?? overlay,
      boot: this.boot,
      bootKeys: this.bootKeys,
      ownLeader,
      clock,
      random: systemRandom,
      logger: keepingLogger(this.lines),
      facts: () => this.facts,
      addresses: { change: null, fault: () => null, deadInterface: () => null, answered: () => {} },
      ipsec: () => null,
      peerCounts: () => this.peerCounts(),
      plainRates: () => [],
      pathRevision: () => 0,
      check: (order) => Promise.resolve(this.checked(order)),
      tapPort: (port, listener) => this.#watcher.tapPort(port, listener),
      transportProbes: this.options.transportProbes?.(),
      onIdentity,
      onAccepted: () => {},
      onManagers: () => {},
      onRemoved: () => void this.removed++,
    });
    overlay.onStatus = (status) => agent.overlayChanged(status);
    return [workloads, overlay, agent];
  }
}
