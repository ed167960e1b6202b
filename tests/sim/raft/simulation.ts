/**
 * A cluster in one process, from one seed. The managers' cores and their state are real; networks, disks and
 * clocks are simulated and have faults. Clients record the answers that they get.
 *
 * @module
 */
import { DEFAULT_SETTINGS, Level, OWN_LEVEL } from "../../../src/protocol/mod.ts";
import { Checker, Violation } from "./checker.ts";
import { Client, idOf } from "./client.ts";
import { Disk } from "./disk.ts";
import { type Fault, Faults } from "./faults.ts";
import { isLinearizable } from "./history.ts";
import { drawLimits, isEqual, Manager, type World } from "./manager.ts";
import { Network } from "./network.ts";
import { Operator } from "./operator.ts";
import { Prng } from "./prng.ts";
import type { Program } from "./program.ts";
import { Timeline } from "./timeline.ts";
import { factsOf, Upgrade, UPGRADE_FAULTS } from "./upgrade.ts";

/** How long there are faults. */
const TROUBLE_MS = 8000;
/** Maximum time after the last fault until all managers work again. */
const RECOVERY_MS = 6000;
const CLIENTS = 4;
const REGISTERS = 3;
const TRACED = 60;

/** The result of a run. */
export interface Run {
  readonly seed: number;
  readonly upgrade: boolean;
  /** The broken promise, or null. */
  readonly violation: string | null;
  /** The last events, if they were requested. */
  readonly trace: readonly string[];
  readonly events: number;
  readonly operations: number;
  readonly elections: number;
  readonly entries: number;
  readonly changes: number;
  /** How often a manager has stopped at something that a newer one has written. */
  readonly stops: number;
  readonly faults: ReadonlyMap<Fault, number>;
}

/** Options of a run. */
export interface Options {
  /** Whether to keep the last events; by default not. */
  readonly trace?: "none" | "last";
  /** The kinds of faults; drawn by default. */
  readonly faults?: readonly Fault[];
  /** Whether the managers are upgraded meanwhile; by default all have the newest program. */
  readonly upgrade?: boolean;
}

/** Runs one simulation. */
export function simulate(
  program: Program,
  seed: number,
  options: Options = {},
): Run {
  const simulation = new Simulation(program, seed, options);
  let violation: string | null = null;
  try {
    simulation.run();
  } catch (error) {
    // Every error is a violation, also a failed assertion of the core.
    violation = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    if (error instanceof Error && !(error instanceof Violation)) {
      simulation.trace.push(error.stack ?? "");
    }
  }
  return simulation.report(violation);
}

class Simulation {
  readonly trace: string[] = [];
  readonly #seed: number;
  readonly #timeline = new Timeline();
  readonly #checker = new Checker();
  readonly #managers: Manager[] = [];
  readonly #world: World;
  readonly #operator: Operator;
  readonly #faults: Faults;
  readonly #upgrade: Upgrade | null;
  readonly #clients: readonly Client[];
  readonly #registers: readonly string[];

