import { type Clock, messageOf } from "../../base/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";

/** Minimum time for which reports repeat a reading. They come in bursts, and a reading enters workloads and counts descriptors. */
const REUSE_MS = 2_000;
/** How many times its own duration a reading is repeated, so that readings take at most 2 % of a large host's time. */
const REUSE_FACTOR = 50;

/** Returns the present faults of a part of the agent. */
export type FaultSource = () => readonly KnownFault[];

/** The parts that are asked for their faults. */
export class FaultSources {
  readonly #clock: Clock;
  readonly #sources: FaultSource[] = [];
  #last: readonly KnownFault[] = [];
  #goodUntilMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(source: FaultSource): void {
    this.#sources.push(source);
    this.#goodUntilMs = -Infinity;
  }

  /** Asks all parts. A part that throws must not stop the reports, or the host would count as dead. */
  read(): readonly KnownFault[] {
    const beganAtMs = this.#clock.monotonicMs();
    this.#last = this.#sources.flatMap((source) => {
      try {
        return source();
      } catch (error) {
        return faultIf("unexamined", messageOf(error));
      }
    });
    const tookMs = this.#clock.monotonicMs() - beganAtMs;
    this.#goodUntilMs = beganAtMs + Math.max(REUSE_MS, REUSE_FACTOR * tookMs);
    return this.#last;
  }

  /** The last reading if it is recent, or else a new one. */
  recent(): readonly KnownFault[] {
    return this.#clock.monotonicMs() < this.#goodUntilMs ? this.#last : this.read();
  }
}
