import {
  type Clock,
  type Id,
  type Logger,
  messageOf,
  RepeatingTask,
  Slicer,
} from "../../../base/mod.ts";
import type {
  CheckCause,
  CheckOrder,
  CheckReport,
  DirectionVerdict,
  Fault,
  NetworkCheck,
} from "../../../model/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import type { HostQuestions } from "../nodes/host_questions.ts";
import { hostnameOf } from "../nodes/lookup.ts";
import { GOLDEN_RATIO } from "../nodes/paces.ts";
import { withBadLine } from "./bad_line.ts";
import { CheckScope, type FarScope, NO_FAR_PAIRS } from "./check_scope.ts";
import { Coverage } from "./coverage.ts";
import { diagnoseFar, farSurroundings } from "./diagnose_far.ts";
import { type CheckedEnd, type CheckedNetwork, diagnose } from "./diagnose_pair.ts";
import { Faults } from "./faults.ts";
import { lowerMtuCommand } from "./lower_mtu.ts";
import { ownSiteProposer } from "./own_site.ts";
import { countingFor, withBurst, withLoss } from "./partial_loss.ts";

/** Maximum time that a connected host may take. It needs three seconds when a peer does not answer, and eight for a far one. */
const REPORTS_WITHIN_MS = 30_000;
/** How often the leader checks whether hosts that have not reported are still connected. */
const LOOK_MS = 1_000;
/** Maximum number of verdicts in a result: more are of no use to a person. Faults come first. */
const MAX_VERDICTS = 1_000;
/** How long the result of a check that a person asked for is kept, even if other checks finish meanwhile. */
const KEEP_ASKED_MS = 60_000;
/** Maximum number of ways to a peer in a routine check. The host picks different ones each time. */
const ROUTINE_WAYS = 2;
/** Maximum number of unchecked networks that are named for a host. They are in the answer to each of its reports. */
const MAX_UNCHECKED = 3;

/** What {@linkcode NetworkChecks} needs. */
export interface NetworkChecksOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly state: () => ClusterState;
  readonly newId: () => Id;
  /** Whether a node's stream is open. */
  readonly isConnected: (nodeId: Id) => boolean;
  /** The faults in a node's last report. */
  readonly hostFaults: (nodeId: Id) => readonly Fault[];
  readonly questions: HostQuestions;
}

interface ReceivedReport {
  readonly report: CheckReport;
  readonly atMs: number;
}

interface Running {
  readonly scope: CheckScope;
  readonly participants: readonly Id[];
  readonly reports: Map<Id, ReceivedReport>;
  /** Hosts that have opened a stream since the order was sent. It may have been lost with their old one. */
  readonly reconnected: Set<Id>;
}

/**
 * Makes the hosts of a network probe each other, collects their reports, and names the cause where packets
 * did not come through. It only reports: it changes no firewall and no route. The results belong to one
 * leadership.
 */
export class NetworkChecks {
  /** Faults that the checks have found. */
  readonly faults: Faults;
  /** Which hosts the checks have reached. */
  readonly coverage: Coverage;
  readonly #options: NetworkChecksOptions;
  readonly #running = new Map<Id, Running>();
  readonly #newest = new Map<Id, NetworkCheck>();
  /** Lets one check of a network run at a time: two would disturb each other on the hosts. */
  readonly #turns = new Map<Id, Promise<void>>();
  #collected = 0;
  #closed = false;

  constructor(options: NetworkChecksOptions) {
    this.#options = options;
    this.faults = new Faults(options);
    this.coverage = new Coverage(options.clock);
  }

  /** The newest check of a network, running or finished; null: there was none in this leadership. */
  of(networkId: Id): NetworkCheck | null {
    return this.#newest.get(networkId) ?? null;
  }

  /** Names some networks on which a host lacks a recent result; undefined: there are none. */
  uncheckedOf(nodeId: Id): readonly string[] | undefined {
    const state = this.#options.state();
    if (!state.hasSharedNetworks) return undefined;
    const names = state.networksOfNode(nodeId)
      .filter((id) => !this.coverage.has(id, nodeId) || this.faults.hasDoubt(id, nodeId))
      .slice(0, MAX_UNCHECKED).map((id) => state.networks.get(id)?.name ?? id);
    return names.length > 0 ? names : undefined;
  }

