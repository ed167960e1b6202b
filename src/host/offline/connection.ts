import {
  type Cancel,
  type Clock,
  type Logger,
  plainTime,
  RepeatingTask,
  scheduleTimeout,
} from "../../base/mod.ts";
import type { KnownFault, SpareCount } from "../../model/mod.ts";
import { formatSpares } from "../../protocol/mod.ts";
import { unlessAborted } from "../abort.ts";
import type { NewestProjection } from "../leader/newest_projection.ts";
import type { ConnectionState } from "../ports.ts";
import type { KeptProjection } from "./kept/kept_projection.ts";

/** How long a host is without a stream before it works alone: longer than an election. */
const PATIENCE_MS = 3_000;
/**
 * Number of steps in which that time is counted. On a starved core each step is late, and so is the election. The exchange with
 * peers would then take half of the CPU that the host needs to find its leader.
 */
const PATIENCE_STEPS = 100;

/** Ports and callbacks of {@linkcode HostConnection}. */
export interface HostConnectionOptions {
  readonly kept: KeptProjection;
  readonly projection: NewestProjection;
  /** `refused`: the leader takes this machine for a copy. `foreign`: it has no address and no interface of the node. */
  readonly machine: () => "own" | "foreign" | "refused";
  /** The kept projection is the newest one now. Resolves when the kernel has it, as far as possible. */
  readonly apply: () => Promise<unknown>;
  /** The host may have begun to work alone, because its stream has ended some seconds ago. */
  readonly onOffline: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The one place that decides whether this host has a leader. It gives a new process the kept projection if it has none. */
export class HostConnection implements ConnectionState {
  readonly #options: HostConnectionOptions;
  readonly #looks: RepeatingTask;
  readonly #decided = Promise.withResolvers<void>();
  readonly #applied = Promise.withResolvers<void>();
  /** When the stream ended or this process began, by the monotonic clock: the other one may say 1970 at first. */
  #lostAtMs: number;
  #cancelPatience: Cancel = () => {};
  /** Whether the patience has run out since the stream ended. */
  #hasWaited = false;
  #isConnected = false;
  #isLed = false;
  #isClosed = false;

  constructor(options: HostConnectionOptions) {
    this.#options = options;
    this.#lostAtMs = options.clock.monotonicMs();
    this.#looks = new RepeatingTask(options.clock, () => this.#look());
    if (options.kept.found === null) this.#decided.resolve();
    else this.#looks.later(PATIENCE_MS);
  }

  /** Resolves when the kernel has the kept projection; never if a leader comes first. */
  get applied(): Promise<void> {
    return this.#applied.promise;
  }

  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** Whether the stream is up, and the projection is the leader's present word. */
  get isLed(): boolean {
    return this.#isLed;
  }

  get isCutOff(): boolean {
    return !this.#isConnected && this.#options.kept.isInUse;
  }

  get isOffline(): boolean {
    return this.sinceMs !== null;
  }

  /** Since when the host works alone, in ms since 1970; null: it does not. */
  get sinceMs(): number | null {
    const { projection, clock } = this.#options;
    const forMs = clock.monotonicMs() - this.#lostAtMs;
    const isAlone = this.isCutOff && projection.value !== null &&
      (this.#hasWaited || projection.isKept);
    return isAlone ? Math.round(clock.nowMs() - forMs) : null;
  }

  untilDecided(signal: AbortSignal): Promise<void> {
    return unlessAborted(this.#decided.promise, signal);
  }

  /** A leader has sent a projection, or has said that the last one still holds. */
  projected(): void {
    this.#isLed = this.#isConnected;
    this.#decide();
  }

  /** The stream from the leader has begun or ended. */
  setStream(link: "up" | "down"): void {
    const { clock, onOffline } = this.#options;
    this.#isConnected = link === "up";
    this.#hasWaited = false;
    this.#cancelPatience();
    if (this.#isConnected) return;
    this.#isLed = false;
    this.#lostAtMs = clock.monotonicMs();
    if (this.#isClosed) return;
    this.#cancelPatience = scheduleTimeout(clock, PATIENCE_MS, () => {
      this.#hasWaited = true;
      onOffline();
    }, PATIENCE_STEPS);
  }

  /** @param held the number of endpoints that wait for their workloads */
  faults(held: number, spares: readonly SpareCount[]): readonly KnownFault[] {
    const { sinceMs } = this;
    if (sinceMs === null) return [];
    const facts = { since: plainTime(sinceMs), held: `${held}`, spares: formatSpares(spares) };
    return [{ code: "works-alone", subject: null, arguments: facts }];
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelPatience();
    this.#decide();
  }

  #decide(): void {
    this.#looks.close();
    this.#decided.resolve();
  }

  #look(): void {
    const { kept, projection, machine, apply, logger } = this.#options;
    if (machine() === "refused") kept.discard();
    const { found } = kept;
    if (found === null) return this.#decide();
    if (this.#isConnected || machine() === "foreign") {
      // The node's interface may appear late, and a stream may end before its first projection.
      this.#looks.later(PATIENCE_MS);
      if (!this.#isConnected) this.#decided.resolve();
      return;
    }
    logger.warn(
      "No leader is reachable: this host is offline, and is using its saved desired state",
    );
    projection.setKept(found.projection, found.revision);
    void apply().then(() => this.#applied.resolve());
    this.#decide();
  }
}
