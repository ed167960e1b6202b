import { type Clock, messageOf } from "../../base/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";

/** How long reports repeat a reading. They come in bursts, and a reading enters workloads and counts descriptors. */
const REUSE_MS = 2_000;

/** Returns the present faults of a part of the agent. */
export type FaultSource = () => readonly KnownFault[];

/** The parts that are asked for their faults. */
export class FaultSources {
  readonly #clock: Clock;
  readonly #sources: FaultSource[] = [];
  #last: readonly KnownFault[] = [];
  #lastAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(source: FaultSource): void {
    this.#sources.push(source);
    this.#lastAtMs = -Infinity;
  }

  /** Asks all parts. A part that throws must not stop the reports, or the host would count as dead. */
  read(): readonly KnownFault[] {
    this.#lastAtMs = this.#clock.monotonicMs();
    return this.#last = this.#sources.flatMap((source) => {
      try {
        return source();
      } catch (error) {
        return faultIf("unexamined", messageOf(error));
      }
    });
  }

  /** The last reading if it is recent, or else a new one. */
  recent(): readonly KnownFault[] {
    return this.#clock.monotonicMs() - this.#lastAtMs < REUSE_MS ? this.#last : this.read();
  }
}
