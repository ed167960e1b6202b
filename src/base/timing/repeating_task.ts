import type { Cancel, Clock } from "../ports.ts";
import { shortageOf } from "../shortage.ts";
import { untilBeatMs } from "./beat.ts";

/** How long work waits that has failed for lack of room or of descriptors. */
const SHORTAGE_MS = 1_000;

/**
 * Work that is repeated when it is wanted and after a time, but never runs twice at once. After `close`, the
 * run that is under way ends as usual, and no other run begins.
 */
export class RepeatingTask {
  readonly #clock: Clock;
  readonly #work: () => void | Promise<void>;
  #cancel: Cancel = () => {};
  /** When the scheduled run begins; `Infinity`: none is scheduled. */
  #dueAtMs = Infinity;
  /** The run that is wanted and has not begun. */
  #next: PromiseWithResolvers<void> | null = null;
  #isRunning = false;
  #isClosed = false;

  /** Nothing runs yet. `work` must handle its own errors, except a shortage of the host: then it runs again. */
  constructor(clock: Clock, work: () => void | Promise<void>) {
    this.#clock = clock;
    this.#work = work;
  }

  /** Whether no run will begin any more. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Begins a run now, or as soon as the present one ends. Resolves when that run has ended, or at once when no
   * run will begin any more.
   */
  want(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    this.#next ??= Promise.withResolvers();
    const { promise } = this.#next;
    if (!this.#isRunning) void this.#run();
    return promise;
  }

  /** Begins a run in `delayMs`, unless one begins earlier. */
  later(delayMs: number): void {
    const atMs = this.#clock.monotonicMs() + delayMs;
    if (this.#isClosed || atMs >= this.#dueAtMs) return;
    this.#cancel();
    this.#dueAtMs = atMs;
    this.#cancel = this.#clock.schedule(delayMs, () => void this.want());
  }

  /** Like `later`, for a look that an idle agent repeats for ever: see {@linkcode untilBeatMs}. */
  onBeat(periodMs: number): void {
    this.later(untilBeatMs(this.#clock, periodMs));
  }

  /** Ends the repetition; the run that is under way ends as usual. */
  close(): void {
    this.#isClosed = true;
    this.#cancel();
    this.#next?.resolve();
    this.#next = null;
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#next !== null) {
      const { resolve } = this.#next;
      this.#next = null;
      this.#cancel();
      this.#dueAtMs = Infinity;
      try {
        const running = this.#work();
        // Work that does not wait ends in the same turn.
        if (running instanceof Promise) await running;
      } catch (error) {
        if (shortageOf(error) === null) throw error;
        this.later(SHORTAGE_MS);
      }
      resolve();
    }
    this.#isRunning = false;
  }
}
