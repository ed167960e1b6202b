import type { Cancel, Clock } from "../../base/mod.ts";
import type { CheckState, ServiceCheck } from "../../model/mod.ts";
import { CHECK_MS } from "../../protocol/mod.ts";

/** One check of one workload. */
export interface CheckTarget extends ServiceCheck {
  /** Name of its network. */
  readonly network: string;
  readonly ip: string;
}

/** Tries once. Resolves with why the workload has failed, or null. Rejects if this host could not try. */
export type HealthProbe = (target: CheckTarget) => Promise<string | null>;

/** Number of failures in a row after which a ready workload is out. */
const FAILURES = 2;

/** What a {@linkcode RunningCheck} works with. */
export interface RunningCheckPorts {
  readonly clock: Clock;
  readonly probe: HealthProbe;
  readonly onChange: () => void;
}

/** Repeats one check until it is closed. */
export class RunningCheck {
  readonly target: CheckTarget;
  readonly #ports: RunningCheckPorts;
  #state: CheckState | undefined;
  #failure: string | null = null;
  #failures = 0;
  /** Null: it is closed. */
  #cancel: Cancel | null;

  /** `state` holds until the results say otherwise. Undefined: the workload ran before this check, and the first result decides. */
  constructor(target: CheckTarget, state: CheckState | undefined, ports: RunningCheckPorts) {
    this.target = target;
    this.#ports = ports;
    this.#state = state;
    this.#cancel = ports.clock.schedule(0, () => void this.#run());
  }

  get state(): CheckState | undefined {
    return this.#state;
  }

  /** Why the last try has failed, and how many have in a row; null: it has passed. */
  get failure(): { readonly reason: string; readonly count: number } | null {
    return this.#failure === null ? null : { reason: this.#failure, count: this.#failures };
  }

  close(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  async #run(): Promise<void> {
    const { clock, probe, onChange } = this.#ports;
    const nextAtMs = clock.monotonicMs() + (this.target.intervalMs ?? CHECK_MS.usual);
    // A shortage of this host, such as of descriptors, says nothing against the workload.
    const failure = await probe(this.target).catch(() => undefined);
    if (this.#cancel === null) return;
    this.#cancel = clock.schedule(
      Math.max(0, nextAtMs - clock.monotonicMs()),
      () => void this.#run(),
    );
    if (failure === undefined) return;
    const before = this.#state;
    this.#failure = failure;
    this.#failures = failure === null ? 0 : this.#failures + 1;
    if (failure === null) this.#state = "ready";
    else if (before === undefined || before === "ready" && this.#failures >= FAILURES) {
      this.#state = "check-failed";
    }
    if (this.#state !== before) onChange();
  }
}
