/**
 * Has systemd restart an agent whose event loop has stopped. The timeout is set by sd_notify(3) and not in the unit, where it
 * would kill an older program that never feeds it.
 *
 * Only a timer feeds the watchdog, so waiting for a leader, an unlock key or a download is no hang. systemd and that timer both
 * use CLOCK_MONOTONIC, which stands still while the machine is suspended.
 */
import { type Clock, type Logger, messageOf, RepeatingTask } from "../../base/mod.ts";
import { forbidCoreDumps, onFileSynced } from "../../lib/sys/mod.ts";

/** How long the event loop may be blocked. */
const HANG_MS = 120_000;
/** The watchdog's timeout while the agent starts: a manager then loads its snapshot and replays its log without a pause. */
const START_MS = 15 * 60_000;
/** Time between two keep-alive messages. */
const KEEP_ALIVE_MS = 10_000;
/** The timeout that stands for "off". sd_notify(3) does not say what 0 does to a running watchdog. */
const NEVER_MS = 100 * 365 * 24 * 3_600_000;

/** sd_notify(3). Never throws. */
export type Notify = (state: string) => void;

/** What {@linkcode Watchdog} needs. */
export interface WatchdogOptions {
  readonly clock: Clock;
  readonly notify: Notify;
  readonly logger: Pick<Logger, "warn">;
}

/** How much a start may take. `prompt`: it must be complete within the time of a hang. `slow`: only its pauses are limited. */
export type StartPace = "prompt" | "slow";

/** systemd's watchdog for this process. */
export class Watchdog {
  readonly #options: WatchdogOptions;
  readonly #task: RepeatingTask;
  #fedMs = 0;
  #stopListening: () => void = () => {};

  /**
   * Arms the watchdog for a start, unless the process could dump core. A dump would hold keys, and systemd's default signal
   * causes one: older units and those of administrators lack `WatchdogSignal`.
   */
  constructor(options: WatchdogOptions, pace: StartPace, forbidDumps = forbidCoreDumps) {
    this.#options = options;
    this.#task = new RepeatingTask(options.clock, () => {
      this.#feed();
      this.#task.onBeat(KEEP_ALIVE_MS);
    });
    try {
      forbidDumps();
    } catch (error) {
      const reason = messageOf(error);
      options.logger.warn("Cannot turn off core dumps, so a hang will not cause a restart", {
        reason,
      });
      this.close();
      return;
    }
    armForStart(options.notify, pace);
    if (pace === "slow") this.#keepFeeding();
  }

  /** The start is complete. */
  started(): void {
    if (this.#task.isClosed) return;
    setTimeoutTo(this.#options.notify, HANG_MS);
    this.#keepFeeding();
  }

  /** Stops the watchdog, which would otherwise apply to the next program in this process. */
  close(): void {
    this.#task.close();
    this.#stopListening();
    setTimeoutTo(this.#options.notify, NEVER_MS);
  }

  #keepFeeding(): void {
    void this.#task.want();
    this.#stopListening();
    // On a slow disk, a few writes in a row can keep the timer waiting for minutes.
    this.#stopListening = onFileSynced(() => {
      if (this.#options.clock.monotonicMs() - this.#fedMs >= KEEP_ALIVE_MS) this.#feed();
    });
  }

  #feed(): void {
    this.#fedMs = this.#options.clock.monotonicMs();
    this.#options.notify("WATCHDOG=1");
  }
}

/** Arms the watchdog without feeding it. It outlasts an exec, so the next program must take it over. */
export function armForStart(notify: Notify, pace: StartPace): void {
  setTimeoutTo(notify, pace === "prompt" ? HANG_MS : START_MS);
}

/** Restarts the countdown. A hang may begin just before a keep-alive is due, so that interval is added. */
function setTimeoutTo(notify: Notify, hangMs: number): void {
  notify(`WATCHDOG_USEC=${(hangMs + KEEP_ALIVE_MS) * 1000}`);
}
