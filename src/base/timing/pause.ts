import type { Clock } from "../ports.ts";

/** Resolves after `delayMs`, or as soon as `signal` aborts. */
export function pause(
  clock: Pick<Clock, "schedule">,
  delayMs: number,
  signal?: AbortSignal,
): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const end = () => {
      cancel();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const cancel = clock.schedule(delayMs, end);
    signal?.addEventListener("abort", end);
  });
}
