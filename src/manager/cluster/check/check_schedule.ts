import { type Clock, type Id, RepeatingTask } from "../../../base/mod.ts";
import type { CheckCause, DirectionVerdict, Node, PeerPath } from "../../../model/mod.ts";
import { isBefore, siteOf } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import {
  areFar,
  type FarScope,
  isMeteredMember,
  type NodePair,
  pairKey,
  SAMPLE_PEERS,
} from "./check_scope.ts";

const TICK_MS = 1_000;
/**
 * How long all members must be up to date before a check with this cause, and the maximum time that it waits for that.
 * A turn yields to changes: its frames would slow down hosts that are behind already.
 */
const WAITS: Readonly<
  Partial<Record<CheckCause, { settledTicks: number; patienceTicks: number }>>
> = {
  "new-pair": { settledTicks: 2, patienceTicks: 30 },
  turn: { settledTicks: 1, patienceTicks: 120 },
};
/** How often pairs with a fault are checked again, so that a mended fault disappears soon. */
const FAULTS_EVERY_TICKS = 10;
/** Minimum time between two checks of a host on which something changes all the time. */
const CHANGED_EVERY_TICKS = 30;
/** How often hosts are checked in turn: not every change can be noticed, such as that of a firewall. */
const TURN_EVERY_TICKS = 20;
/** How often pairs between sites are checked while they have traffic. A pair that only a check has woken is idle by then. */
const BUSY_EVERY_TICKS = 120;
/**
 * Maximum number of pairs in one turn: all pairs of 26 hosts. On a network of 1,000 hosts, a turn checks 11 hosts, and all
 * hosts take half an hour.
 */
const PAIRS_PER_TURN = 340;
/**
 * Maximum number of pairs a second that are checked unasked, on average over the cluster. With 1,000 hosts a
 * pair costs 24 frames, answers included: 12 frames a second for each host.
 */
const PAIRS_PER_TICK = 500;

type Direction = Pick<DirectionVerdict, "from" | "to">;

/** The checks that {@linkcode CheckSchedule} begins. */
export interface ScheduledChecks {
  /** Directions in which packets did not come through, and those between sites that are not decided yet. */
  readonly faults: {
    of(networkId: Id): readonly Direction[];
    doubtsOf(networkId: Id): readonly Direction[];
  };
  /** Whether a check of this network runs, or waits. */
  isBusy(networkId: Id): boolean;
  /** Begins a check of these hosts with the others of their site or a sample of them, and of some pairs between sites. */
  start(networkId: Id, cause: CheckCause, nodeIds: readonly Id[], far: FarScope): unknown;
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
  /** A node's paths to other sites. */
  readonly pathsOf: (nodeId: Id) => readonly PeerPath[];
  /** Whether a node has all that it was sent. */
  readonly isUpToDate: (nodeId: Id) => boolean;
}

/** The hosts on a network, and all else that makes their pairs new when it changes. */
interface KnownHosts {
  readonly nodes: Map<Id, Node>;
  /** The setting; null: they are in one site. */
  readonly siteMtuBytes: number | undefined | null;
}

/** Hosts of one network that are to be checked. */
interface Waiting {
  readonly nodeIds: Set<Id>;
  /** Those of them that are to be checked with other sites, too. */
  readonly farIds: Set<Id>;
  /** Single pairs between sites, by {@linkcode pairKey}. */
  readonly farPairs: Map<string, NodePair>;
  cause: CheckCause;
  ticks: number;
  settledTicks: number;
}

/**
 * Decides which pairs of hosts are checked unasked:
 *
 * - a pair that is new on a network, or of which one host has a different VTEP address or site;
 * - all pairs of a host on which a route, an IPsec policy or the agent itself has changed;
 * - pairs with a fault;
 * - all others in turn, but for hosts on metered links. Between sites only pairs with traffic take turns, because a check would keep the others from resting.
 *
 * Pairs that shared a network before this began are new only between sites: no turn would find their faults again.
 */
