/** Decides a trial from what the judge sees; pure. */
import type { Attachment, HostStatus } from "../../model/mod.ts";
import { faultKey, type Regression, Regressions } from "./regressions.ts";

/** Minimum and maximum time for which a program may be unwell, over its whole trial. Between them, it is the length of the trial. */
const PATIENCE_MS = { least: 30_000, most: 180_000 };

/** How a trial has ended, if it has not passed. */
export interface TrialOutcome {
  /**
   * `doubtful`: the cause may lie elsewhere. `unheard`: the program or the line is at fault, and the old program finds out which.
   * `interrupted`: the judge was stopped, or the host. `withdrawn`: the program is not at fault.
   */
  readonly kind: "failed" | "doubtful" | "unheard" | "interrupted" | "withdrawn";
  readonly reason: string;
}

/** How the host was before a trial. The new program need not be better. */
export interface Baseline {
  /** Null: the host was ready. Otherwise its faults, each with its subject. */
  readonly faults: readonly string[] | null;
  /** The faults of the host itself, even if it was ready. Absent in a trial that 0.6.0 has noted. */
  readonly hostFaults?: readonly string[];
  /** By network, the paths of the workloads' namespaces. */
  readonly workloads: Readonly<Record<string, readonly string[]>>;
}

/** What an agent answers on its socket. */
export interface AgentSight {
  readonly status: Pick<
    HostStatus,
    "agentVersion" | "connected" | "ready" | "lastError" | "hostFaults" | "faults"
  >;
  readonly attachments: readonly Attachment[];
}

export function baselineOf({ status, attachments }: AgentSight): Baseline {
  const workloads: Record<string, string[]> = Object.create(null);
  for (const attachment of attachments) {
    for (const { networkName } of attachment.interfaces) {
      (workloads[networkName] ??= []).push(namespaceOf(attachment));
    }
  }
  const hostFaults = status.hostFaults?.map(faultKey) ?? [];
  return { faults: status.ready ? null : faultCodesOf(status), hostFaults, workloads };
}

/** The path of a workload's network namespace. */
export function namespaceOf({ netns, pid }: Attachment): string {
  return netns ?? `/proc/${pid}/ns/net`;
}

/** What is wrong at one look, as the end that it leads to if it lasts; null: nothing. @param sight null: no answer */
export function complaintAbout(
  sight: AgentSight | null,
  { version, baseline }: { readonly version: string; readonly baseline: Baseline },
  exists: (path: string) => boolean,
): TrialOutcome | null {
  if (sight === null) {
    return { kind: "failed", reason: "The new program did not answer on its socket" };
  }
  const { status } = sight;
  if (status.agentVersion !== version) {
    return {
      kind: "failed",
      reason: `The file of ${version} is the program ${status.agentVersion}`,
    };
  }
  const { workloads } = baselineOf(sight);
  const [lost] =
    Object.entries(baseline.workloads).find(([name, paths]) =>
      hasLost(paths.filter(exists), workloads[name])
    ) ?? [];
  if (lost !== undefined) {
    return { kind: "failed", reason: `The new program has lost the workloads of ${lost}` };
  }
  const cause = status.lastError ?? status.faults[0]?.text ?? "its kernel lacked a change";
  if (!status.connected) {
    return { kind: "unheard", reason: "The new program did not hear the leader" };
  }
  const codes = faultCodesOf(status);
  const isAsBefore = codes.length > 0 && codes.every((code) => baseline.faults?.includes(code));
  // A manager is ready without its store, but the cluster would lose one after the other.
  const isWell = status.ready && !codes.includes("store-unusable");
  return isWell || isAsBefore ? null : {
    kind: "doubtful",
    reason: `The new program was not ready: ${status.ready ? "it could not use the store" : cause}`,
  };
}

/** Adds up the good and the bad time of a trial. */
export class TrialClock {
  #goodLeftMs: number;
  readonly #patienceMs: number;
  /** By kind, so that an outage of the line does not count against the program. */
  readonly #badMs = new Map<TrialOutcome["kind"], number>();
  readonly #regressions: Regressions;

  /** @param startMs what the start of an agent takes on this host */
  constructor(trialMs: number, startMs: number) {
    this.#goodLeftMs = trialMs;
    this.#patienceMs = patienceMsOf(trialMs) + startMs;
    this.#regressions = new Regressions(this.#patienceMs);
  }

  /**
   * Counts the time since the previous check. Returns null if the trial continues.
   *
   * @param failures failing probes and new faults, by name. They count only while there is no complaint.
   */
  count(
    elapsedMs: number,
    complaint: TrialOutcome | null,
    failures: ReadonlyMap<string, Regression> = new Map(),
  ): TrialOutcome | "passed" | null {
    if (complaint === null) {
      this.#goodLeftMs -= elapsedMs;
      return this.#regressions.count(elapsedMs, failures) ??
        (this.#goodLeftMs <= 0 && this.#regressions.haveRecovered() ? "passed" : null);
    }
    if (complaint.kind === "unheard") this.#regressions.excuse();
    const badMs = (this.#badMs.get(complaint.kind) ?? 0) + elapsedMs;
    this.#badMs.set(complaint.kind, badMs);
    return badMs >= this.#patienceMs ? complaint : null;
  }
}

/** How long a program may be unwell in a trial of this length. */
export function patienceMsOf(trialMs: number): number {
  return Math.min(Math.max(trialMs, PATIENCE_MS.least), PATIENCE_MS.most);
}

/** A person may detach a workload during a trial, but hardly most of a network. */
function hasLost(running: readonly string[], attached: readonly string[] = []): boolean {
  return new Set(running).difference(new Set(attached)).size > running.length / 2;
}

function faultCodesOf({ hostFaults = [], faults }: AgentSight["status"]): string[] {
  return [
    ...hostFaults.map(faultKey),
    ...faults.map((_, at) => `peer ${at}`),
  ];
}
