import {
  type Cancel,
  type Cidr,
  type Clock,
  type Id,
  type Logger,
  shortageOf,
  untilBeatMs,
} from "../base/mod.ts";
import type { DrainOrder, Fault, PortOrder, ReplicaUse, RuleCounts } from "../model/mod.ts";
import type { Host } from "./access/mod.ts";
import type { AskDocker, BorderFile, NameGate } from "./border/mod.ts";
import { HostKernel } from "./host_kernel.ts";
import { type KeyRing, NO_KEYS } from "./ipsec/mod.ts";
import type { NameService } from "./parts/mod.ts";
import {
  auditTurnOf,
  type Desired,
  type Problem,
  type ReconcileResult,
  type ReconcilerStats,
  type RefusedFrames,
} from "./round/mod.ts";

/** What a {@linkcode Reconciler} works with. */
export interface ReconcilerOptions {
  /** The machine. */
  readonly host: Host;
  /** Its time. */
  readonly clock: Clock;
  /** Keys of encrypted networks; null when none is ever installed, because the agent leaves the host. */
  readonly keys: KeyRing | null;
  /** Answers names in the sandboxes; absent: they are not answered. */
  readonly names?: NameService;
  /** A call of `probeGateway` that was begun already; absent: the first round begins one. */
  readonly gatewayProbe?: Promise<string>;
  /** Finds the addresses of containers on Docker's bridge. Absent: none is ever found. */
  readonly askDocker?: AskDocker;
  /** Gets problems and repairs. */
  readonly logger: Logger;
  /** Called, from the event loop, each time the result has changed. */
  readonly onResult?: (result: ReconcileResult) => void;
}

/** How often names of sandboxes and paths of workloads are checked: no notification tells of them. */
const TICK_MS = 1_000;

/** How often the audit reads everything again, in case a notification was lost. Many workloads take turns. */
const FULL_CHECK_TICKS = 30;

/** Maximum number of rounds in a tick. If more are needed, a different program keeps undoing our changes. */
const ROUNDS_PER_TICK = 50;
/** dockerd reads the routes as soon as it has its answer. */
const HIDDEN_MS = 5_000;

/** How long to wait before a failure is tried again; the wait doubles each time. */
const FIRST_RETRY_TICKS = 1;

const NO_RESULT: ReconcileResult = {
  desired: null,
  problems: [],
  attached: [],
  waiting: [],
  gone: [],
  encryption: new Map(),
  wornKeys: [],
  unguarded: [],
  faults: [],
  gateway: null,
};

/**
 * Keeps the kernel as desired. It works in rounds (look, plan, apply) over those sandboxes that may not be
 * right: all of them after {@linkcode setDesired}, at the start and every 30 seconds, and a single one when
 * the kernel tells of a change in it. A newer desired state ends a round at its next step, and begins a new
 * round. That one runs to its end, so changes that keep coming put off no later part and no sweep.
 */
export class Reconciler {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #kernel: HostKernel;
  readonly #onResult: (result: ReconcileResult) => void;
  #desired: Desired | null = null;
  /** Counts desired states. */
  #version = 0;
  /** The version that was last tried in full. */
  #settledVersion = 0;
  /** Whether a newer desired state has ended the last round. */
  #wasOvertaken = false;
  #result = NO_RESULT;
  #waiters: { version: number; resolve: (result: ReconcileResult) => void }[] = [];
  #running: Promise<void> | null = null;
  #cancelTick: Cancel | null = null;
  #ticks = 0;
  /** Rounds that may still be begun before the next tick. */
  #allowance = ROUNDS_PER_TICK;
  #retryTicks = FIRST_RETRY_TICKS;
  #retryAtTick: number | null = null;
  #state: "open" | "closing" | "closed" = "open";
  #stats = { rounds: 0, lastRoundMs: 0, repairs: 0, eventLoopDelayMs: 0 };
  #lastNoopMs: number | null = null;

  /** Opens the host's namespace, and does nothing until {@linkcode setDesired}. */
  constructor(options: ReconcilerOptions) {
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#onResult = options.onResult ?? (() => {});
    const { host, clock, keys, names = null } = options;
    const onWork = () => this.#wake();
    this.#kernel = new HostKernel(host, clock, keys ?? NO_KEYS, names, onWork, options);
  }

  /** The newest result. */
  get result(): ReconcileResult {
    return this.#result;
  }

