import { type Cancel, type Clock, coalesceTimers } from "../../base/mod.ts";
import { libc } from "./libc.ts";

/** Maximum delay of a timer of the runtime: a longer one would fire at once. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;
/** Offset of `tm_gmtoff` in `struct tm` on 64-bit Linux. */
const TM_GMTOFF = 40;

/**
 * The machine's time. Delays are measured on the kernel's monotonic clock, which stops while the machine
 * is suspended. A caller that waits for a date has to check the date when the delay ends.
 *
 * A delay of 0 lets the rest of the program run during long work, see {@linkcode afterOthers}.
 */
export const systemClock: Clock = coalesceTimers({
  nowMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  schedule: (delayMs: number, callback: () => void): Cancel => {
    if (delayMs === 0) return afterOthers(callback);
    const end = performance.now() + delayMs;
    let timer: ReturnType<typeof setTimeout>;
    const wait = (restMs: number) => {
      timer = restMs <= LONGEST_TIMER_MS
        ? setTimeout(callback, restMs)
        : setTimeout(() => wait(end - performance.now()), LONGEST_TIMER_MS);
    };
    wait(delayMs);
    return () => clearTimeout(timer);
  },
});

/** How far the machine's local time is ahead of UTC. Unlike `Date`, localtime(3) notices a new time zone without a restart. */
export function utcOffsetMinutes(atMs: number): number {
  const time = libc.localtime(BigInt64Array.of(BigInt(Math.floor(atMs / 1000))));
  if (time === null) return 0;
  return Math.round(Number(new Deno.UnsafePointerView(time).getBigInt64(TM_GMTOFF)) / 60);
}

/**
 * Calls `callback` after the runtime has served its sockets. The runtime polls them when it is idle, and seldom
 * otherwise: between work slices of 3 ms with `setImmediate`, sockets waited up to 370 ms. A timer makes it idle,
 * but for 1 to 2 ms. A call off the thread that takes no time is faster: the runtime reads the sockets after the
 * first one, and answers after the second.
 */
function afterOthers(callback: () => void): Cancel {
  let isCancelled = false;
  void (async () => {
    await libc.schedYieldOffThread();
    await libc.schedYieldOffThread();
    if (!isCancelled) callback();
  })();
  return () => {
    isCancelled = true;
  };
}
