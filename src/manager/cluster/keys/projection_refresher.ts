import { type Clock, type Id, RepeatingTask } from "../../../base/mod.ts";

/** How long reports are collected before they are sent out together. */
const BATCH_MS = 20;
/** Maximum share of the time that goes into new projections, as a divisor: one fifth. */
const SHARE = 5;

/**
 * Sends nodes what their peers have reported. In a rotation every member of a network reports, and each
 * report concerns all others. Sent one by one, 1,000 reports would make a million projections.
 */
export class ProjectionRefresher {
  readonly #clock: Clock;
  readonly #refresh: (networkIds: ReadonlySet<Id>) => Promise<void>;
  readonly #due = new Set<Id>();
  readonly #refreshes: RepeatingTask;
  /** Monotonic time before which the next refresh must not begin; `Infinity` during a refresh. */
  #notBeforeMs = 0;

  /** `refresh` makes new projections for the members of those networks; it resolves when that is done. */
  constructor(clock: Clock, refresh: (networkIds: ReadonlySet<Id>) => Promise<void>) {
    this.#clock = clock;
    this.#refresh = refresh;
    this.#refreshes = new RepeatingTask(clock, () => this.#run());
  }

  /** There are new reports for the members of these networks. */
  add(networkIds: Iterable<Id>): void {
    for (const networkId of networkIds) this.#due.add(networkId);
    if (this.#due.size === 0) return;
    this.#refreshes.later(Math.max(BATCH_MS, this.#notBeforeMs - this.#clock.monotonicMs()));
  }

  close(): void {
    this.#refreshes.close();
  }

  async #run(): Promise<void> {
    const due = new Set(this.#due);
    this.#due.clear();
    const beganMs = this.#clock.monotonicMs();
    this.#notBeforeMs = Infinity;
    await this.#refresh(due);
    const endedMs = this.#clock.monotonicMs();
    this.#notBeforeMs = endedMs + (endedMs - beganMs) * (SHARE - 1);
    this.add([]);
  }
}
