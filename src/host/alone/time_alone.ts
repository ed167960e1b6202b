import { type Clock, type Logger, plainTime, RepeatingTask } from "../../base/mod.ts";
import type { KnownFault, SpareCount } from "../../model/mod.ts";
import { formatSpares } from "../../protocol/mod.ts";
import { unlessAborted } from "../abort.ts";
import type { NewestProjection } from "../leader/newest_projection.ts";
import type { KeptProjection } from "./kept_projection.ts";

/** How long a host is without a stream before it works alone: longer than an election. */
const PATIENCE_MS = 3_000;

/** Ports and callbacks of {@linkcode TimeAlone}. */
export interface TimeAloneOptions {
  readonly kept: KeptProjection;
  readonly projection: NewestProjection;
  readonly isConnected: () => boolean;
  /** `refused`: the leader takes this machine for a copy. `foreign`: it has no address and no interface of the node. */
  readonly machine: () => "own" | "foreign" | "refused";
  /** The kept projection is the newest one now. Resolves when the kernel has it, as far as possible. */
  readonly apply: () => Promise<unknown>;
  /** The host may have begun to work alone, because its stream has ended some seconds ago. */
  readonly onAlone: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Decides when a host works alone, and gives a new process the kept projection then. */
export class TimeAlone {
  readonly #options: TimeAloneOptions;
  readonly #looks: RepeatingTask;
  readonly #patience: RepeatingTask;
  readonly #decided = Promise.withResolvers<void>();
  readonly #applied = Promise.withResolvers<void>();
  /** When the stream ended or this process began, by the monotonic clock: the other one may say 1970 at first. */
  #lostAtMs: number;

  constructor(options: TimeAloneOptions) {
    this.#options = options;
    this.#lostAtMs = options.clock.monotonicMs();
    this.#looks = new RepeatingTask(options.clock, () => this.#look());
    this.#patience = new RepeatingTask(options.clock, () => {
      const leftMs = this.#lostAtMs + PATIENCE_MS - options.clock.monotonicMs();
      if (leftMs > 0) this.#patience.later(leftMs);
      else options.onAlone();
    });
    if (options.kept.found === null) this.#decided.resolve();
    else this.#looks.later(PATIENCE_MS);
  }

  /** Resolves when the kernel has the kept projection; never if a leader comes first. */
  get applied(): Promise<void> {
    return this.#applied.promise;
  }

  /** Since when the host works alone, in ms since 1970; null: it does not. */
  get sinceMs(): number | null {
    const { kept, projection, isConnected, clock } = this.#options;
    const forMs = clock.monotonicMs() - this.#lostAtMs;
    const isAlone = kept.isInUse && projection.value !== null && !isConnected() &&
      (forMs >= PATIENCE_MS || projection.isKept);
    return isAlone ? Math.round(clock.nowMs() - forMs) : null;
  }

  /** Resolves when a new process has a projection, or knows that only a leader can bring one. */
  untilDecided(signal: AbortSignal): Promise<void> {
    return unlessAborted(this.#decided.promise, signal);
  }

  /** A leader has sent a projection. */
  projected(): void {
    this.#decide();
  }

  /** The stream from the leader has ended. */
  streamEnded(): void {
    this.#lostAtMs = this.#options.clock.monotonicMs();
    this.#patience.later(PATIENCE_MS);
  }

  /** @param held the number of endpoints that wait for their workloads */
  faults(held: number, spares: readonly SpareCount[]): readonly KnownFault[] {
    const { sinceMs } = this;
    if (sinceMs === null) return [];
    const facts = { since: plainTime(sinceMs), held: `${held}`, spares: formatSpares(spares) };
    return [{ code: "works-alone", subject: null, arguments: facts }];
  }

  close(): void {
    this.#patience.close();
    this.#decide();
  }

  #decide(): void {
    this.#looks.close();
    this.#decided.resolve();
  }

  #look(): void {
    const { kept, projection, isConnected, machine, apply, logger } = this.#options;
    if (machine() === "refused") kept.discard();
    const { found } = kept;
    if (found === null) return this.#decide();
    if (isConnected() || machine() === "foreign") {
      // The node's interface may appear late, and a stream may end before its first projection.
      this.#looks.later(PATIENCE_MS);
      if (!isConnected()) this.#decided.resolve();
      return;
    }
    logger.warn("No leader answers: this host works alone, with the projection that it has kept");
    projection.setKept(found.projection);
    void apply().then(() => this.#applied.resolve());
    this.#decide();
  }
}