  /** Figures since the start. */
  get stats(): ReconcilerStats {
    const { longestMs: longestSliceMs } = this.#kernel.slicer;
    return { ...this.#stats, lastNoopMs: this.#lastNoopMs, longestSliceMs };
  }

  /** The peers whose frames the check of senders has refused. The counts are at most some seconds old. */
  get refusedFrames(): readonly RefusedFrames[] {
    return this.#kernel.refusals.counts;
  }

  /** The connection limits of the networks. */
  get limits(): HostKernel["limits"] {
    return this.#kernel.limits;
  }

  /** Counts for the connection logs. */
  get connections(): HostKernel["connections"] {
    return this.#kernel.connections;
  }

  /** Finds out who fills a connection table. */
  get connectionUsers(): HostKernel["connectionUsers"] {
    return this.#kernel.connectionUsers;
  }

  /** Sets the desired state. The newest wins; nothing is done before the first. */
  setDesired(desired: Desired): void {
    if (this.#state !== "open") return;
    this.#desired = desired;
    this.#version++;
    this.#retryTicks = FIRST_RETRY_TICKS;
    this.#retryAtTick = null;
    this.#allowance = ROUNDS_PER_TICK;
    if (this.#version === 1) this.#tickLater();
    this.#kernel.expectAll();
    this.#wake();
  }

  /** Resolves when what is now the newest desired state has been tried in full. */
  settled(): Promise<ReconcileResult> {
    const version = this.#version;
    const idle = this.#running === null && this.#settledVersion >= version;
    if (idle || this.#state !== "open") return Promise.resolve(this.#result);
    return new Promise((resolve) => this.#waiters.push({ version, resolve }));
  }

  /** What the kernel has counted on a network that is not open; null when it has no rules for it. */
  ruleCounts(networkId: Id): Promise<RuleCounts | null> {
    const { border, rules } = this.#kernel;
    return Promise.try(() => border.addCounts(networkId, rules.readCounts(networkId)));
  }

  /** As `SubnetPart.hide`, for some seconds. Resolves when the rounds that are due have ended. */
  async hideSubnet(subnet: Cidr): Promise<void> {
    this.#clock.schedule(HIDDEN_MS, this.#kernel.subnets.hide(subnet));
    this.#allowance = ROUNDS_PER_TICK;
    this.#wake();
    await this.#idle();
  }

  /** The prefixes that the host blocks, as of the last round. */
  closedPrefixes(family: 4 | 6): readonly Cidr[] {
    return this.#kernel[family === 4 ? "subnets" : "subnets6"].guard?.closed ?? [];
  }

  /** Judges the outside names that workloads ask for. */
  get nameGate(): NameGate {
    return this.#kernel.border.names;
  }

  /** The tunnels of laptops and phones. */
  get devices(): HostKernel["devices"] {
    return this.#kernel.devices;
  }

  /** As `BorderPart.useFile`. */
  useBorderFile(file: BorderFile): void {
    this.#kernel.border.useFile(file);
  }

  /** Names the other programs that have a port of the host; null: it is free, or the gateway has it. */
  findPortHolder({ protocol, hostAddress, hostPort }: PortOrder["ports"][number]): string | null {
    return this.#kernel.gateway.findPortHolder({
      protocol,
      hostAddress: hostAddress ?? null,
      hostPort,
    });
  }

  /** Whether the kernel still uses the replica with this address; null: it cannot tell now. */
  replicaUse(
    networkId: Id,
    ip: string,
    options?: Pick<DrainOrder, "resets">,
  ): Promise<ReplicaUse | null> {
    return this.#kernel.services.readUse(networkId, ip, options);
  }

  /**
   * Reads everything again and returns what would be done now, one operation a line. Changes nothing.
   *
   * @param anew makes the desired state again from its sources, so that no mistake of an earlier change can hide
   */
  async plan(
    anew: (desired: Desired) => Desired = (desired) => desired,
  ): Promise<readonly string[]> {
    await this.#idle();
    const desired = this.#desired;
    if (desired === null || this.#state !== "open") return [];
    return await this.#exclusively(() => this.#kernel.preview(anew(desired)));
  }

  /**
   * Removes everything of ours from the kernel, also what an earlier agent has left. Then closes the
   * reconciler.
   */
  async removeAll(): Promise<readonly Problem[]> {
    this.#stop();
    await this.#idle();
    const problems = await this.#exclusively(() => this.#kernel.removeAll());
    await this.close();
    return problems;
  }

  /** Stops following and repairing; the kernel stays as it is, and goes on forwarding. */
  async close(): Promise<void> {
    this.#stop();
    await this.#idle();
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.#kernel.close();
    for (const { resolve } of this.#waiters.splice(0)) resolve(this.#result);
  }

  #stop(): void {
    if (this.#state === "open") this.#state = "closing";
    this.#cancelTick?.();
    this.#cancelTick = null;
  }

  async #idle(): Promise<void> {
    while (this.#running !== null) await this.#running;
  }

  /** Begins a round if there is work and the tick allows it. */
  #wake(): void {
    if (this.#state !== "open" || this.#desired === null || this.#running !== null) return;
    if (!this.#mayRound()) return;
    void this.#exclusively(async () => {
      while (this.#mayRound() && this.#state === "open" && this.#desired !== null) {
        this.#allowance--;
        await this.#round(this.#desired, this.#version).catch((error) => this.#waitOut(error));
      }
    });
  }

  #mayRound(): boolean {
    return this.#kernel.hasWork && this.#allowance > 0;
  }

  /** Runs `work` alone: only one task at a time reads or changes the kernel. */
  async #exclusively<T>(work: () => Promise<T>): Promise<T> {
    const running = work();
    const ended = running.then(() => {}, () => {});
    this.#running = ended;
    try {
      return await running;
    } finally {
      if (this.#running === ended) this.#running = null;
      this.#wake();
      // A caller of `settled` that came after the last round need not wait for the next one.
      if (this.#running === null) this.#resolveWaiters();
    }
  }

  async #round(desired: Desired, version: number): Promise<void> {
    const startedMs = this.#clock.monotonicMs();
    const mustFinish = this.#wasOvertaken;
    const goesOn = () => (mustFinish || this.#version === version) && this.#state === "open";
    const report = await this.#kernel.round(desired, goesOn);
    this.#wasOvertaken = report === null;
    if (report === null) return;
    this.#stats.rounds++;
    this.#stats.lastRoundMs = this.#clock.monotonicMs() - startedMs;
    if (report.full && report.operations === 0) this.#lastNoopMs = this.#stats.lastRoundMs;
    if (this.#settledVersion === version) this.#countRepairs(report.repairs);
    this.#settledVersion = version;
    this.#publish({ ...NO_RESULT, ...this.#kernel.status(desired), desired });
    this.#resolveWaiters();
  }

  /** Reports a shortage of the host, and has the next tick read everything again. Throws every other error. */
  #waitOut(error: unknown): void {
    const message = shortageOf(error);
    if (message === null) throw error;
    this.#kernel.readAllAgain();
    this.#allowance = 0;
    this.#settledVersion = this.#version;
    this.#publish({ ...this.#result, problems: [{ networkId: null, endpointId: null, message }] });
  }

  #resolveWaiters(): void {
    const version = this.#settledVersion;
    for (const waiter of this.#waiters) {
      if (waiter.version <= version) waiter.resolve(this.#result);
    }
    this.#waiters = this.#waiters.filter((waiter) => waiter.version > version);
  }

  #countRepairs(repairs: readonly string[]): void {
    this.#stats.repairs += repairs.length;
    for (const operation of repairs) this.#logger.warn("repaired what was changed", { operation });
  }

  #publish(result: ReconcileResult): void {
    const isNews = textOf(result) !== textOf(this.#result);
    const before = this.#result;
    this.#result = result;
    if (result.problems.length === 0) {
      this.#retryAtTick = null;
      this.#retryTicks = FIRST_RETRY_TICKS;
    } else if (this.#retryAtTick === null || this.#retryAtTick <= this.#ticks) {
      this.#retryAtTick = this.#ticks + this.#retryTicks;
      this.#retryTicks = Math.min(this.#retryTicks * 2, FULL_CHECK_TICKS);
    }
    if (!isNews) return;
    for (const { message } of result.problems) this.#logger.error(message);
    const logged = new Set(before.faults.map(lineOf));
    for (const fault of result.faults.filter((one) => !logged.has(lineOf(one)))) {
      this.#logger[CHOSEN_FAULTS.includes(fault.code) ? "warn" : "error"](lineOf(fault));
    }
    this.#onResult(result);
  }

  #tickLater(): void {
    const delayMs = untilBeatMs(this.#clock, TICK_MS);
    const dueMs = this.#clock.monotonicMs() + delayMs;
    this.#cancelTick = this.#clock.schedule(delayMs, () => {
      this.#stats.eventLoopDelayMs = Math.max(0, this.#clock.monotonicMs() - dueMs);
      try {
        this.#tick();
      } catch (error) {
        this.#waitOut(error);
      }
      this.#tickLater();
    });
  }

  #tick(): void {
    this.#ticks++;
    this.#allowance = ROUNDS_PER_TICK;
    if (this.#running !== null || this.#desired === null) return;
    if (this.#ticks % FULL_CHECK_TICKS === 0) {
      const audits = this.#ticks / FULL_CHECK_TICKS;
      this.#kernel.readAllAgain(auditTurnOf(audits, this.#desired.endpoints.length));
    } else if (this.#ticks === this.#retryAtTick) this.#kernel.expectAll();
    else this.#kernel.poll(this.#desired);
    this.#wake();
  }
}

/** Equal for equal results; the desired state does not count. */
function textOf(result: ReconcileResult): string {
  return JSON.stringify({ ...result, desired: null, encryption: [...result.encryption] });
}

/** Faults that follow from a user's choice: the networks of a workload, a module, or a block. Nothing has failed. */
const CHOSEN_FAULTS: readonly string[] = [
  "egress-undone",
  "border-bypassed",
  "esp-offload",
  "device-blocked",
];

/** A fault as a line of the log. It leaves out arguments such as counts, so that a lasting fault is logged once. */
function lineOf({ code, subject, arguments: { reason } }: Fault): string {
  return reason ?? (subject === null ? code : `${code}: ${subject}`);
}
