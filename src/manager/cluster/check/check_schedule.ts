import { type Clock, type Id, RepeatingTask } from "../../../base/mod.ts";
import type { CheckCause, DirectionVerdict } from "../../../model/mod.ts";
import type { ClusterState } from "../../state/mod.ts";

const TICK_MS = 1_000;
/** How long all members must be up to date before new hosts are checked. */
const SETTLED_TICKS = 2;
/** Maximum time that new hosts wait for the others. */
const PATIENCE_TICKS = 30;
/** How often pairs with a fault are checked again, so that a mended fault disappears soon. */
const FAULTS_EVERY_TICKS = 10;
/** Minimum time between two checks of a host on which something changes all the time. */
const CHANGED_EVERY_TICKS = 30;
/** How often hosts are checked in turn: not every change can be noticed, such as that of a firewall. */
const TURN_EVERY_TICKS = 20;
/**
 * Maximum number of pairs in one turn: all pairs of 26 hosts. With 1,000 hosts, a turn checks one host, and all
 * hosts take six hours.
 */
const PAIRS_PER_TURN = 340;
/**
 * Maximum number of pairs a second that are checked unasked, on average over the cluster. With 1,000 hosts a
 * pair costs 24 frames, answers included: 12 frames a second for each host.
 */
const PAIRS_PER_TICK = 500;

/** The checks that {@linkcode CheckSchedule} begins. */
export interface ScheduledChecks {
  /** Directions in which packets did not come through. */
  readonly faults: { of(networkId: Id): readonly Pick<DirectionVerdict, "from">[] };
  /** Whether a check of this network runs, or waits. */
  isBusy(networkId: Id): boolean;
  /** Begins a check of all pairs with one of these hosts. */
  start(networkId: Id, cause: CheckCause, nodeIds: readonly Id[]): unknown;
  /** Forgets what no longer concerns a network and its hosts. */
  prune(): void;
}

/** What {@linkcode CheckSchedule} needs. */
export interface CheckScheduleOptions {
  readonly clock: Clock;
  readonly state: () => ClusterState;
  readonly checks: ScheduledChecks;
  /** Whether a node's stream is open here: only the leader has any. */
  readonly isConnected: (nodeId: Id) => boolean;
  /** Whether a node has all that it was sent. */
  readonly isUpToDate: (nodeId: Id) => boolean;
}

/** Hosts of one network that are to be checked. */
interface Waiting {
  readonly nodeIds: Set<Id>;
  cause: CheckCause;
  ticks: number;
  settledTicks: number;
}

/**
 * Decides which pairs of hosts are checked unasked:
 *
 * - a pair that is new on a network, or of which one host has a different VTEP address;
 * - all pairs of a host on which a route, an IPsec policy or the agent itself has changed;
 * - pairs with a fault;
 * - all others in turn.
 *
 * Pairs that shared a network before this began are not new.
 */
export class CheckSchedule {
  readonly #options: CheckScheduleOptions;
  /** VTEP addresses of the hosts on each network. */
  readonly #known = new Map<Id, Map<Id, string>>();
  readonly #waiting = new Map<Id, Waiting>();
  /** Hosts on which something has changed, and the tick at which each was last checked for that. */
  readonly #changed = new Set<Id>();
  readonly #changedAt = new Map<Id, number>();
  /** Hosts that have yet to have their turn, on each network. */
  #turns: (readonly [networkId: Id, nodeId: Id])[] = [];
  #ticks = 0;
  /** How many pairs may be checked now; below 0 after a check of more. */
  #allowance = 0;
  readonly #looks: RepeatingTask;

