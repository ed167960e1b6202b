import { type Clock, type Id, RepeatingTask } from "../../../base/mod.ts";
import type { CheckCause, Node } from "../../../model/mod.ts";
import { isBefore, siteOf } from "../../../protocol/mod.ts";
import {
  type FarScope,
  isMeteredMember,
  type NetworkPair,
  type NodePair,
  pairKey,
  SAMPLE_PEERS,
} from "./check_scope.ts";
import type { Coverage } from "./coverage.ts";
import type { Faults } from "./faults.ts";
import { Retries, RETRY_EVERY_S } from "./retries.ts";
import { RoutineChecks, type RoutineChecksOptions } from "./routine_checks.ts";

const TICK_MS = 1_000;
/**
 * How long all members must be up to date before a check with this cause, and the maximum time that it waits for that.
 * A turn yields to changes: its frames would slow down hosts that are behind already. Its other pairs do not wait.
 */
const WAITS: Readonly<
  Partial<Record<CheckCause, { settledTicks: number; patienceTicks: number }>>
> = {
  "new-pair": { settledTicks: 2, patienceTicks: 30 },
  turn: { settledTicks: 1, patienceTicks: 120 },
};
/** Minimum time between two full checks of a host whose turns keep finding new faults, as on a lossy link. */
const SUSPECT_EVERY_TICKS = 300;
/** Minimum time between two checks of a host on which something changes all the time. */
const CHANGED_EVERY_TICKS = 30;
/** How often hosts are checked in turn: not every change can be noticed, such as that of a firewall. */
const TURN_EVERY_TICKS = 20;
/** How often pairs between sites are checked while they have traffic. A pair that only a check has woken is idle by then. */
const BUSY_EVERY_TICKS = 120;
/**
 * Maximum number of pairs a second that are checked unasked, on average over the cluster. With 1,000 hosts a
 * pair costs 24 frames, answers included: 12 frames a second for each host.
 */
const PAIRS_PER_TICK = 500;

/** The checks that {@linkcode CheckSchedule} begins. */
export interface ScheduledChecks {
  readonly faults: Faults;
  readonly coverage: Coverage;
  /** Whether a check of this network runs, or waits. */
  isBusy(networkId: Id): boolean;
  /** Begins a check of these hosts with the others of their site or a sample of them, and of some single pairs. */
  start(networkId: Id, cause: CheckCause, nodeIds: readonly Id[], far: FarScope): unknown;
  /** Forgets what no longer concerns a network and its hosts. */
  prune(): void;
}

/** What {@linkcode CheckSchedule} needs. */
export interface CheckScheduleOptions extends RoutineChecksOptions {
  readonly clock: Clock;
  readonly checks: ScheduledChecks;
  /** Whether a node has all that it was sent. */
  readonly isUpToDate: (nodeId: Id) => boolean;
}

/** The hosts on a network, and all else that makes their pairs new when it changes. */
interface KnownHosts {
  readonly nodes: Map<Id, Node>;
  /** The setting; null: they are in one site. */
  readonly siteMtuBytes: number | undefined | null;
  /** The network's option. */
  readonly mtuBytes: number | null;
}

/** Hosts of one network that are to be checked. */
interface Waiting {
  readonly nodeIds: Set<Id>;
  /** Those of them that are to be checked with other sites, too. */
  readonly farIds: Set<Id>;
  /** Single pairs, by {@linkcode pairKey}. */
  readonly pairs: Map<string, NodePair>;
  cause: CheckCause;
  ticks: number;
  settledTicks: number;
}

