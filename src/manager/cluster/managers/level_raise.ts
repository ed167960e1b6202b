import { type Clock, type Id, type Logger, messageOf } from "../../../base/mod.ts";
import { OWN_LEVEL } from "../../../protocol/mod.ts";
import { dueLevel } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";

/** How long a manager's report says which program runs there: a little more than the time between two reports. */
const FRESH_MS = 4_000;

/** Raises the cluster's format level when all managers run a program that can follow. */
export class LevelRaise {
  readonly #log: LeaderLog;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #heard = new Map<Id, { readonly level: number; readonly atMs: number }>();
  #isRaising = false;

  constructor(log: LeaderLog, ports: { readonly clock: Clock; readonly logger: Logger }) {
    this.#log = log;
    this.#clock = ports.clock;
    this.#logger = ports.logger;
  }

  /** A manager has reported its level. Never rejects: the next report tries again. */
  async heard(managerId: Id, level: number): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    if (this.#log.state.level === OWN_LEVEL) return;
    this.#heard.set(managerId, { level: Math.min(level, OWN_LEVEL), atMs: nowMs });
    const due = dueLevel(this.#log.state, (id) => {
      const report = this.#heard.get(id);
      return report !== undefined && nowMs - report.atMs <= FRESH_MS ? report.level : undefined;
    });
    if (due === null || this.#isRaising) return;
    this.#isRaising = true;
    try {
      await this.#log.commit("leader", { kind: "cluster.raise", body: { level: due } });
      this.#logger.info("All managers are upgraded: the cluster has a higher format level", {
        formatLevel: due,
      });
    } catch (error) {
      this.#logger.debug("The format level was not raised", { reason: messageOf(error) });
    } finally {
      this.#isRaising = false;
    }
  }
}
