/**
 * What a step works with: the model, seeded choices, and commands that enter the journal.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { pause } from "../lab/cluster/wait.ts";
import type { KeyLedger } from "../lab/esp/key_ledger.ts";
import type { TestLab } from "../lab/hosts.ts";
import type { Capture } from "../lab/traffic/capture.ts";
import { Prng } from "../sim/raft/prng.ts";
import type { Model, RuntimeName } from "./model.ts";
import type { Backup } from "./steps/backups.ts";

/** How long the cluster may differ from the model, or refuse a command for lack of a leader. */
export const PATIENCE_MS = 60_000;
/** Maximum number of steps that are drawn until one fits. */
const DRAWS = 1000;

/** One thing that a user does, or that happens to a host. */
export interface Step {
  /** How often it is drawn, beside the others of its table. */
  readonly weight: number;
  /** Makes its choices first, then acts, and then tells the model. `host` is a random one that may act. */
  run(walk: Walk, host: ClusterHost): Promise<unknown>;
}

export type Steps = Readonly<Record<string, Step>>;

/** What the hosts of a walk can do. */
export interface Equipment {
  readonly runtimes: readonly RuntimeName[];
  readonly encrypts: boolean;
}

/** A step does not fit the present state. A different one is drawn. */
class Unfit extends Error {}

/** The program has refused what the model allows. */
export class Refusal extends Error {}

export class Walk {
  readonly lab: TestLab;
  readonly model: Model;
  readonly equipment: Equipment;
  readonly seed: number;
  /** All that was done, as commands. */
  readonly journal: string[] = [];
  readonly counts = { steps: 0, checks: 0, probes: 0, workloads: 0, rounds: 0 };
  /** Only a walk with encrypted networks has it. */
  keys?: KeyLedger;
  /** The capture between the hosts of such a walk. */
  wire?: Capture;
  /** The latest backup. */
  backup?: Backup;
  /** From a disturbance to the next check, the leader may know less than the model, and refuse a command. */
  mayRefuse = false;
  readonly #random: Prng;
  readonly #beganMs = performance.now();

  constructor(lab: TestLab, model: Model, equipment: Equipment, seed: number) {
    this.lab = lab;
    this.model = model;
    this.equipment = equipment;
    this.seed = seed;
    this.#random = new Prng(seed);
  }

  chance(share: number): boolean {
    return this.#random.chance(share);
  }

  /** Picks an item. If there is none, the step does not fit. */
  pick<T>(items: readonly T[]): T {
    this.require(items.length > 0);
    return this.#random.pick(items);
  }

  /** Keeps each item with this probability. */
  some<T>(items: readonly T[], share: number): T[] {
    return items.filter(() => this.chance(share));
  }

  /** Ends a step that does not fit. Call it before the step acts. */
  require(fits: boolean): void {
    if (!fits) throw new Unfit("a step that had to be taken does not fit");
  }

  /** Takes one of these steps, on one of these hosts. */
  async take(steps: Steps, hosts: readonly ClusterHost[] = this.model.online): Promise<void> {
    const lots = Object.values(steps).flatMap((step) => Array<Step>(step.weight).fill(step));
    for (let draw = 0; draw < DRAWS; draw++) {
      if (await this.attempt(this.#random.pick(lots), this.#random.pick(hosts))) return;
    }
    assert.fail(`no step fits: ${Object.keys(steps).join(", ")}`);
  }

  /** Takes this step. Returns whether it fits. */
  async attempt(step: Step, host: ClusterHost): Promise<boolean> {
    try {
      await this.unlessRefused(step.run(this, host));
      this.model.noteMoves();
    } catch (error) {
      if (error instanceof Unfit) return false;
      throw error;
    }
    this.counts.steps++;
    return true;
  }

  /** Waits for an action, and goes on after a refusal that {@linkcode mayRefuse} allows. */
  async unlessRefused(action: Promise<unknown>): Promise<void> {
    try {
      await action;
    } catch (error) {
      if (!(error instanceof Refusal && this.mayRefuse)) throw error;
      this.note(`# ${error.message}`);
    }
  }

  note(line: string): void {
    this.journal.push(line);
    console.log(`${((performance.now() - this.#beganMs) / 1000).toFixed(1).padStart(6)} ${line}`);
  }

  /** Runs a shell command that must succeed. */
  sh(host: ClusterHost, line: string): Promise<string> {
    this.note(`${host.name}# ${line}`);
    return host.sh(line);
  }

  /** The same on the switch between the hosts. */
  onSwitch(line: string): Promise<string> {
    this.note(`switch# ${line}`);
    return this.lab.underlay.exec("sh", "-c", line);
  }

  /** Runs the program as a patient user does: again while no agent or no leader answers. @throws {Refusal} */
  async agent(host: ClusterHost, line: string): Promise<string> {
    const args = line.trim().split(/ +/);
    this.note(`${host.name}# agent ${args.join(" ").replace(/--token \S+/, "--token TOKEN")}`);
    const endMs = performance.now() + PATIENCE_MS;
    for (let isRepeated = false;; isRepeated = true) {
      const { status, stdout, stderr } = await host.agent(...args);
      const isOpen = [3, 4].includes(status) ||
        /[Rr]un (this command )?again|may (\w+ )?have been (applied|carried out)/.test(stderr);
      if (status === 0 && !isOpen) return stdout;
      const said = `status ${status}: ${stderr.trim()}`;
      assert(isOpen ? performance.now() < endMs : status === 1, said);
      if (!isOpen) {
        const isGone = isRepeated && /^\w+ (rm|detach)/.test(line) && /\bnot?\b/i.test(stderr);
        if (isGone) return stdout;
        throw new Refusal(said);
      }
      if (!isRepeated) this.note(`# repeated after ${said}`);
      await pause(500);
    }
  }

  /** The same on a manager that has a leader. */
  manage(line: string): Promise<string> {
    const { managers, online } = this.model;
    return this.agent(this.pick(managers.filter((host) => online.includes(host))), line);
  }
}

/** Joins the words of a command, without those that are false or empty. */
export function words(...parts: readonly (string | false | readonly string[])[]): string {
  return parts.flat().filter(Boolean).join(" ");
}