/**
 * Decides which pairs of hosts are checked unasked:
 *
 * - a pair that is new on a network, or of which one host has a different VTEP address or site;
 * - all pairs of a network whose MTU was changed;
 * - all pairs of a host on which a route, an IPsec policy or the agent itself has changed;
 * - all pairs of a host in whose turn a new fault appeared;
 * - pairs with a fault or without a result, less and less often: {@linkcode Retries};
 * - a few others in turn: {@linkcode RoutineChecks}.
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
  /** Hosts that were recently checked as suspects, and the tick of that. */
  readonly #suspectedAt = new Map<Id, number>();
  readonly #retries = new Retries();
  readonly #routine: RoutineChecks;
  #ticks = 0;
  /** How many pairs may be checked now; below 0 after a check of more. */
  #allowance = 0;
  readonly #looks: RepeatingTask;

  constructor(options: CheckScheduleOptions) {
    this.#options = options;
    this.#routine = new RoutineChecks(options);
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
    this.#checkSuspects();
    if (this.#ticks % RETRY_EVERY_S === 0) this.#retry();
    const turns = [
      ...this.#ticks % BUSY_EVERY_TICKS === 0 ? this.#routine.nextFar() : [],
      ...this.#ticks % TURN_EVERY_TICKS === 0 ? this.#routine.nextNear() : [],
    ];
    for (const pair of turns) this.#wantPair(pair, "turn");
    this.#allowance = Math.min(this.#allowance + PAIRS_PER_TICK, PAIRS_PER_TICK);
    for (const [id, waiting] of this.#waiting) this.#startIfDue(id, waiting);
  }

  #findNew(): void {
    const { state, isConnected, checks: { coverage } } = this.#options;
    const { networks, nodes, revision } = state();
    if (revision === this.#knownAt) return;
    this.#knownAt = revision;
    for (const id of [...this.#known.keys(), ...this.#waiting.keys()]) {
      if (networks.has(id)) continue;
      this.#known.delete(id);
      this.#waiting.delete(id);
      coverage.forget(id);
    }
    for (const [id, { mtuBytes }] of networks) {
      const before = this.#known.get(id);
      const members = state().nodesOfNetwork(id).flatMap((nodeId) => nodes.get(nodeId) ?? []);
      const hasFarPairs = members.some((node) => siteOf(node) !== siteOf(members[0] ?? node));
      const siteMtuBytes = hasFarPairs ? state().settings.siteMtuBytes : null;
      const isHeard = members.some((node) => isConnected(node.id));
      if (hasFarPairs && !isHeard) {
        this.#knownAt = null;
        continue;
      }
      const isSameSize = before?.siteMtuBytes === siteMtuBytes && before?.mtuBytes === mtuBytes;
      const known = isSameSize ? before?.nodes : undefined;
      const isTold = isHeard && (this.#ticks > 0 || hasFarPairs);
      const now = known ?? new Map<Id, Node>();
      const newIds = new Set<Id>();
      for (const node of members) {
        const old = now.get(node.id);
        if (old === node) continue;
        now.set(node.id, node);
        const isNew = old?.facts.vtepAddress !== node.facts.vtepAddress ||
          siteOf(old) !== siteOf(node);
        if (!isNew) continue;
        newIds.add(node.id);
        if (isTold) this.#want(id, node.id, "new-pair");
        else if (members.length > 1 && members.length <= SAMPLE_PEERS + 1) {
          coverage.inherited.add(id);
        }
      }
      if (newIds.size > 0 || now.size > members.length) coverage.setHosts(id, members, newIds);
      const current = now.size > members.length
        ? new Map(members.map((one) => [one.id, one]))
        : now;
      this.#known.set(id, { nodes: current, siteMtuBytes, mtuBytes });
    }
  }

  /** A turn sees little of a host. Its fault may also affect other peers and networks. */
  #checkSuspects(): void {
    const { state, checks: { faults } } = this.#options;
    for (const [nodeId, tick] of this.#suspectedAt) {
      if (tick + SUSPECT_EVERY_TICKS <= this.#ticks) this.#suspectedAt.delete(nodeId);
    }
    for (const nodeId of faults.takeSuspects()) {
      if (this.#suspectedAt.has(nodeId)) continue;
      this.#suspectedAt.set(nodeId, this.#ticks);
      for (const id of state().networksOfNode(nodeId)) this.#want(id, nodeId, "fault");
    }
  }

  #retry(): void {
    const { state, checks: { faults }, isConnected } = this.#options;
    const open = [...state().networks.keys()].flatMap((networkId) => {
      const entry = (pair: NodePair, cause: CheckCause, canRetry: boolean) => {
        const meteredIds = pair.filter((id) => isMeteredMember(state(), id));
        return { networkId, pair, cause, canRetry, meteredIds };
      };
      return [
        ...faults.doubtsOf(networkId).map(({ from, to, retryAs }) =>
          entry([from, to], retryAs, [from, to].every(isConnected))
        ),
        ...faults.of(networkId).map(({ from, to }) => entry([from, to], "fault", true)),
      ];
    });
    for (const due of this.#retries.due(open, this.#ticks)) this.#wantPair(due, due.cause);
  }

  #want(networkId: Id, nodeId: Id, cause: CheckCause): void {
    const waiting = this.#waitingOn(networkId, cause);
    waiting.nodeIds.add(nodeId);
    if (cause === "new-pair" || cause === "changed") waiting.farIds.add(nodeId);
  }

  #wantPair({ networkId, pair }: NetworkPair, cause: CheckCause): void {
    this.#waitingOn(networkId, cause).pairs.set(pairKey(pair), pair);
  }

  #waitingOn(networkId: Id, cause: CheckCause): Waiting {
    const waiting = this.#waiting.get(networkId) ??
      {
        nodeIds: new Set(),
        farIds: new Set(),
        pairs: new Map(),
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
    // Hosts that are one step of a switchover apart probe by different devices.
    if (isBefore(state().networks.get(networkId)?.switchover?.step, "done")) return;
    const members = state().nodesOfNetwork(networkId);
    waiting.ticks++;
    waiting.settledTicks = this.#isSettled(members) ? waiting.settledTicks + 1 : 0;
    const wait = WAITS[waiting.cause];
    const isReady = wait === undefined || waiting.settledTicks >= wait.settledTicks ||
      waiting.ticks >= wait.patienceTicks;
    if ((!isReady && waiting.cause !== "turn") || checks.isBusy(networkId)) return;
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
    for (const [key, pair] of waiting.pairs) {
      if (this.#allowance <= 0) break;
      if (!isReady && !this.#isSettled(pair)) continue;
      waiting.pairs.delete(key);
      pairs.push(pair);
      this.#allowance--;
    }
    if (waiting.nodeIds.size + waiting.pairs.size === 0) this.#waiting.delete(networkId);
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
