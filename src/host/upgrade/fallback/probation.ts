import { type Clock, RepeatingTask } from "../../../base/mod.ts";
import type { RestorePoint } from "./restore_point.ts";

const HOUR_MS = 3_600_000;
/** Minimum running time on probation. The wall clock of a box without a battery is no measure. */
const PROBATION_HOURS = 7 * 24;
/** How long the agent may take to start, or block its thread, before systemd kills it. */
const WATCHDOG_MS = 120_000;
/** Time between two keep-alive messages. */
const KEEP_ALIVE_MS = 20_000;
/** The timeout that stands for "off". sd_notify(3) does not say what 0 does to a running watchdog. */
const NEVER_MS = 100 * 365 * 24 * HOUR_MS;

/** What {@linkcode Probation} needs. */
export interface ProbationOptions {
  readonly clock: Clock;
  readonly bootId: string;
  /** sd_notify(3). Never throws. */
  readonly notify: (state: string) => void;
}

/**
 * The time in which failures cause a fallback: until a new program has survived a boot and run for a week. Meanwhile, systemd's
 * watchdog turns a hang into a failure. It is not set in the unit, where it would kill an older program that never feeds it.
 */
export class Probation {
  readonly #point: RestorePoint;
  readonly #options: ProbationOptions;
  readonly #task: RepeatingTask;
  #countedUntilMs: number;

  private constructor(point: RestorePoint, options: ProbationOptions) {
    this.#point = point;
    this.#options = options;
    this.#task = new RepeatingTask(options.clock, () => this.#keepAlive());
    this.#countedUntilMs = options.clock.monotonicMs();
    setWatchdog(options, WATCHDOG_MS);
  }

  /** Starts the watchdog. Null: the probation is over. */
  static resume(point: RestorePoint, options: ProbationOptions): Probation | null {
    return isOnProbation(point) ? new Probation(point, options) : null;
  }

  /** Starts the watchdog for the next program in this process, if that will resume the probation and so feed it. */
  static arm(point: RestorePoint, options: Pick<ProbationOptions, "notify">): void {
    if (isOnProbation(point)) setWatchdog(options, WATCHDOG_MS);
  }

  /** The agent answers on its socket. It needs no leader for that. */
  started(): void {
    void this.#task.want();
  }

  /** Stops the watchdog, which would otherwise apply to the next program in this process. */
  close(): void {
    this.#task.close();
    setWatchdog(this.#options, NEVER_MS);
  }

  #keepAlive(): void {
    const { clock, notify } = this.#options;
    notify("WATCHDOG=1");
    this.#task.onBeat(KEEP_ALIVE_MS);
    if (clock.monotonicMs() - this.#countedUntilMs >= HOUR_MS) this.#countHour();
  }

  #countHour(): void {
    const { probationHours: file, record } = this.#point;
    this.#countedUntilMs += HOUR_MS;
    const hours = (file.tryRead(Number) || 0) + 1;
    if (!file.isPresent) return this.close();
    if (hours < PROBATION_HOURS) file.tryWrite(hours);
    else if (record.bootId !== this.#options.bootId && file.tryWrite(null)) this.close();
  }
}

/** Whether failures of the new program still cause a fallback. */
export function isOnProbation({ probationHours }: RestorePoint): boolean {
  probationHours.tryRead(Number);
  return probationHours.isPresent;
}

/** This also restarts the countdown. systemd forgets the timeout when it starts the service again. */
function setWatchdog({ notify }: Pick<ProbationOptions, "notify">, timeoutMs: number): void {
  notify(`WATCHDOG_USEC=${timeoutMs * 1000}`);
}
