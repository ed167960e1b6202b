/** When probes run: once against the old program, and then repeatedly against the new one. */
import { type Clock, messageOf, pause, scheduleTimeout, truncate } from "../../../base/mod.ts";
import type { Regression } from "../regressions.ts";
import type { RunProbe, TrialProbe } from "./probe.ts";

/** How long one run may take. The new program gets far longer than the old one, so a slow host or line fails no release. */
const TIMEOUT_MS = { baseline: 10_000, trial: 60_000 };
/** Time between two runs of a probe. */
const INTERVAL_MS = 3_000;
/** Maximum length of the cause in a reason. */
const MAX_CAUSE = 160;

/** What running probes needs. */
export interface TrialProbePorts {
  readonly clock: Clock;
  readonly run: RunProbe;
}

/** The probes that pass now. Only these count against a new program. */
export async function passingProbes(
  probes: readonly TrialProbe[],
  ports: TrialProbePorts,
  onFailure: (probe: TrialProbe, cause: string) => void,
): Promise<readonly TrialProbe[]> {
  const results = await Promise.all(probes.map(async (probe) => {
    const cause = await attempt(probe, ports, TIMEOUT_MS.baseline);
    if (cause !== null) onFailure(probe, cause);
    return cause === null ? [probe] : [];
  }));
  return results.flat();
}

/** Repeats probes in the background, so that a slow one delays neither the others nor the judge. */
export class ProbeWatch {
  readonly #ports: TrialProbePorts;
  /** Why each probe last failed; null: it passed. */
  readonly #causes: Map<TrialProbe, string | null>;
  readonly #closing = new AbortController();
  #loops: readonly Promise<void>[] | null = null;

  constructor(probes: readonly TrialProbe[], ports: TrialProbePorts) {
    this.#ports = ports;
    this.#causes = new Map(probes.map((probe) => [probe, "the probe timed out"]));
  }

  /** The probes that have not passed their latest run, by name. One without a result has not passed. */
  get failures(): ReadonlyMap<string, Regression> {
    return new Map(
      [...this.#causes].flatMap(([probe, cause]) =>
        cause === null ? [] : [[probeName(probe), outcomeOf(probe, cause)]]
      ),
    );
  }

  /** Starts the probes, unless they are running. */
  start(): void {
    this.#loops ??= [...this.#causes.keys()].map((probe) => this.#repeat(probe));
  }

  /** Resolves when all probes have stopped and cleaned up. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all(this.#loops ?? []);
  }

  async #repeat(probe: TrialProbe): Promise<void> {
    const { signal } = this.#closing;
    for (let runs = 1; !signal.aborted; runs++) {
      const cause = await attempt(probe, this.#ports, TIMEOUT_MS.trial, signal);
      this.#causes.set(probe, cause);
      // Each attachment is a write to the cluster, so one success is enough, and retries slow down.
      const isWrite = probe.kind === "attach";
      if (isWrite && cause === null) return;
      await pause(this.#ports.clock, isWrite ? runs * INTERVAL_MS : INTERVAL_MS, signal);
    }
  }
}

/** Identifies a probe within its trial: `dns shop`. */
export function probeName(probe: TrialProbe): string {
  return probe.kind === "docker" ? probe.kind : `${probe.kind} ${probe.network}`;
}

/** Resolves with the cause of the failure, or null. */
async function attempt(
  probe: TrialProbe,
  { clock, run }: TrialProbePorts,
  timeoutMs: number,
  closing?: AbortSignal,
): Promise<string | null> {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  const cancel = scheduleTimeout(clock, timeoutMs, abort);
  closing?.addEventListener("abort", abort);
  try {
    await run(probe, controller.signal);
    return null;
  } catch (error) {
    return truncate(messageOf(error), MAX_CAUSE);
  } finally {
    cancel();
    closing?.removeEventListener("abort", abort);
    // Once one sample has passed, the others can stop.
    abort();
  }
}

/**
 * Only a direct DNS query depends on nothing but the program. A peer can go down, a subnet can fill up, root can disable
 * Docker, and with live-restore, containers keep running while dockerd and its resolver are down.
 * The trial is then repeated, and the new baseline shows whether the old program does any better.
 */
function outcomeOf(probe: TrialProbe, cause: string): Regression {
  const outcome = (kind: Regression["kind"], what: string): Regression => (
    { kind, reason: `The new program did not ${what}: ${cause}` }
  );
  switch (probe.kind) {
    case "dns":
      return outcome(probe.viaDockerd ? "doubtful" : "failed", `resolve names on ${probe.network}`);
    case "attach":
      return outcome("doubtful", `attach a workload to ${probe.network}`);
    case "peer":
      return outcome("doubtful", `reach other hosts on ${probe.network}`);
    case "docker":
      return outcome("doubtful", "answer on Docker's plugin socket");
  }
}
