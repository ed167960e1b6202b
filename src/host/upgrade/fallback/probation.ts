import { type Clock, RepeatingTask } from "../../../base/mod.ts";
import type { RestorePoint } from "./restore_point.ts";

const HOUR_MS = 3_600_000;
/** Minimum running time on probation. The wall clock of a box without a battery is no measure. */
const PROBATION_HOURS = 7 * 24;

/** What {@linkcode Probation} needs. */
export interface ProbationOptions {
  readonly clock: Clock;
  readonly bootId: string;
}

/** The time in which failures cause a fallback: until a new program has survived a boot and run for a week. */
export class Probation {
  readonly #points: readonly RestorePoint[];
  readonly #options: ProbationOptions;
  readonly #task: RepeatingTask;

  /** Counts the hours in the restore points of the running version. */
  constructor(points: readonly RestorePoint[], options: ProbationOptions) {
    this.#points = points;
    this.#options = options;
    this.#task = new RepeatingTask(options.clock, () => {
      this.#points.forEach((point) => this.#countHour(point));
      this.started();
    });
  }

  /** The agent answers on its socket. It needs no leader for that. */
  started(): void {
    if (this.#points.some(isOnProbation)) this.#task.later(HOUR_MS);
  }

  close(): void {
    this.#task.close();
  }

  #countHour({ probationHours: file, record }: RestorePoint): void {
    const hours = (file.tryRead(Number) || 0) + 1;
    if (!file.isPresent) return;
    if (hours < PROBATION_HOURS) file.tryWrite(hours);
    else if (record.bootId !== this.#options.bootId) file.tryWrite(null);
  }
}

/** Whether failures of the new program still cause a fallback. */
export function isOnProbation({ probationHours }: RestorePoint): boolean {
  probationHours.tryRead(Number);
  return probationHours.isPresent;
}
