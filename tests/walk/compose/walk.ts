/** What a step of the Compose walk works with: the hosts, the model, seeded choices, and commands that enter the journal. */
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestLab } from "../../lab/hosts.ts";
import { Prng } from "../../sim/raft/prng.ts";
import { PATIENCE_MS } from "../walk.ts";
import type { Judge } from "./judge.ts";
import { Model } from "./model.ts";

/** How long the host may differ from the model. */
export const TIMEOUT_MS = 1000 * Number(Deno.env.get("WALK_TIMEOUT")) || PATIENCE_MS;

export interface Step {
  /** How often it is drawn, beside the others. */
  readonly weight: number;
  /** Whether it is also taken while the host has no leader. */
  readonly offline?: boolean;
  /**
   * Makes its choices first, then acts, and then tells the model. Returns the containers that may need the doctor's advice.
   * The agent must repair all others by itself.
   */
  run(walk: ComposeWalk): Promise<readonly string[] | void>;
}

/** A step does not fit the present state. A different one is drawn. */
export class Unfit extends Error {}

export class ComposeWalk {
  readonly model = new Model();
  readonly random: Prng;
  /** All that was done, as commands. */
  readonly journal: string[] = [];
  readonly counts = { steps: 0, probes: 0, advice: 0, edits: 0 };
  readonly lab: TestLab;
  readonly manager: ClusterHost;
  /** The worker with Docker. */
  readonly host: ClusterHost;
  /** A machine without an agent: the host's router, its name server, and the client of its ports. */
  outside: ClusterHost;
  judge: Judge;
  /** Whether the program has `agent network rm --force`, once a step has asked. */
  hasForce?: boolean;
  /** The worker's ephemeral join token. */
  token: string;
  /** The choices that hold for a whole walk. */
  readonly variants: Readonly<Record<string, boolean>>;
  readonly #skipped: RegExp | undefined;
  readonly #beganMs = performance.now();

  constructor(lab: TestLab, [manager, host]: readonly ClusterHost[], seed: number, skip?: RegExp) {
    Object.assign(this, { lab, manager, host });
    this.random = new Prng(seed);
    this.#skipped = skip;
    this.variants = {
      hasSpares: this.variant("spares", 0.5),
      hasLiveRestore: this.variant("live-restore", 0.25),
      hasOwnGateway: this.variant("own docker_gwbridge", 0.4),
      usesMount: this.variant("proxy with --mount", 0.4),
      hasRemoteProxy: this.variant("remote proxy", 1),
    };
  }

  isSkipped(name: string): boolean {
    return this.#skipped?.test(name) ?? false;
  }

  chance(share: number): boolean {
    return this.random.chance(share);
  }

  /** A chance that `WALK_SKIP` can rule out by its name. */
  variant(name: string, share: number): boolean {
    return this.chance(share) && !this.isSkipped(name);
  }

  /** Picks an item. If there is none, the step does not fit. */
  pick<T>(items: readonly T[]): T {
    this.require(items.length > 0);
    return this.random.pick(items);
  }

  /** Ends a step that does not fit. Call it before the step acts. */
  require(fits: boolean): void {
    if (!fits) throw new Unfit("the step does not fit");
  }

  /** The heading of the present step. It enters the journal with the step's first line, because a step may not fit. */
  heading?: string;

  note(line: string): void {
    const lines = [...this.heading ? [this.heading] : [], line];
    this.heading = undefined;
    this.journal.push(...lines);
    const seconds = ((performance.now() - this.#beganMs) / 1000).toFixed(1).padStart(6);
    for (const one of lines) console.log(`${seconds} ${one}`);
  }

  /** Runs a shell command, by default on the worker, in the Compose project's directory. It may fail. */
  async attempt(line: string, host = this.host): Promise<{ ok: boolean; output: string }> {
    this.note(`${host.name}# ${line}`);
    const script = `cd /opt/walk; export COMPOSE_PROGRESS=quiet; exec 2>&1; set -e; ${line}`;
    const { status, stdout } = await host.lab.output(["timeout", "180", "sh", "-c", script]);
    if (status !== 0) this.note(`# status ${status}: ${stdout.trim()}`);
    return { ok: status === 0, output: stdout };
  }

  /** Runs such a command, which must succeed. */
  async sh(line: string, host = this.host): Promise<string> {
    const { ok, output } = await this.attempt(line, host);
    assert(ok, `A command has failed: ${line}\n${output}`);
    return output;
  }

  /**
   * Runs a command that starts several containers at once. The agent may refuse while the manager's agent is out of reach,
   * because the proxy there would not learn that two containers have traded addresses. The user then runs `oneByOne`.
   */
  async startTogether(line: string, oneByOne: string): Promise<void> {
    const { ok, output } = await this.attempt(line);
    if (ok) return;
    const mayRefuse = ["stopped", "cut"].includes(this.model.outage?.kind);
    const isRefused = output.includes("Restart this container while no others are starting");
    assert(mayRefuse && isRefused, `A command has failed: ${line}\n${output}`);
    this.counts.advice++;
    await this.sh(oneByOne);
  }

  /** Runs the program on the manager. */
  manage(args: string): Promise<string> {
    return this.sh(`agent ${args}`, this.manager);
  }

  until<T>(what: string, condition: () => T | Promise<T>) {
    return waitFor(what, condition, TIMEOUT_MS);
  }
}
