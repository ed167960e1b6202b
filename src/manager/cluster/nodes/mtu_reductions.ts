import { type Clock, type Id, type Logger, messageOf, RepeatingTask } from "../../../base/mod.ts";
import type { NodeReport } from "../../../model/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { Confirmations } from "./confirmations.ts";

/** How long changes and reports are collected before the networks are checked. */
const COLLECT_MS = 100;
/** How long to wait after a failed write. */
const RETRY_MS = 1_000;

/** Ends the reduction of a network's MTU when all its hosts have applied it. Hosts confirm it again to each new leader. */
export class MtuReductions {
  readonly #log: Pick<LeaderLog, "state" | "commit">;
  readonly #logger: Logger;
  readonly #confirmations = new Confirmations();
  /** By network, a host that lagged at the last check. It may be off for weeks, and then spares a pass over the others. */
  #lagging = new Map<Id, Id>();
  readonly #task: RepeatingTask;

  constructor(
    log: Pick<LeaderLog, "state" | "commit">,
    { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  ) {
    this.#log = log;
    this.#logger = logger;
    this.#task = new RepeatingTask(clock, () => this.#checkAll());
    this.changed();
  }

  /** This is the host's projection of the present state. */
  projected(nodeId: Id, digest: string): void {
    if (this.#isNeeded) this.#confirmations.sent(nodeId, digest, this.#log.state.revision);
  }

  /** A host has reported. */
  heard(nodeId: Id, { applied }: Pick<NodeReport, "applied">): void {
    if (this.#confirmations.applied(nodeId, applied)) this.changed();
  }

  /** The state has changed. */
  changed(): void {
    if (this.#isNeeded) this.#task.later(COLLECT_MS);
  }

  /** The hosts that have not confirmed a network's lower MTU. */
  waitsFor(networkId: Id): readonly Id[] {
    for (const [{ id, mtuReduction }, hosts] of this.#log.state.mtuReductions()) {
      if (id !== networkId) continue;
      const revision = mtuReduction?.revision ?? 0;
      return [...hosts.keys()].filter((nodeId) => this.#confirmations.of(nodeId) < revision);
    }
    return [];
  }

  forget(nodeId: Id): void {
    this.#confirmations.forget(nodeId);
  }

  close(): void {
    this.#task.close();
  }

  get #isNeeded(): boolean {
    for (const _ of this.#log.state.mtuReductions()) return true;
    return false;
  }

  async #checkAll(): Promise<void> {
    const before = this.#lagging;
    this.#lagging = new Map();
    for (const [{ id, mtuReduction }, hosts] of [...this.#log.state.mtuReductions()]) {
      const revision = mtuReduction?.revision ?? 0;
      const lags = (nodeId: Id): boolean =>
        hosts.has(nodeId) && this.#confirmations.of(nodeId) < revision;
      const last = before.get(id);
      const lagging = last !== undefined && lags(last) ? last : hosts.keys().find(lags);
      if (lagging === undefined) await this.#confirm(id, revision);
      else this.#lagging.set(id, lagging);
    }
  }

  async #confirm(id: Id, revision: number): Promise<void> {
    try {
      await this.#log.commit("leader", { kind: "network.confirm-mtu", body: { id, revision } });
    } catch (error) {
      this.#logger.debug("A lower MTU could not be confirmed", { reason: messageOf(error) });
      this.#task.later(RETRY_MS);
    }
  }
}
