/** How long a condition may take by default. Only a fault takes so long. */
const PATIENCE_MS = 60_000;
const PAUSE_MS = 20;
/** Maximum pause between two looks. Pauses grow, because on one CPU each look delays the awaited work. */
const LONGEST_PAUSE_MS = 200;

/**
 * Waits until `condition` returns something other than null, undefined and false, and returns that. An error counts
 * as "not yet", and is reported when the time is over.
 *
 * @throws {TypeError} for the result 0: a bare count would end the wait before anything has happened
 */
export async function waitFor<T>(
  what: string,
  condition: () => T | Promise<T>,
  patienceMs = PATIENCE_MS,
): Promise<Exclude<T, null | undefined | false>> {
  const beganMs = performance.now();
  for (;;) {
    let last: unknown;
    try {
      const value = await condition();
      if (value !== 0 && isSomething(value)) return value;
      last = value;
    } catch (error) {
      last = error;
    }
    if (last === 0) {
      throw new TypeError(`The condition for "${what}" returned 0. Compare the count`);
    }
    const waitedMs = performance.now() - beganMs;
    if (waitedMs > patienceMs) {
      throw new Error(`Waited ${patienceMs} ms in vain for: ${what} (at last: ${last})`, {
        cause: last,
      });
    }
    await pause(Math.min(LONGEST_PAUSE_MS, Math.max(PAUSE_MS, waitedMs / 10)));
  }
}

/** Waits between two looks at a condition, never instead of one. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

function isSomething<T>(value: T): value is Exclude<T, null | undefined | false> {
  return value !== null && value !== undefined && value !== false;
}