  /** Whether a check of this network runs, or waits. */
  isBusy(networkId: Id): boolean {
    return this.#turns.has(networkId);
  }

  /**
   * Begins a check, or joins one of all pairs that has not finished.
   *
   * @param nodeIds within a site, only pairs with one of these, in a large network a sample; null: all pairs of the network
   */
  start(
    networkId: Id,
    cause: CheckCause,
    nodeIds: readonly Id[] | null,
    far: FarScope = NO_FAR_PAIRS,
  ): NetworkCheck {
    const before = this.#newest.get(networkId);
    if (before !== undefined && before.finishedAtMs === null && before.cause === "asked") {
      return before;
    }
    const { clock, newId } = this.#options;
    const begun: NetworkCheck = {
      checkId: newId(),
      networkId,
      cause,
      startedAtMs: clock.nowMs(),
      finishedAtMs: null,
      directions: 0,
      passed: 0,
      verdicts: [],
    };
    // A check that the leader begins by itself is shown when it has finished.
    if (cause === "asked") this.#newest.set(networkId, begun);
    const turn = (this.#turns.get(networkId) ?? Promise.resolve())
      .then(() => this.#run(begun, nodeIds, far))
      .catch((error) => this.#fail(begun, error));
    this.#turns.set(networkId, turn);
    void turn.then(() => {
      if (this.#turns.get(networkId) === turn) this.#turns.delete(networkId);
    });
    return begun;
  }

  /** A node has opened a stream. A firewall that is loaded often cuts the old one without a word. */
  connected(nodeId: Id): void {
    for (const { reconnected } of this.#running.values()) reconnected.add(nodeId);
  }

  /** Forgets what no longer concerns a network and its hosts. */
  prune(): void {
    const { networks } = this.#options.state();
    for (const id of this.#newest.keys()) if (!networks.has(id)) this.#newest.delete(id);
    this.faults.prune();
  }

  /** Checks that end from now on have no result. */
  close(): void {
    this.#closed = true;
  }

  async #run(begun: NetworkCheck, nodeIds: readonly Id[] | null, far: FarScope): Promise<void> {
    if (this.#closed) return;
    const { networkId, checkId } = begun;
    let running = await this.#collect({ networkId, checkId, nodeIds }, far, begun.cause);
    // The named hosts are alone in their sites.
    if (running.participants.length === 0 && begun.cause !== "asked") return;
    // All hosts repeat it, because both ends of a pair have to probe at the same time.
    if (!this.#closed && hasLostOrder(running)) {
      running = await this.#collect(
        { networkId, checkId: this.#options.newId(), nodeIds },
        far,
        begun.cause,
      );
    }
    if (!this.#closed) this.#show(await this.#judge(begun, running));
  }

  /** Sends the order, and waits for the reports. */
  async #collect(order: CheckOrder, far: FarScope, cause: CheckCause): Promise<Running> {
    const { clock, state, isConnected, questions } = this.#options;
    const { networkId } = order;
    const scope = new CheckScope(state(), networkId, order.nodeIds, far, {
      start: this.#collected++ * GOLDEN_RATIO % 1,
      faults: this.faults.of(networkId),
      isConnected,
    });
    const { participants } = scope;
    const reports = new Map<Id, ReceivedReport>();
    const reconnected = new Set<Id>();
    const running = { scope, participants, reports, reconnected };
    if (participants.length < 2) return running;
    const enough = new AbortController();
    // The check ends when all hosts have reported whose stream has lasted.
    const look = () => {
      if (participants.every((id) => reports.has(id) || reconnected.has(id) || !isConnected(id))) {
        enough.abort();
      }
    };
    const looks = new RepeatingTask(clock, () => {
      looks.later(LOOK_MS);
      look();
    });
    looks.later(LOOK_MS);
    this.#running.set(networkId, running);
    const depth = cause === "turn"
      ? { maxWays: ROUTINE_WAYS }
      : countingFor(state(), networkId, cause, participants);
    await questions.ask("check", {
      nodeIds: participants,
      orderFor: (nodeId) => ({ ...order, ...depth, ...scope.partOf(nodeId) }),
      patienceMs: REPORTS_WITHIN_MS,
      signal: enough.signal,
      onReport: (nodeId, report) => {
        reports.set(nodeId, { report, atMs: clock.monotonicMs() });
        look();
      },
    });
    looks.close();
    this.#running.delete(networkId);
    return running;
  }

  async #judge(begun: NetworkCheck, { scope, participants, reports }: Running) {
    const { clock, state, isConnected, hostFaults, logger } = this.#options;
    const { networkId } = begun;
    const ends = participants.map((nodeId): CheckedEnd => {
      const { report = null, atMs = 0 } = reports.get(nodeId) ?? {};
      const peers = new Map(report?.peers.map((peer) => [peer.nodeId, peer]));
      const hostname = hostnameOf(state(), nodeId);
      return {
        nodeId,
        hostname,
        isConnected: isConnected(nodeId),
        report,
        reportedAtMs: atMs,
        peers,
      };
    });
    const network = {
      ...checkedNetwork(state(), networkId),
      proposeOwnSite: ownSiteProposer(state()),
    };
    const surroundings = farSurroundings(state(), networkId, hostFaults);
    const bad: DirectionVerdict[] = [];
    const good: DirectionVerdict[] = [];
    let [directions, passed] = [0, 0];
    const slicer = new Slicer(clock);
    for (const from of ends) {
      // 1,000 hosts are a million pairs: other work has its turn in between.
      await slicer.pause();
      for (const to of ends) {
        if (!scope.has(from.nodeId, to.nodeId)) continue;
        directions++;
        const diagnosed = scope.isFar(from.nodeId, to.nodeId)
          ? diagnoseFar(from, to, surroundings)
          : diagnose(from, to, network);
        const verdict = withBadLine(withBurst(withLoss(diagnosed, from, to), from, to), from, to);
        this.faults.take(networkId, verdict, begun.cause);
        this.coverage.take(networkId, verdict, begun.cause);
        const isGood = verdict.small.outcome === "ok" && verdict.full.outcome === "ok";
        if (isGood) passed++;
        const list = isGood ? good : bad;
        if (list.length < MAX_VERDICTS) list.push(verdict);
      }
    }
    this.faults.settle();
    const verdicts = [...bad, ...good].slice(0, MAX_VERDICTS);
    const name = state().networks.get(networkId)?.name ?? networkId;
    const found = { network: name, cause: begun.cause, directions, passed };
    if (begun.cause === "asked") logger.info("Hosts of a network have probed each other", found);
    return { ...begun, finishedAtMs: clock.nowMs(), directions, passed, verdicts };
  }

  #fail(begun: NetworkCheck, error: unknown): void {
    const { clock, logger } = this.#options;
    this.#running.delete(begun.networkId);
    this.#show({ ...begun, finishedAtMs: clock.nowMs() });
    logger.error("A check of a network failed", {
      network: begun.networkId,
      reason: messageOf(error),
    });
  }

  /** Replaces the previous check, unless a person may still wait for that one. */
  #show(finished: NetworkCheck): void {
    const { networkId, checkId, cause } = finished;
    const before = this.#newest.get(networkId);
    if (before?.cause === "asked" && before.checkId !== checkId && cause !== "asked") {
      const isWaitedFor = before.finishedAtMs === null ||
        Math.abs(this.#options.clock.nowMs() - before.finishedAtMs) < KEEP_ASKED_MS;
      if (isWaitedFor) return;
    }
    this.#newest.set(networkId, finished);
  }
}

function hasLostOrder({ participants, reports, reconnected }: Running): boolean {
  return participants.some((id) => reconnected.has(id) && !reports.has(id));
}

function checkedNetwork(state: ClusterState, networkId: Id): CheckedNetwork {
  const network = state.networks.get(networkId);
  const keys = network?.keys ?? null;
  const { plainVxlanPort, encryptedVxlanPortBase } = state.settings;
  return {
    encrypted: keys !== null,
    port: keys === null ? plainVxlanPort : encryptedVxlanPortBase + keys.slot,
    proposeMtu: ({ nodeId }, path) => {
      const node = state.nodes.get(nodeId);
      return network && node ? lowerMtuCommand(network, node.facts.vtepAddress, path) : null;
    },
  };
}