export class CheckSchedule {
  readonly #options: CheckScheduleOptions;
  readonly #known = new Map<Id, KnownHosts>();
  /** The revision of the state at which all of that was known. */
  #knownAt: number | null = null;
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
    if (this.#options.state().hasSharedNetworks) this.#looks.onBeat(TICK_MS);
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
    if (this.#ticks % FAULTS_EVERY_TICKS === 0) this.#repeatFaults();
    if (this.#ticks % BUSY_EVERY_TICKS === 0) this.#takeBusyPairs();
    if (this.#ticks % TURN_EVERY_TICKS === 0) this.#takeTurns();
    this.#allowance = Math.min(this.#allowance + PAIRS_PER_TICK, PAIRS_PER_TICK);
    for (const [id, waiting] of this.#waiting) this.#startIfDue(id, waiting);
  }

  #findNew(): void {
    const { state, isConnected } = this.#options;
    const { networks, nodes, revision } = state();
    if (revision === this.#knownAt) return;
    this.#knownAt = revision;
    for (const id of [...this.#known.keys(), ...this.#waiting.keys()]) {
      if (networks.has(id)) continue;
      this.#known.delete(id);
      this.#waiting.delete(id);
    }
    for (const id of networks.keys()) {
      const before = this.#known.get(id);
      const members = state().nodesOfNetwork(id).flatMap((nodeId) => nodes.get(nodeId) ?? []);
      const hasFarPairs = members.some((node) => siteOf(node) !== siteOf(members[0] ?? node));
      const siteMtuBytes = hasFarPairs ? state().settings.siteMtuBytes : null;
      const isHeard = members.some((node) => isConnected(node.id));
      if (hasFarPairs && !isHeard) {
        this.#knownAt = null;
        continue;
      }
      const known = before?.siteMtuBytes === siteMtuBytes ? before?.nodes : undefined;
      const isTold = isHeard && (this.#ticks > 0 || hasFarPairs);
      const now = known ?? new Map<Id, Node>();
      for (const node of members) {
        const old = now.get(node.id);
        if (old === node) continue;
        now.set(node.id, node);
        const isNew = old?.facts.vtepAddress !== node.facts.vtepAddress ||
          siteOf(old) !== siteOf(node);
        if (isNew && isTold) this.#want(id, node.id, "new-pair");
      }
      const current = now.size > members.length
        ? new Map(members.map((one) => [one.id, one]))
        : now;
      this.#known.set(id, { nodes: current, siteMtuBytes });
    }
  }

  #repeatFaults(): void {
    const { state, checks: { faults }, isConnected } = this.#options;
    for (const id of state().networks.keys()) {
      const doubts = faults.doubtsOf(id).filter(({ from, to }) => [from, to].every(isConnected));
      for (const { from, to } of [...faults.of(id), ...doubts]) {
        if (areFar(state(), from, to)) this.#wantPair(id, [from, to], "fault");
        else this.#want(id, from, "fault");
      }
    }
  }

  #takeBusyPairs(): void {
    const { state, pathsOf } = this.#options;
    const isBusy = (one: Id, other: Id): boolean =>
      pathsOf(one).some(({ nodeId, isIdle }) => nodeId === other && !isIdle);
    for (const one of state().nodes.keys()) {
      // Both ends must say so: a host keeps the path to its relay awake without any traffic.
      const peers = pathsOf(one).filter(({ nodeId, isIdle }) =>
        !isIdle && one < nodeId && isBusy(nodeId, one)
      );
      if (peers.length === 0 || isMeteredMember(state(), one)) continue;
      for (const id of state().networksOfNode(one)) {
        const members = this.#known.get(id)?.nodes;
        for (const { nodeId } of peers) {
          if (members?.has(nodeId) && !isMeteredMember(state(), nodeId)) {
            this.#wantPair(id, [one, nodeId], "turn");
          }
        }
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
      if (isMeteredMember(state(), nodeId)) continue;
      this.#want(id, nodeId, "turn");
      pairs += Math.min(state().nodesOfNetwork(id).length / 2, SAMPLE_PEERS);
    }
  }

  #want(networkId: Id, nodeId: Id, cause: CheckCause): void {
    const waiting = this.#waitingOn(networkId, cause);
    waiting.nodeIds.add(nodeId);
    if (cause === "new-pair" || cause === "changed") waiting.farIds.add(nodeId);
  }

  #wantPair(networkId: Id, pair: NodePair, cause: CheckCause): void {
    this.#waitingOn(networkId, cause).farPairs.set(pairKey(pair), pair);
  }

  #waitingOn(networkId: Id, cause: CheckCause): Waiting {
    const waiting = this.#waiting.get(networkId) ??
      {
        nodeIds: new Set(),
        farIds: new Set(),
        farPairs: new Map(),
        cause,
        ticks: 0,
        settledTicks: 0,
      };
    if (cause !== waiting.cause && (cause === "new-pair" || waiting.cause === "turn")) {
      // Each cause has a patience of its own.
      waiting.cause = cause;
      waiting.ticks = waiting.settledTicks = 0;
    }
    this.#waiting.set(networkId, waiting);
    return waiting;
  }

  /** Starts with as many of the hosts as may be checked now; the others go on waiting. */
  #startIfDue(networkId: Id, waiting: Waiting): void {
    const { state, checks } = this.#options;
    const members = state().nodesOfNetwork(networkId);
    waiting.ticks++;
    waiting.settledTicks = this.#isSettled(members) ? waiting.settledTicks + 1 : 0;
    const wait = WAITS[waiting.cause];
    const isReady = wait === undefined || waiting.settledTicks >= wait.settledTicks ||
      waiting.ticks >= wait.patienceTicks;
    // Hosts that are one step of a switchover apart probe by different devices.
    const isSwitching = isBefore(state().networks.get(networkId)?.switchover?.step, "done");
    if (!isReady || isSwitching || checks.isBusy(networkId)) return;
    const chosen: Id[] = [];
    for (const nodeId of waiting.nodeIds) {
      if (this.#allowance <= 0) break;
      waiting.nodeIds.delete(nodeId);
      if (!members.includes(nodeId)) continue;
      chosen.push(nodeId);
      this.#allowance -= members.length > SAMPLE_PEERS + 1
        ? SAMPLE_PEERS
        : members.length - chosen.length;
    }
    const pairs: NodePair[] = [];
    for (const [key, pair] of waiting.farPairs) {
      if (this.#allowance <= 0) break;
      waiting.farPairs.delete(key);
      pairs.push(pair);
      this.#allowance--;
    }
    if (waiting.nodeIds.size + waiting.farPairs.size === 0) this.#waiting.delete(networkId);
    if (chosen.length + pairs.length === 0 || members.length < 2) return;
    const farIds = chosen.filter((nodeId) => waiting.farIds.delete(nodeId));
    checks.start(networkId, waiting.cause, chosen, { nodeIds: farIds, pairs });
  }

  /** Whether all members that are connected have what the leader wants, keys included. */
  #isSettled(members: readonly Id[]): boolean {
    const { isConnected, isUpToDate } = this.#options;
    return members.every((nodeId) => !isConnected(nodeId) || isUpToDate(nodeId));
  }
}
