/**
 * The time limit of a whole run.
 *
 * @module
 */
import { GRACE_MS } from "./capture.ts";

/** How long before the limit the jobs are stopped, so that they have exited and been cleaned up in time. */
const RESERVE_MS = GRACE_MS + 2000;

export interface Budget {
  /** Aborted when the time is up. */
  readonly signal: AbortSignal;
  remainingSeconds(): number;
}

/** A budget that counts from the start of this process. */
export function budgetOf(minutes: number): Budget {
  const remainingMs = (): number => Math.max(0, minutes * 60_000 - RESERVE_MS - performance.now());
  return {
    signal: AbortSignal.timeout(Math.floor(remainingMs())),
    remainingSeconds: () => remainingMs() / 1000,
  };
}

/** Waits for the setup of a run. @throws {Error} when the time is up first */
export function setUpWithin<T>(budget: Budget | undefined, setup: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const fail = (): void =>
      reject(new Error("the time ran out during setup; run it again, or allow more minutes"));
    setup.then(resolve, reject);
    budget?.signal.addEventListener("abort", fail);
    if (budget?.signal.aborted) fail();
  });
}
