/** Judges what worked before a trial and does not work now; pure. */
import type { Fault, FaultCode } from "../../model/mod.ts";

/** A failing probe or a new fault, as the outcome that it leads to if it lasts. */
export interface Regression {
  readonly kind: "failed" | "doubtful";
  readonly reason: string;
}

/**
 * Faults that mean that the host does less of its job. Warnings about workloads, peers and capacity are left out. So are
 * unknown codes: a later release that only detects an old problem must still be able to pass.
 */
const REGRESSIONS: ReadonlySet<string> = new Set<FaultCode>([
  "bridge-names",
  "by-tcp",
  "cleartext-dropped",
  "device-blocks-unreadable",
  "device-tunnel-down",
  "docker",
  "endpoint-incomplete",
  "few-descriptors",
  "host-incomplete",
  "host-names",
  "key-ended",
  "listing-failed",
  "network-incomplete",
  "no-chacha",
  "no-echo",
  "no-ipv6",
  "no-metrics",
  "no-pieces",
  "pods-broken",
  "port-unpublished",
  "projection-not-kept",
  "proxy",
  "run-directory-full",
  "service-retry-unavailable",
  "udp-blocked",
  "unexamined",
  "virtual-ips-unavailable",
]);

/** Identifies a fault across programs, whose wording may differ. */
export function faultKey({ code, subject }: Fault): string {
  return subject ? `${code} ${subject}` : code;
}

/** The faults that count against the new program. @param before the {@linkcode faultKey} of each earlier one */
export function newFaults(
  faults: readonly Fault[],
  before: readonly string[],
): ReadonlyMap<string, Regression> {
  return new Map(
    faults.filter((fault) => REGRESSIONS.has(fault.code) && !before.includes(faultKey(fault)))
      .map((fault) => {
        const detail = fault.arguments.reason ? `: ${fault.arguments.reason}` : "";
        const reason = `The new program reported a new fault (${faultKey(fault)})${detail}`;
        return [`fault ${faultKey(fault)}`, { kind: "doubtful", reason }];
      }),
  );
}

/** Times failing probes and new faults. Only an unbroken failure counts, so that the losses of a bad line never add up. */
export class Regressions {
  readonly #timeoutMs: number;
  #failingMs: ReadonlyMap<string, number> = new Map();
  /** What has been failing ever since the trial's time ran out; null before that. */
  #awaited: ReadonlySet<string> | null = null;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** Counts the time since the previous call. Returns a failure that has lasted too long, a certain one first. */
  count(elapsedMs: number, failures: ReadonlyMap<string, Regression>): Regression | null {
    const ageOf = (key: string): number => this.#failingMs.get(key) ?? 0;
    this.#failingMs = new Map(failures.keys().map((key) => [key, ageOf(key) + elapsedMs]));
    const lasting = [...failures].flatMap(([key, end]) => ageOf(key) >= this.#timeoutMs ? end : []);
    return lasting.find(({ kind }) => kind === "failed") ?? lasting[0] ?? null;
  }

  /** Restarts the timing, because an outage explains the failures so far. */
  excuse(): void {
    this.#failingMs = new Map();
  }

  /** Whether all that was failing at the first call has worked since. Later failures cannot prolong the trial for ever. */
  haveRecovered(): boolean {
    const failing = new Set(this.#failingMs.keys());
    this.#awaited = failing.intersection(this.#awaited ?? failing);
    return this.#awaited.size === 0;
  }
}
