import { type Clock, type Id, type Logger, messageOf, RepeatingTask } from "../../../base/mod.ts";
import type { Network, NodeReport, Switchover } from "../../../model/mod.ts";
import { siteOf } from "../../../protocol/mod.ts";
import type { NetworkChecks } from "../check/network_checks.ts";
import type { LeaderLog } from "../leader_log.ts";
import { Confirmations } from "../nodes/confirmations.ts";

/** How long the packets of the step before may still be on their way. It also gathers the confirmations of many hosts. */
const SETTLE_MS = 500;
/** How long a step waits for a host that answers, and has no peer in its site. Such a host can lose packets, but leaks none. */
const COURTESY_MS = 60_000;
/** Time between two checks while ESP does not pass, and after a failed write. */
const RETRY_MS = 10_000;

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
  /** When the next check may begin; null: one runs. */
  checkAtMs: number | null;
  /** The hosts between which the last check has failed. */
  blocked: readonly Id[];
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

  /** A host writes a step to its disk before its kernel gets it, or else it has that fault. A first report has no faults yet. */
  heard(nodeId: Id, { applied, hostFaults }: Pick<NodeReport, "applied" | "hostFaults">): void {
    if (!hostFaults?.every(({ code }) => code !== "projection-not-kept")) return;
    if (this.#confirmations.applied(nodeId, applied)) this.changed();
  }

  /** The state has changed. */
  changed(): void {
    if (this.#log.state.switchovers.size > 0) this.#task.later(SETTLE_MS);
  }

  /** The hosts that hold up the present step. */
  waitsFor({ id }: Pick<Network, "id">): readonly Id[] {
    const { switchover } = this.#log.state.networks.get(id) ?? {};
    if (switchover === undefined || switchover.step === "done") return [];
    const missing = this.#missing(id, switchover);
    return missing.length > 0 ? missing : this.#seenOf(id, switchover).blocked;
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
    if (step === "done" ? back.length === 0 : !this.#isConfirmed(id, switchover)) return;
    await this.#options.showInstalled(new Set([id, transit?.id ?? id]));
    await this.#log.commit("leader", { kind: "network.step", body: { id, confirmed: step, back } });
  }

  #isConfirmed(id: Id, switchover: Switchover): boolean {
    const [seen, nowMs] = [this.#seenOf(id, switchover), this.#options.clock.monotonicMs()];
    if (this.#missing(id, switchover).length > 0) {
      // No report says that a host has fallen silent.
      if (nowMs - seen.sinceMs < COURTESY_MS) this.#task.later(RETRY_MS / 5);
      return false;
    }
    const waitMs = (seen.confirmedAtMs ??= nowMs) + SETTLE_MS - nowMs;
    if (waitMs > 0) this.#task.later(waitMs);
    return waitMs <= 0 && (switchover.step !== "test" || this.#passesEsp(id, switchover, seen));
  }

  #missing(id: Id, switchover: Switchover): readonly Id[] {
    const { state } = this.#log;
    const { all, near, hasIngress } = state.switchoverHostsOf(id);
    const isCourteous =
      this.#options.clock.monotonicMs() - this.#seenOf(id, switchover).sinceMs < COURTESY_MS;
    // The transit keys for the ingress ports come a moment after the first step.
    const keyedAt = new Map(
      hasIngress ? state.transit?.keys.holders.map(({ nodeId, since }) => [nodeId, since]) : [],
    );
    const least = hasIngress && state.transit === null ? Infinity : switchover.revision;
    return [...all.difference(new Set(switchover.givenUp))].filter((nodeId) =>
      this.#confirmations.of(nodeId) < Math.max(least, keyedAt.get(nodeId) ?? 0) &&
      (near.has(nodeId) || (isCourteous && !this.#options.isSilent(nodeId)))
    );
  }

  /** There is no way back, so a firewall that drops ESP must be found while the plain devices still carry the traffic. */
  #passesEsp(id: Id, { givenUp }: Switchover, seen: Seen): boolean {
    const { checks, clock } = this.#options;
    const { state } = this.#log;
    const hosts = state.nodesOfNetwork(id).filter((one) => !givenUp.includes(one));
    if (seen.checkAtMs !== null && seen.checkAtMs <= clock.monotonicMs()) {
      checks.start(id, "asked", hosts);
      seen.checkAtMs = null;
    }
    const check = checks.of(id);
    if (seen.checkAtMs !== null || check === null || check.finishedAtMs === null) {
      this.#task.later(Math.max((seen.checkAtMs ?? 0) - clock.monotonicMs(), SETTLE_MS));
      return false;
    }
    const siteAt = (nodeId: Id): string => siteOf(state.nodes.get(nodeId) ?? {});
    const failed = check.verdicts.filter(({ from, to, small }) =>
      small.outcome !== "ok" && siteAt(from) === siteAt(to) && !givenUp.includes(from) &&
      !givenUp.includes(to)
    );
    // A check that has broken off has no verdicts.
    seen.blocked = check.directions === 0
      ? [...Map.groupBy(hosts, siteAt).values()].filter(({ length }) => length > 1).flat()
      : [...new Set(failed.flatMap(({ from, to }) => [from, to]))];
    seen.checkAtMs = clock.monotonicMs() + RETRY_MS;
    this.#task.later(RETRY_MS);
    return seen.blocked.length === 0;
  }

  #seenOf(id: Id, { revision }: Switchover): Seen {
    const before = this.#seen.get(id);
    const seen = before?.revision === revision
      ? before
      : { revision, sinceMs: this.#options.clock.monotonicMs(), checkAtMs: 0, blocked: [] };
    this.#seen.set(id, seen);
    return seen;
  }
}
