import { type Clock, type Id, type Logger, messageOf, RepeatingTask } from "../../../base/mod.ts";
import type { Network, NodeReport, Switchover } from "../../../model/mod.ts";
import { siteOf } from "../../../protocol/mod.ts";
import type { NetworkChecks } from "../check/network_checks.ts";
import type { LeaderLog } from "../leader_log.ts";
import { Confirmations, isKeptOnDisk } from "../nodes/confirmations.ts";
import {
  decideStep,
  failedHosts,
  RETRY_MS,
  SETTLE_MS,
  type StepDecision,
} from "./switchover_decision.ts";

/** What {@linkcode Switchovers} needs. */
export interface SwitchoversOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly checks: Pick<NetworkChecks, "start" | "of">;
  readonly isSilent: (nodeId: Id) => boolean;
  /** Has the next projections show all inbound SAs that hosts have reported for these keys. */
  readonly showInstalled: (ids: ReadonlySet<Id>) => Promise<void>;
}

/** What this leader has seen of one step. */
interface Seen {
  readonly revision: number;
  readonly sinceMs: number;
  confirmedAtMs?: number;
  isTesting: boolean;
  lastTest?: { readonly atMs: number; readonly failed: readonly Id[] };
}

/** Takes each network through its switchover. The step is in the log, and hosts confirm it again to each new leader. */
export class Switchovers {
  readonly #log: Pick<LeaderLog, "state" | "commit">;
  readonly #options: SwitchoversOptions;
  readonly #confirmations = new Confirmations();
  readonly #seen = new Map<Id, Seen>();
  readonly #task: RepeatingTask;

  constructor(log: Pick<LeaderLog, "state" | "commit">, options: SwitchoversOptions) {
    this.#log = log;
    this.#options = options;
    this.#task = new RepeatingTask(options.clock, () => this.#lookAtAll());
    this.changed();
  }

  /** This is the host's projection of the present state. A step need not change it. */
  projected(nodeId: Id, digest: string): void {
    const { switchovers, revision } = this.#log.state;
    if (switchovers.size > 0) this.#confirmations.sent(nodeId, digest, revision);
  }

  /** A host writes a step to its disk before its kernel gets it. */
  heard(nodeId: Id, report: Pick<NodeReport, "applied" | "hostFaults">): void {
    if (isKeptOnDisk(report) && this.#confirmations.applied(nodeId, report.applied)) this.changed();
  }

  /** The state has changed. */
  changed(): void {
    if (this.#log.state.switchovers.size > 0) this.#task.later(SETTLE_MS);
  }

  /** The hosts that hold up the present step. */
  waitsFor({ id }: Pick<Network, "id">): readonly Id[] {
    const { switchover } = this.#log.state.networks.get(id) ?? {};
    if (switchover === undefined || switchover.step === "done") return [];
    return this.#decide(id, switchover).waitsFor;
  }

  forget(nodeId: Id): void {
    this.#confirmations.forget(nodeId);
  }

  close(): void {
    this.#task.close();
  }

  async #lookAtAll(): Promise<void> {
    const { switchovers } = this.#log.state;
    for (const id of this.#seen.keys()) if (!switchovers.has(id)) this.#seen.delete(id);
    for (const id of [...switchovers]) {
      await this.#look(id).catch((error) => {
        this.#options.logger.debug("A switchover waits", { reason: messageOf(error) });
        this.#task.later(RETRY_MS);
      });
    }
  }

  async #look(id: Id): Promise<void> {
    const { networks, nodes, transit } = this.#log.state;
    const { switchover } = networks.get(id) ?? {};
    if (switchover === undefined) return;
    const { step, revision, givenUp } = switchover;
    const back = step !== "done" ? [] : givenUp
      .filter((nodeId) => !nodes.has(nodeId) || this.#confirmations.of(nodeId) >= revision).slice(
        0,
        256,
      );
    if (step === "done" ? back.length === 0 : !this.#runStep(id, switchover)) return;
    await this.#options.showInstalled(new Set([id, transit?.id ?? id]));
    // The operator may have cancelled meanwhile.
    if (this.#log.state.networks.get(id)?.switchover?.revision !== revision) return;
    await this.#log.commit("leader", { kind: "network.step", body: { id, confirmed: step, back } });
  }

  /** Carries out the decision about a step. Returns whether the step is complete. */
  #runStep(id: Id, switchover: Switchover): boolean {
    const { checks, clock } = this.#options;
    const seen = this.#seenOf(id, switchover);
    const check = checks.of(id);
    if (seen.isTesting && check !== null && check.finishedAtMs !== null) {
      const failed = failedHosts(check, this.#testedSites(id, switchover));
      seen.lastTest = { atMs: clock.monotonicMs(), failed };
      seen.isTesting = false;
    }
    const { action, retryInMs } = this.#decide(id, switchover);
    if (retryInMs !== undefined) this.#task.later(retryInMs);
    if (action === "settle") seen.confirmedAtMs ??= clock.monotonicMs();
    if (action === "start-test") {
      checks.start(id, "asked", [...this.#testedSites(id, switchover).keys()]);
      seen.isTesting = true;
    }
    // A pass counts only now: by the next attempt, the network may have a new host.
    if (seen.lastTest?.failed.length === 0) delete seen.lastTest;
    return action === "advance";
  }

  #decide(id: Id, switchover: Switchover): StepDecision {
    const { clock, isSilent } = this.#options;
    const { state } = this.#log;
    const { all, near, hasIngress } = state.switchoverHostsOf(id);
    // The transit keys for the ingress ports come a moment after the first step.
    const keyedAt = new Map(
      hasIngress ? state.transit?.keys.holders.map(({ nodeId, since }) => [nodeId, since]) : [],
    );
    const hosts = [...all].map((nodeId) => ({
      id: nodeId,
      confirmed: this.#confirmations.of(nodeId),
      keyedAt: hasIngress && state.transit === null ? Infinity : keyedAt.get(nodeId) ?? 0,
      maySendCleartext: near.has(nodeId),
      isSilent: isSilent(nodeId),
    }));
    return decideStep({
      ...this.#seenOf(id, switchover),
      switchover,
      hosts,
      nowMs: clock.monotonicMs(),
    });
  }

  /** The site of each host that has to pass the path test. */
  #testedSites(id: Id, { givenUp }: Switchover): ReadonlyMap<Id, string> {
    const { state } = this.#log;
    const hosts = state.nodesOfNetwork(id).filter((one) => !givenUp.includes(one));
    return new Map(hosts.map((one) => [one, siteOf(state.nodes.get(one) ?? {})]));
  }

  #seenOf(id: Id, { revision }: Switchover): Seen {
    const before = this.#seen.get(id);
    const seen = before?.revision === revision
      ? before
      : { revision, sinceMs: this.#options.clock.monotonicMs(), isTesting: false };
    this.#seen.set(id, seen);
    return seen;
  }
}