  constructor(options: CheckScheduleOptions) {
    this.#options = options;
    this.#looks = new RepeatingTask(options.clock, () => {
      this.#look();
      this.begin();
    });
  }

  /** Looks each second, as long as two hosts share a network. */
  begin(): void {
    if (this.#ticks === 0) this.#look();
    if (this.#options.state().hasSharedNetworks) this.#looks.later(TICK_MS);
  }

  /** A route, an IPsec policy or the agent itself has changed on a host. */
  changed(nodeId: Id): void {
    this.#changed.add(nodeId);
  }

  close(): void {
    this.#looks.close();
  }

  #look(): void {
    const { state, checks } = this.#options;
    this.#findNew();
    this.#ticks++;
    for (const nodeId of this.#changed) {
      if ((this.#changedAt.get(nodeId) ?? -Infinity) + CHANGED_EVERY_TICKS > this.#ticks) continue;
      this.#changed.delete(nodeId);
      this.#changedAt.set(nodeId, this.#ticks);
      for (const id of state().networksOfNode(nodeId)) this.#want(id, nodeId, "changed");
    }
    checks.prune();
    if (this.#ticks % FAULTS_EVERY_TICKS === 0) {
      for (const id of state().networks.keys()) {
        for (const { from } of checks.faults.of(id)) this.#want(id, from, "fault");
      }
    }
    if (this.#ticks % TURN_EVERY_TICKS === 0) this.#takeTurns();
    this.#allowance = Math.min(this.#allowance + PAIRS_PER_TICK, PAIRS_PER_TICK);
    for (const [id, waiting] of this.#waiting) this.#startIfDue(id, waiting);
  }

  #findNew(): void {
    const { state, isConnected } = this.#options;
    const { networks, nodes } = state();
    for (const id of [...this.#known.keys(), ...this.#waiting.keys()]) {
      if (networks.has(id)) continue;
      this.#known.delete(id);
      this.#waiting.delete(id);
    }
    for (const id of networks.keys()) {
      const before = this.#known.get(id);
      const now = new Map<Id, string>();
      for (const nodeId of state().nodesOfNetwork(id)) {
        now.set(nodeId, nodes.get(nodeId)?.facts.vtepAddress ?? "");
      }
      this.#known.set(id, now);
      if (this.#ticks === 0 || ![...now.keys()].some(isConnected)) continue;
      for (const [nodeId, vtepAddress] of now) {
        if (before?.get(nodeId) !== vtepAddress) this.#want(id, nodeId, "new-pair");
      }
    }
  }

  /** The hosts that have waited longest come first. */
  #takeTurns(): void {
    const { state } = this.#options;
    if (this.#turns.length === 0) {
      this.#turns = [...state().networks.keys()].flatMap((id) =>
        state().nodesOfNetwork(id).map((nodeId) => [id, nodeId] as const)
      );
    }
    for (let pairs = 0; pairs < PAIRS_PER_TURN;) {
      const next = this.#turns.shift();
      if (next === undefined) return;
      const [id, nodeId] = next;
      this.#want(id, nodeId, "turn");
      pairs += state().nodesOfNetwork(id).length / 2;
    }
  }

  #want(networkId: Id, nodeId: Id, cause: CheckCause): void {
    const waiting = this.#waiting.get(networkId) ??
      { nodeIds: new Set(), cause, ticks: 0, settledTicks: 0 };
    this.#waiting.set(networkId, waiting);
    waiting.nodeIds.add(nodeId);
    if (cause === "new-pair") waiting.cause = cause;
  }

  /** Starts with as many of the hosts as may be checked now; the others go on waiting. */
  #startIfDue(networkId: Id, waiting: Waiting): void {
    const { state, checks } = this.#options;
    const members = state().nodesOfNetwork(networkId);
    waiting.ticks++;
    waiting.settledTicks = this.#isSettled(members) ? waiting.settledTicks + 1 : 0;
    const isReady = waiting.cause !== "new-pair" || waiting.settledTicks >= SETTLED_TICKS ||
      waiting.ticks >= PATIENCE_TICKS;
    if (!isReady || checks.isBusy(networkId)) return;
    const chosen: Id[] = [];
    for (const nodeId of waiting.nodeIds) {
      if (this.#allowance <= 0) break;
      waiting.nodeIds.delete(nodeId);
      if (!members.includes(nodeId)) continue;
      chosen.push(nodeId);
      this.#allowance -= Math.max(0, members.length - chosen.length);
    }
    if (waiting.nodeIds.size === 0) this.#waiting.delete(networkId);
    if (chosen.length > 0 && members.length > 1) checks.start(networkId, waiting.cause, chosen);
  }

  /** Whether all members that are connected have what the leader wants, keys included. */
  #isSettled(members: readonly Id[]): boolean {
    const { isConnected, isUpToDate } = this.#options;
    return members.every((nodeId) => !isConnected(nodeId) || isUpToDate(nodeId));
  }
}
