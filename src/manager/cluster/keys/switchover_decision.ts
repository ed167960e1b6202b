/** Decides when a switchover may take its next step. Pure: `switchovers.ts` gathers the facts, and acts on the decision. */
import type { Id } from "../../../base/mod.ts";
import type { NetworkCheck, Switchover } from "../../../model/mod.ts";

/** How long packets of the previous step may still be in flight. */
export const SETTLE_MS = 500;
/** How long a step waits for a running host that has no peer in its site. Such a host can lose packets, but leaks none. */
export const GRACE_MS = 60_000;
/** How long to wait after a failed path test or a failed write. */
export const RETRY_MS = 10_000;
/** How often to decide again during the grace period, because no report announces that a host has gone silent. */
const RECHECK_MS = 2_000;

/** A host that takes part in a switchover. */
export interface HostProgress {
  readonly id: Id;
  /** The latest revision that it has confirmed to this leader. */
  readonly confirmed: number;
  /** The revision at which it got the transit keys for the ingress ports. 0: it needs none. Infinity: they do not exist yet. */
  readonly keyedAt: number;
  /** True if it has, or had, a peer in its own site. */
  readonly maySendCleartext: boolean;
  readonly isSilent: boolean;
}

/** Everything that the decision depends on. Times are monotonic. */
export interface StepFacts {
  readonly switchover: Pick<Switchover, "step" | "revision" | "givenUp">;
  readonly hosts: readonly HostProgress[];
  readonly nowMs: number;
  /** When this leader first saw the step. */
  readonly sinceMs: number;
  /** Since when no confirmation has been missing. */
  readonly confirmedAtMs?: number;
  readonly isTesting: boolean;
  /** The latest finished path test of this step. */
  readonly lastTest?: { readonly atMs: number; readonly failed: readonly Id[] };
}

/** The state of a step, and what the leader does next. */
export interface StepDecision {
  readonly action: "await-hosts" | "settle" | "start-test" | "await-test" | "advance";
  /** The hosts that block the step. */
  readonly waitsFor: readonly Id[];
  /** When to decide again. Absent: after the next report or change of state. */
  readonly retryInMs?: number;
}

/** Decides about any step before `done`. */
export function decideStep(facts: StepFacts): StepDecision {
  const { switchover, hosts, nowMs, sinceMs, confirmedAtMs = nowMs, lastTest } = facts;
  const givenUp = new Set(switchover.givenUp);
  const isInGrace = nowMs - sinceMs < GRACE_MS;
  const missing = hosts.filter(({ id, confirmed, keyedAt, maySendCleartext, isSilent }) =>
    !givenUp.has(id) && confirmed < Math.max(switchover.revision, keyedAt) &&
    (maySendCleartext || (isInGrace && !isSilent))
  ).map(({ id }) => id);
  if (missing.length > 0) {
    return {
      action: "await-hosts",
      waitsFor: missing,
      ...(isInGrace && { retryInMs: RECHECK_MS }),
    };
  }
  const settleMs = confirmedAtMs + SETTLE_MS - nowMs;
  if (settleMs > 0) return { action: "settle", waitsFor: [], retryInMs: settleMs };
  // The step after the test is irreversible, so a bad path must be found while the plain devices still carry the traffic.
  if (switchover.step !== "test" || lastTest?.failed.length === 0) {
    return { action: "advance", waitsFor: [] };
  }
  const waitsFor = lastTest?.failed ?? [];
  const pauseMs = lastTest === undefined ? 0 : lastTest.atMs + RETRY_MS - nowMs;
  const action = facts.isTesting || pauseMs > 0 ? "await-test" : "start-test";
  return { action, waitsFor, retryInMs: Math.max(pauseMs, SETTLE_MS) };
}

/**
 * The hosts that have failed a path test. Only pairs within a site count, because traffic between sites is already encrypted.
 *
 * @param sites the site of each host that has to pass
 */
export function failedHosts(
  { directions, verdicts }: Pick<NetworkCheck, "directions" | "verdicts">,
  sites: ReadonlyMap<Id, string>,
): readonly Id[] {
  // An aborted check has no verdicts, and proves nothing.
  if (directions === 0) {
    const bySite = Map.groupBy(sites.keys(), (id) => sites.get(id));
    return [...bySite.values()].filter(({ length }) => length > 1).flat();
  }
  const failed = verdicts.filter(({ from, to, small, full }) =>
    sites.has(from) && sites.get(from) === sites.get(to) &&
    (small.outcome !== "ok" || full.outcome !== "ok")
  );
  return [...new Set(failed.flatMap(({ from, to }) => [from, to]))];
}
