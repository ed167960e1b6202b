import { type Id, type Logger, messageOf } from "../../base/mod.ts";
import type { ClockSkew, Moment } from "../../model/mod.ts";
import { clockSkew } from "../../protocol/mod.ts";
import { type Applied, operatorRemainingMs } from "../state/mod.ts";
import type { Store } from "../store/mod.ts";
import type { LeaderLog } from "./leader_log.ts";

/** How often an idle leader writes the time. The next leader loses at most this much steady time. */
const TICK_MS = 60_000;
/**
 * The same for a lone manager, which is often a small device with flash memory: each write costs its disk about 60 KB. It
 * loses steady time only when it restarts. Whatever goes by that time then ends later, never earlier.
 */
export const LONE_TICK_MS = 600_000;
/** Minimum step of the wall clock that is written at once. */
const STEP_MS = 5_000;
/** Minimum time between two tries to hand over, because writes wait during a try. */
const HANDOVER_INTERVAL_MS = 10_000;
/**
 * How long the managers must outvote this clock. When all clocks are set at once, the reports that are under way
 * seem to differ. Each manager sends a new one within three seconds.
 */
const OUTVOTED_MS = 6_000;

/** What {@linkcode Timekeeper} needs. */
export interface TimekeeperOptions {
  readonly log: LeaderLog;
  readonly store: Store<Applied>;
  readonly skewOf: (nodeId: Id) => ClockSkew;
  readonly logger: Logger;
}

/**
 * The leader's duty for time. It keeps the state's clocks going while nothing else is written. It hands over when
 * the managers outvote its wall clock, because hosts would refuse the certificates that it signs.
 */
export class Timekeeper {
  readonly #options: TimekeeperOptions;
  /** Steady time of the election. */
  readonly #beganMs: number;
  #isBusy = false;
  /** Steady time before which it does not try to hand over; null while it is not outvoted. */
  #nextHandoverMs: number | null = null;

  constructor(options: TimekeeperOptions) {
    this.#options = options;
    this.#beganMs = options.log.now().steadyMs;
  }

  /** Does what is due. Call it after each report: the leader's own host sends one every few seconds. Never rejects. */
  async look(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      await this.#tick();
      await this.#handOver();
    } catch (error) {
      this.#options.logger.debug("The leader could not write the time, or hand over", {
        reason: messageOf(error),
      });
    } finally {
      this.#isBusy = false;
    }
  }

  async #tick(): Promise<void> {
    const { log } = this.#options;
    const [last, now] = [log.state.now, log.now()];
    const idleMs = now.steadyMs - last.steadyMs;
    const hasStepped = Math.abs(now.timeMs - last.timeMs - idleMs) >= STEP_MS;
    if (!hasStepped && (idleMs < TICK_MS || this.#mayWait(last, now))) return;
    await log.commit("leader", { kind: "time.tick", body: {} });
  }

  /** Whether this is a lone manager, for which the next write is not due yet. */
  #mayWait(last: Moment, now: Moment): boolean {
    const { log, store } = this.#options;
    // A manager that restarts again and again must still get ahead in steady time.
    if (last.steadyMs - this.#beganMs < TICK_MS) return false;
    if (now.steadyMs - last.steadyMs >= LONE_TICK_MS || store.status().voters.length > 1) {
      return false;
    }
    // An operator loses its rights by the time in the state.
    return !log.state.operators.values().some((operator) =>
      operatorRemainingMs(operator, last) > 0 && operatorRemainingMs(operator, now) <= 0
    );
  }

  async #handOver(): Promise<void> {
    const { log, store, skewOf, logger } = this.#options;
    const { steadyMs } = log.now();
    const successor = voterWithMajorityClock(store.status().voters, skewOf);
    if (successor === null) {
      this.#nextHandoverMs = null;
      return;
    }
    this.#nextHandoverMs ??= steadyMs + OUTVOTED_MS;
    if (steadyMs < this.#nextHandoverMs) return;
    this.#nextHandoverMs = steadyMs + HANDOVER_INTERVAL_MS;
    logger.warn("Most managers have a different time, so this one hands over: set its clock");
    await store.transferLeadership(successor);
  }
}

/** One of a majority of voters whose clocks agree with each other, and not with the leader's; null without one. */
function voterWithMajorityClock(voters: readonly Id[], skewOf: (id: Id) => ClockSkew): Id | null {
  const differing = voters.flatMap((id) => {
    const { clockAheadMs } = skewOf(id);
    return clockAheadMs === undefined ? [] : [{ id, aheadMs: clockAheadMs }];
  });
  const agreeWith = (aheadMs: number) =>
    differing.filter((other) => clockSkew(other.aheadMs, aheadMs).clockAheadMs === undefined);
  return differing.find(({ aheadMs }) => agreeWith(aheadMs).length > voters.length / 2)?.id ?? null;
}
