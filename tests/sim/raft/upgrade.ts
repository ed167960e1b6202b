import type { Command, NodeFacts } from "../../../src/model/mod.ts";
import { Level, OWN_LEVEL } from "../../../src/protocol/mod.ts";
import { Violation } from "./checker.ts";
import { idOf } from "./client.ts";
import type { Fault } from "./faults.ts";
import type { Manager, World } from "./manager.ts";

/** The faults of a run with an upgrade. Its managers stay the same, because each has a node in the state. */
export const UPGRADE_FAULTS: readonly Fault[] = [
  "crash",
  "crash in the middle",
  "crash of all",
  "rival candidates",
  "partition",
  "leader cut off",
  "slow leader cut off",
  "loss and doubles",
  "delay",
  "pause",
  "transfer",
];

const REPORT_MS = 150;
/** How long a report says which program runs. */
const FRESH_MS = 200;

/** The facts of the manager with this number, counted from 1. */
export function factsOf(number: number, featureLevel: number): NodeFacts {
  return {
    hostname: `host${number}`,
    controlAddress: `192.0.2.${number}:7443`,
    vtepAddress: `192.0.2.${number}`,
    underlayMtuBytes: 1500,
    hostRoutes: [],
    encryption: "ok",
    gateway: "ok",
    agentVersion: "0.1.0",
    featureLevel,
  };
}

/**
 * All managers begin with the oldest program that can run, and get newer ones in any order. Some go back, also after
 * the level has risen. They report their levels, and the leader raises the cluster's level by the product's rule.
 */
export class Upgrade {
  /** How often a manager has stopped at something newer. */
  stops = 0;
  readonly #world: World;
  /** By leader and term, then by node. */
  readonly #heard = new Map<string, Map<string, { level: number; atMs: number }>>();
  readonly #wentBack = new Set<Manager>();
  #requests = 0;
  #isOver = false;

  constructor(world: World) {
    this.#world = world;
    for (const manager of world.managers()) {
      manager.level = Level.gateway;
      manager.onNotUnderstood = (reason) => this.#stopped(manager, reason);
    }
  }

  run(): void {
    this.#change();
    for (const manager of this.#world.managers()) this.#report(manager);
  }

  /** Gives all managers the newest program. */
  finish(): void {
    this.#isOver = true;
    for (const manager of this.#world.managers()) this.#install(manager, OWN_LEVEL);
  }

  #change(): void {
    const { prng, timeline, managers } = this.#world;
    timeline.after(prng.between(100, 700), () => {
      if (this.#isOver) return;
      const older = managers().filter(({ level }) => level < OWN_LEVEL);
      if (older.length > 0 && prng.chance(0.8)) {
        const manager = prng.pick(older);
        this.#install(manager, prng.chance(0.8) ? OWN_LEVEL : manager.level + 1);
      } else if (prng.chance(0.4)) {
        const manager = prng.pick(managers());
        if (manager.level > Level.gateway) this.#wentBack.add(manager);
        this.#install(manager, Level.gateway);
      }
      this.#change();
    });
  }

  #install(manager: Manager, level: number): void {
    if (manager.level === level) return;
    manager.crash(`gets the program of level ${level}`);
    manager.level = level;
    manager.start();
  }

  #stopped(manager: Manager, reason: string): void {
    if (!this.#wentBack.has(manager)) {
      throw new Violation(
        `The cluster has left ${manager.id} behind, which never went back: ${reason}`,
      );
    }
    this.stops++;
  }

  #report(manager: Manager): void {
    const { prng, timeline, managers } = this.#world;
    timeline.after(prng.between(REPORT_MS / 2, REPORT_MS), () => {
      const { level, runs } = manager;
      const leaders = managers().filter(({ leads }) => leads);
      if (runs && leaders.length > 0) {
        const leader = prng.pick(leaders);
        timeline.after(prng.between(1, 20), () => this.#take(leader, manager, level));
      }
      this.#report(manager);
    });
  }

  /** What a leader does with a report. */
  #take(leader: Manager, from: Manager, level: number): void {
    const { timeline, program, managers } = this.#world;
    const [id, { state }] = [idOf(from.id), leader];
    if (!leader.leads || !state.nodes.has(id)) return;
    if (state.nodes.get(id)?.facts.featureLevel !== level) {
      const facts = factsOf(managers().indexOf(from) + 1, level);
      this.#write(leader, { kind: "node.describe", body: { id, facts } });
    }
    const leadership = `${leader.id} ${leader.status?.term}`;
    const heard = this.#heard.get(leadership) ?? new Map();
    this.#heard.set(
      leadership,
      heard.set(id, { level: Math.min(level, leader.level), atMs: timeline.nowMs }),
    );
    const due = program.state.dueLevel(state, (id) => {
      const report = heard.get(id);
      return timeline.nowMs - report?.atMs <= FRESH_MS ? report.level : undefined;
    });
    if (due !== null) this.#write(leader, { kind: "cluster.raise", body: { level: due } });
  }

  #write(leader: Manager, command: Command): void {
    const requestId = `upgrade/${++this.#requests}`;
    const envelope = { requestId, principal: "leader", bodyHash: requestId, from: null };
    leader.request({ kind: "write", command, envelope }, () => {});
  }
}
