/** Prints how the benchmark gets on, and ends a phase that takes too long. */
import type { Members } from "./members.ts";
import type { Watch } from "./watch.ts";

/** How often a phase says how it gets on. */
const PROGRESS_MS = 10_000;
/** Maximum number of kinds of the members' warnings that are printed for a row. */
const MAX_TROUBLES = 4;

/** Prints a line after the seconds since the start. */
export function say(text: string): void {
  console.log(`${(performance.now() / 1000).toFixed(0).padStart(4)} s  ${text}`);
}

export class Phases {
  readonly #members: Members;
  readonly #watch: Watch;
  readonly #limitMs: number;

  constructor(members: Members, watch: Watch, limitMs: number) {
    this.#members = members;
    this.#watch = watch;
    this.#limitMs = limitMs;
  }

  /** @throws when the work fails or passes the limit, or a process of members ends. The error says how things were then. */
  async run<Result>(name: string, work: () => Promise<Result>): Promise<Result> {
    say(`${name} begins`);
    this.#watch.load();
    const late = Promise.withResolvers<never>();
    const limit = setTimeout(
      () => late.reject(new Error(`it has passed its limit of ${this.#limitMs / 1000} s`)),
      this.#limitMs,
    );
    let load = "";
    const progress = setInterval(() => {
      load = this.#watch.load();
      say(`  ${this.#members.progress()}; ${load}`);
    }, PROGRESS_MS);
    try {
      return await Promise.race([work(), late.promise, this.#members.ended]);
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : cause;
      const state = `${this.#members.progress()}; ${load || this.#watch.load()}`;
      throw new Error(`${name} has failed: ${reason}. At last: ${state}`, { cause });
    } finally {
      clearTimeout(limit);
      clearInterval(progress);
      for (const words of (await this.#members.troubles()).slice(0, MAX_TROUBLES)) {
        say(`  ${words}`);
      }
    }
  }
}