  constructor(
    program: Program,
    seed: number,
    { trace = "none", faults, upgrade = false }: Options,
  ) {
    this.#seed = seed;
    const prng = new Prng(seed);
    const timeline = this.#timeline;
    const network = new Network(timeline, prng, (message) => {
      this.#managers.find(({ id }) => id === message.to)?.receive(message);
    });
    this.#world = {
      program,
      timeline,
      prng,
      checker: this.#checker,
      limits: drawLimits(prng),
      // The roll call delays a restarted member, which hides some planted mistakes.
      formerMembers: faults?.includes("removal while one is off") === false ? "honest" : "hostile",
      send: (message) => network.send(message),
      isNetworkWell: () => network.isWell,
      managers: () => this.#managers,
      trace: trace === "none" ? () => {} : (line) => {
        this.trace.push(`${timeline.nowMs} ms ${line()}`);
        if (this.trace.length > TRACED) this.trace.shift();
      },
      snapshots: new Map(),
    };
    const voters = ["m1", "m2", "m3", "m4", "m5"].slice(0, prng.pick([3, 3, 3, 4, 5]));
    for (const id of voters) {
      this.#managers.push(new Manager(id, new Disk({ voters, learners: [] }), this.#world));
    }
    this.#operator = new Operator(this.#world, this.#managers);
    this.#upgrade = upgrade ? new Upgrade(this.#world) : null;
    const kinds = faults ?? (upgrade ? prng.shuffle(UPGRADE_FAULTS).slice(0, 4) : undefined);
    this.#faults = new Faults(this.#world, network, this.#operator, kinds);
    this.#registers = Array.from({ length: REGISTERS }, (_, at) => idOf(`register ${at}`));
    this.#clients = Array.from(
      { length: CLIENTS },
      (_, at) => new Client(`c${at}`, this.#registers, this.#world),
    );
  }

  run(): void {
    for (const manager of this.#managers) manager.start();
    this.#prepare();
    this.#faults.run();
    this.#upgrade?.run();
    for (const client of this.#clients) client.run();
    const end = this.#timeline.nowMs + TROUBLE_MS;
    while (this.#timeline.step(end));
    this.#upgrade?.finish();
    this.#faults.stop();
    this.#recover();
    this.#checkHistories();
  }

  report(violation: string | null): Run {
    return {
      seed: this.#seed,
      upgrade: this.#upgrade !== null,
      violation,
      trace: this.trace,
      events: this.#timeline.count,
      operations: this.#clients.reduce((sum, client) => sum + client.answered, 0),
      elections: this.#checker.leaders.size,
      entries: this.#checker.appliedCount,
      changes: this.#operator.changes,
      stops: this.#upgrade?.stops ?? 0,
      faults: this.#faults.counts,
    };
  }

  /** Makes the cluster and the registers before the first fault. */
  #prepare(): void {
    const founder = new Client("founder", this.#registers, this.#world);
    const [node, ...others] = this.#managers.map(({ id }, at) => ({
      id: idOf(id),
      role: "manager",
      labels: {},
      facts: factsOf(at + 1, Level.gateway),
      certificate: {
        serial: "01",
        spkiHash: `${at}${"A".repeat(42)}`,
        notAfterMs: 2_000_000_000_000,
        certificate: "AAAA",
      },
    }));
    const secretHash = "A".repeat(43);
    const joins: [string, unknown][] = this.#upgrade === null ? [] : [
      ["token.create", {
        id: idOf("token"),
        secretHash,
        role: "manager",
        lifetimeMs: 3_600_000,
        uses: 9,
      }],
      ...others.map((node): [string, unknown] => ["node.join", { secretHash, node }]),
    ];
    const commands: [string, unknown][] = [
      ["cluster.create", {
        clusterId: idOf("cluster"),
        incarnation: idOf("incarnation"),
        authority: { roots: ["AAAA"], rootKey: "AAAA" },
        settings: DEFAULT_SETTINGS,
        node,
      }],
      ...joins,
      ...this.#registers.map((id, at): [string, unknown] => [
        "network.create",
        { id, name: `register-${at}`, labels: {}, allowedNodes: "any" },
      ]),
    ];
    let left = commands.length;
    const next = () => {
      const command = commands[commands.length - left];
      if (command !== undefined) founder.insist(...command, () => (left--, next()));
    };
    next();
    while (left > 0) {
      if (!this.#timeline.step(20_000)) throw new Violation("The cluster does not start to work");
    }
  }

  /** Ends all faults. After that, all managers must work and agree. */
  #recover(): void {
    const before = new Map(this.#clients.map((client) => [client, client.answered]));
    for (const client of this.#clients) client.keepsTarget = true;
    const deadline = this.#timeline.nowMs + RECOVERY_MS;
    const gotOn = () =>
      this.#clients.every((client) => client.answered >= (before.get(client) ?? 0) + 3);
    while (!gotOn() || !this.#agree()) {
      // To check everything after every event would take longer than the events.
      let some = 200;
      while (some-- > 0 && this.#timeline.step(deadline));
      if (some >= 0) {
        if (gotOn() && this.#agree()) return;
        const waiting = this.#clients.filter((client) =>
          client.answered < (before.get(client) ?? 0) + 3
        );
        throw new Violation(
          `No progress in ${RECOVERY_MS} ms after all faults were over: ` +
            (waiting.length > 0
              ? `${waiting.map(({ name }) => name).join(" ")} are not served`
              : "the managers do not agree"),
        );
      }
      if (gotOn()) { for (const client of this.#clients) client.active = false; }
    }
  }

  /** Whether all members have applied the same entries, and so have the same state. */
  #agree(): boolean {
    const leader = this.#managers.find((manager) => manager.leads);
    const status = leader?.status;
    if (leader === undefined || status === null || status === undefined) return false;
    const members = this.#managers.filter((manager) =>
      status.membership.voters.includes(manager.id) && manager.damage === null &&
      !this.#operator.isGone(manager)
    );
    if (members.some((member) => member.status?.applied !== status.last.index)) return false;
    if (this.#upgrade !== null && leader.state.level < OWN_LEVEL) return false;
    const state = leader.encodeState();
    if (members.every((member) => isEqual(member.encodeState(), state))) return true;
    throw new Violation(
      "State Machine Safety: managers have applied the same entries, and their states differ",
    );
  }

  #checkHistories(): void {
    for (const register of this.#registers) {
      const calls = this.#clients.flatMap((client) => client.callsOf(register));
      if (!isLinearizable(calls)) {
        throw new Violation(
          `Linearizability: no order explains what clients saw of register ` +
            `${this.#registers.indexOf(register)}`,
        );
      }
    }
  }
}
