import { type Clock, type Id, newId, type Random } from "../../../base/mod.ts";
import type { NetworkCounts, RefusedConnections, RuleCounts } from "../../../model/mod.ts";
import { Level, restrictionsOf } from "../../../protocol/mod.ts";
import { type ClusterState, isAllowed } from "../../state/mod.ts";
import { type HostQuestions, patienceForAll } from "./host_questions.ts";

/** Minimum number of hosts at which one count also answers later requests. */
const MANY_HOSTS = 32;
/** How long it does so, for each host. So those who watch a network cause at most 200 reports a second. */
const REUSE_PER_HOST_MS = 5;
/** Maximum number of kinds of refused connections in one count. Further ones are only in its total. */
const MAX_KINDS = 16_384;
/** How long a count has to stand still until its kind is old. */
const OLD_AFTER_MS = 15 * 60_000;
/** Maximum number of kinds of one network whose age is known. */
const MAX_AGED_KINDS = 2_048;

/** A count, and when it was first seen. */
interface SeenCount {
  readonly count: number;
  readonly sinceMs: number;
}

/** What {@linkcode RuleCounter} needs. */
export interface RuleCounterOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly state: () => Pick<ClusterState, "networks" | "nodes" | "nodesOfNetwork" | "rules">;
  /** Whether an order would reach the node. */
  readonly isReachable: (nodeId: Id) => boolean;
  readonly questions: HostQuestions;
}

/** Asks the hosts of a network what its rules have counted. Hosts send nothing unasked, and nothing is in the log. */
export class RuleCounter {
  readonly #options: RuleCounterOptions;
  /** By network: the count that runs, or that still answers. */
  readonly #newest = new Map<Id, Promise<NetworkCounts>>();
  readonly #timers = new Set<() => void>();
  /** By network and kind. Kernels keep no times, so the age of a refusal follows from earlier counts. */
  readonly #seen = new Map<Id, ReadonlyMap<string, SeenCount>>();

  constructor(options: RuleCounterOptions) {
    this.#options = options;
  }

  /** Never rejects: the result names the hosts that have not answered. */
  count(networkId: Id): Promise<NetworkCounts> {
    const known = this.#newest.get(networkId);
    if (known !== undefined) return known;
    const state = this.#options.state();
    const isOpen = restrictionsOf(state.networks.get(networkId) ?? {}).length === 0;
    const hosts = isOpen ? [] : state.nodesOfNetwork(networkId);
    const asked = [...new Set([...hosts, ...this.#formerHosts(networkId)])];
    const counts = this.#ask(networkId, hosts, asked);
    this.#newest.set(networkId, counts);
    void counts.then(() => {
      const forget = () => void this.#newest.delete(networkId);
      if (asked.length < MANY_HOSTS) forget();
      else this.#schedule(asked.length * REUSE_PER_HOST_MS, forget);
    });
    return counts;
  }

  /** Ends the timers. */
  close(): void {
    for (const cancel of this.#timers) cancel();
  }

  /** A host on which a nightly job has run is no longer on the network, and still has its counts. */
  #formerHosts(networkId: Id): readonly Id[] {
    const state = this.#options.state();
    const network = state.networks.get(networkId);
    if (network?.egress !== "count" && network?.ingress !== "count") return [];
    return [...state.nodes.values()]
      .filter((node) =>
        node.facts.featureLevel >= Level.spokes && isAllowed(network.allowedNodes, node)
      ).map(({ id }) => id);
  }

  async #ask(networkId: Id, hosts: readonly Id[], asked: readonly Id[]): Promise<NetworkCounts> {
    const { random, state, isReachable, questions } = this.#options;
    const nodeIds = asked.filter(isReachable);
    const tally = new Tally(state().rules(networkId).map(({ id }) => id), hosts);
    const order = { orderId: newId(random), networkId, takesWorkloads: true, takesAge: true };
    await questions.ask("count", {
      nodeIds,
      orderFor: () => order,
      patienceMs: patienceForAll(nodeIds.length),
      onReport: (nodeId, { counts }) => tally.add(nodeId, counts, this.#options.clock.nowMs()),
    });
    return this.#withAges(networkId, tally.sum());
  }

  #withAges(networkId: Id, counts: NetworkCounts): NetworkCounts {
    const { clock, state } = this.#options;
    const nowMs = clock.monotonicMs();
    const [before, now] = [this.#seen.get(networkId), new Map<string, SeenCount>()];
    const refused = counts.refused.map((kind) => {
      const known = before?.get(keyOf(kind));
      const seen = known?.count === kind.count ? known : { count: kind.count, sinceMs: nowMs };
      if (now.size < MAX_AGED_KINDS) now.set(keyOf(kind), seen);
      return nowMs - seen.sinceMs < OLD_AFTER_MS ? kind : { ...kind, isOld: true } as const;
    });
    this.#seen.set(networkId, now);
    for (const id of this.#seen.keys()) if (!state().networks.has(id)) this.#seen.delete(id);
    return { ...counts, refused };
  }

  #schedule(delayMs: number, action: () => void): void {
    const cancel = this.#options.clock.schedule(delayMs, () => {
      this.#timers.delete(cancel);
      action();
    });
    this.#timers.add(cancel);
  }
}

/** Adds up the reports of one count as they come, so its size does not grow with the number of hosts. */
class Tally {
  readonly #uncounted: Set<Id>;
  readonly #allowed: Map<string, number>;
  readonly #refused = new Map<string, RefusedConnections>();
  readonly #sinceMs: Record<Id, number | null> = {};
  #refusedCount = 0;

  constructor(ruleIds: readonly string[], hosts: readonly Id[]) {
    this.#allowed = new Map(ruleIds.map((id) => [id, 0]));
    this.#uncounted = new Set(hosts);
  }

  add(nodeId: Id, counts: RuleCounts | null, nowMs: number): void {
    if (counts === null) return;
    this.#uncounted.delete(nodeId);
    this.#sinceMs[nodeId] = counts.countedForMs === undefined
      ? null
      : Math.max(0, nowMs - counts.countedForMs);
    for (const [id, count] of Object.entries(counts.allowed)) {
      const before = this.#allowed.get(id);
      if (before !== undefined) this.#allowed.set(id, plus(before, count));
    }
    for (const kind of counts.refused) {
      const key = keyOf(kind);
      const before = this.#refused.get(key);
      if (before === undefined && this.#refused.size >= MAX_KINDS) continue;
      this.#refused.set(key, { ...kind, count: plus(before?.count ?? 0, kind.count) });
    }
    this.#refusedCount = plus(this.#refusedCount, counts.refusedCount);
  }

  sum(): NetworkCounts {
    return {
      allowed: Object.fromEntries(this.#allowed),
      refused: [...this.#refused.values()].sort((one, other) => other.count - one.count),
      refusedCount: this.#refusedCount,
      uncounted: [...this.#uncounted],
      sinceMs: this.#sinceMs,
    };
  }
}

function keyOf(
  { source, destination, protocol, port, direction, name, workload }: RefusedConnections,
): string {
  return `${source} ${destination} ${protocol} ${port} ${direction} ${name} ${workload}`;
}

function plus(one: number, other: number): number {
  return Math.min(one + other, Number.MAX_SAFE_INTEGER);
}
