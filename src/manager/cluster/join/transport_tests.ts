import {
  type Clock,
  encodeBase64url,
  type Id,
  newId,
  pause,
  type Random,
} from "../../../base/mod.ts";
import type { Node, ProbedTransport, TransportOrder, TransportResult } from "../../../model/mod.ts";
import { isRelay, Level, siteOf, UNTRIED } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import type { HostQuestions } from "../nodes/host_questions.ts";

/** How long to wait for a host to begin answering probes. */
const ANSWER_TIMEOUT_MS = 1_500;
/** How long to wait for the result of a probe, which takes at most 2.3 s. */
const PROBE_TIMEOUT_MS = 3_000;
/** How long after its join a host may take to start its agent. */
const START_MS = 30_000;
/** How often a request checks whether the hosts that it waits for have started. */
const START_CHECK_MS = 50;

/** What {@linkcode TransportTests} needs. */
export interface TransportTestsOptions {
  readonly state: () => ClusterState;
  readonly questions: Pick<HostQuestions, "askOne">;
  readonly clock: Clock;
  readonly random: Random;
  /** The leader's node. */
  readonly selfId: Id;
  /** Whether the node has a stream to this leader. */
  readonly isConnected: (nodeId: Id) => boolean;
  /** Whether this leader has waited in vain for a report of the node. */
  readonly isSilent: (nodeId: Id) => boolean;
}

/** Has members send and answer the probes for ESP and for the UDP port between sites. */
export class TransportTests {
  readonly #options: TransportTestsOptions;
  readonly #closing = new AbortController();

  constructor(options: TransportTestsOptions) {
    this.#options = options;
  }

  /** Whether a member can take part now. */
  isAvailable({ id, facts }: Node): boolean {
    return facts.featureLevel >= Level.tenants && this.#options.isConnected(id);
  }

  /**
   * The member against which the hosts of a site are tested: one whose own ESP is not in doubt, and the leader if it can.
   * Failing that, the first one that is available.
   */
  referenceIn(site: string, except?: Id): Node | undefined {
    const { state, selfId } = this.#options;
    const members = state().siteMembers.get(site) ?? new Set<Id>();
    let fallback: Node | undefined;
    for (const ids of [members.has(selfId) ? [selfId] : [], members]) {
      for (const id of ids) {
        const node = state().nodes.get(id);
        if (node === undefined || id === except || !this.isAvailable(node)) continue;
        if (node.blockedEsp === undefined) return node;
        fallback ??= node;
      }
    }
    return fallback;
  }

  /** A relay that a host would need after leaving this site: preferably a manager there. */
  relayFor(site: string, except?: Id): Node | undefined {
    const { state } = this.#options;
    const isUsable = (node: Node): boolean =>
      node.id !== except && isRelay(node) && this.isAvailable(node);
    const managers = state().managers().filter(isUsable);
    return managers.find((node) => siteOf(node) === site) ?? managers[0] ??
      state().nodes.values().find(isUsable);
  }

  /** Has a member answer probes with this payload for some seconds. Returns whether it does. */
  async answer(node: Node, transport: ProbedTransport, payload: Uint8Array): Promise<boolean> {
    const order = { transport, payload: encodeBase64url(payload) };
    return await this.#ask(node, order, ANSWER_TIMEOUT_MS) === "passed";
  }

  /** Has a member probe a host that is answering. */
  probe(
    node: Node,
    transport: ProbedTransport,
    payload: Uint8Array,
    target: Pick<TransportOrder, "address" | "controlPort">,
  ): Promise<TransportResult> {
    const order = { transport, payload: encodeBase64url(payload), ...target };
    return this.#ask(node, order, PROBE_TIMEOUT_MS);
  }

  /** Has one member answer probes with this payload, and another member send them. */
  async test(
    transport: ProbedTransport,
    from: Node,
    to: Node,
    payload: Uint8Array,
  ): Promise<TransportResult> {
    if (!await this.answer(to, transport, payload)) return "unknown";
    return await this.probe(from, transport, payload, { address: to.facts.vtepAddress });
  }

  /** Waits until those of these members that are just starting, or looking for a new leader, are connected. */
  untilConnected(nodeIds: readonly Id[], timeoutMs: number): Promise<void> {
    const { isConnected } = this.#options;
    return this.#waitFor(() => nodeIds, (node) => isConnected(node.id), timeoutMs);
  }

  /** Waits until all members that are just starting, or looking for a new leader, have tested their IPsec. */
  untilIpsecTested(timeoutMs: number): Promise<void> {
    const { state } = this.#options;
    const isTested = ({ facts }: Node): boolean => facts.encryption !== UNTRIED;
    return this.#waitFor(() => state().nearOnlyHosts, isTested, timeoutMs);
  }

  /** Ends all waits. */
  close(): void {
    this.#closing.abort();
  }

  async #waitFor(
    nodeIds: () => Iterable<Id>,
    isReady: (node: Node) => boolean,
    timeoutMs: number,
  ): Promise<void> {
    const { state, clock, isSilent } = this.#options;
    const { signal } = this.#closing;
    const isAwaited = (id: Id): boolean => {
      const node = state().nodes.get(id);
      return node !== undefined && !isReady(node) &&
        (!isSilent(id) || clock.nowMs() - node.joinedAtMs < START_MS);
    };
    const endMs = clock.monotonicMs() + timeoutMs;
    while (!signal.aborted && clock.monotonicMs() < endMs && [...nodeIds()].some(isAwaited)) {
      await pause(clock, START_CHECK_MS, signal);
    }
  }

  async #ask(
    node: Node,
    question: Omit<TransportOrder, "orderId">,
    timeoutMs: number,
  ): Promise<TransportResult> {
    if (!this.isAvailable(node)) return "unknown";
    const { questions, random } = this.#options;
    const order = { orderId: newId(random), ...question };
    return (await questions.askOne(node.id, "transport", order, timeoutMs))?.result ?? "unknown";
  }
}
