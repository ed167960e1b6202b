/**
 * Finds out which addresses of a pool are in use outside the overlay, at a cost that does not grow with the cluster.
 *
 * It asks a sample of the hosts, about a subnet and the block around it. The answers stay valid for a moment, so a script
 * that creates many networks causes few surveys.
 */
import { Cidr, type Clock, type Id, newId, type Random } from "../../../base/mod.ts";
import type { Node, PrefixUse } from "../../../model/mod.ts";
import { type HostUse, Level, MAX_USES_OF_KIND } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { type HostQuestions, patienceForAll } from "./host_questions.ts";

/** Maximum number of hosts that are asked. */
const MAX_ASKED = 64;
/** Maximum number of hosts that are examined to find those, because some may be offline. */
const MAX_EXAMINED = 4 * MAX_ASKED;
/** Prefix length of the block around a subnet. */
const BLOCK_LENGTH = 16;
/** How long answers stay valid: a multiple of the time that they took, within limits. */
const VALIDITY = { factor: 10, minMs: 1_000, maxMs: 10_000 } as const;
/** How long after its start a request may still begin a survey. */
const REQUEST_BUDGET_MS = 2_000;

/** What {@linkcode SubnetSurvey} needs. */
export interface SubnetSurveyOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly state: () => Pick<ClusterState, "nodes" | "managers" | "siteMembers">;
  /** Whether an order would reach the node. */
  readonly isReachable: (nodeId: Id) => boolean;
  readonly questions: HostQuestions;
}

/** Recent answers. */
interface Findings {
  /** Hostnames by id. A host that misses a timeout is not asked again. */
  readonly hosts: Map<Id, string>;
  /** The prefixes for which `uses` has all that a further survey would tell. */
  readonly covered: Set<string>;
  readonly uses: Map<string, HostUse>;
  expiresAtMs: number;
}

/** The leader's surveys of subnets inside a pool. */
export class SubnetSurvey {
  readonly #options: SubnetSurveyOptions;
  #findings: Findings | null = null;
  #running: Promise<void> | null = null;

  constructor(options: SubnetSurveyOptions) {
    this.#options = options;
  }

  /**
   * Begins the lookups of one request. Each resolves with the known uses in and around a subnet. Together they wait no
   * longer than the request's budget plus one timeout.
   */
  begin(): (subnet: string) => Promise<readonly HostUse[]> {
    const { clock } = this.#options;
    const endMs = clock.monotonicMs() + REQUEST_BUDGET_MS;
    const hasTime = (): boolean => clock.monotonicMs() < endMs;
    let findings: Findings | null = null;
    return async (text) => {
      const subnet = Cidr.parse(text);
      const block = Cidr.containing(subnet.address, Math.min(subnet.prefixLength, BLOCK_LENGTH));
      const { covered, uses } = findings ??= this.#current();
      while (!covered.has(`${subnet}`) && !covered.has(`${block}`) && hasTime()) {
        await (this.#running ??= this.#ask(findings, subnet, block).finally(() => {
          this.#running = null;
        }));
      }
      return [...uses.values()];
    };
  }

  /** A host has opened its stream. If the sample has room for it, the next request asks again. */
  connected(nodeId: Id): void {
    const hosts = this.#findings?.hosts;
    if (hosts && hosts.size < MAX_ASKED && !hosts.has(nodeId)) this.#findings = null;
  }

  #current(): Findings {
    const { clock, state, isReachable } = this.#options;
    if (this.#findings && clock.monotonicMs() < this.#findings.expiresAtMs) return this.#findings;
    const hosts = new Map<Id, string>();
    for (const { id, facts } of candidatesOf(state()).take(MAX_EXAMINED)) {
      if (facts.featureLevel >= Level.edge && isReachable(id)) hosts.set(id, facts.hostname);
      if (hosts.size === MAX_ASKED) break;
    }
    const expiresAtMs = clock.monotonicMs() + VALIDITY.minMs;
    return this.#findings = { hosts, covered: new Set(), uses: new Map(), expiresAtMs };
  }

  async #ask(findings: Findings, subnet: Cidr, block: Cidr): Promise<void> {
    const { clock, random, questions } = this.#options;
    const { hosts, covered, uses } = findings;
    const prefixes = [subnet, block].map((one) => ({ prefix: `${one}`, role: "subnet" } as const));
    const order = { orderId: newId(random), prefixes };
    const silent = new Set(hosts.keys());
    const startMs = clock.monotonicMs();
    let isBlockComplete = true;
    await questions.ask("survey", {
      nodeIds: [...silent],
      orderFor: () => order,
      patienceMs: patienceForAll(hosts.size),
      onReport: (nodeId, report) => {
        silent.delete(nodeId);
        isBlockComplete &&= !mayBeTruncated(report.uses.filter(({ index }) => index === 1));
        const hostname = hosts.get(nodeId) ?? nodeId;
        for (const use of report.uses) {
          uses.set(`${nodeId} ${use.kind} ${use.prefix}`, { ...use, hostname });
        }
      },
    });
    for (const nodeId of silent) hosts.delete(nodeId);
    if (covered.size === 0) {
      const { factor, minMs, maxMs } = VALIDITY;
      const nowMs = clock.monotonicMs();
      findings.expiresAtMs = nowMs + Math.min(Math.max(factor * (nowMs - startMs), minMs), maxMs);
    }
    covered.add(`${isBlockComplete ? block : subnet}`);
  }
}

/** The managers, where administrators log in, and then the sites in turn: hosts of one site tend to use the same machines. */
function* candidatesOf(state: ReturnType<SubnetSurveyOptions["state"]>): Generator<Node> {
  yield* state.managers();
  const queue: Iterator<Id>[] = [];
  for (const members of state.siteMembers.values()) {
    if (queue.push(members.values()) === MAX_EXAMINED) break;
  }
  for (const site of queue) {
    const { done, value } = site.next();
    if (done) continue;
    queue.push(site);
    const node = state.nodes.get(value);
    if (node !== undefined) yield node;
  }
}

function mayBeTruncated(uses: readonly PrefixUse[]): boolean {
  return Map.groupBy(uses, ({ kind }) => kind).values()
    .some(({ length }) => length >= MAX_USES_OF_KIND);
}
