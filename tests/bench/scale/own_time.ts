import type { Clock } from "../../../src/base/mod.ts";
import { systemClock } from "../../../src/lib/sys/mod.ts";

/** How often the process looks whether it was held up. */
const LOOK_MS = 100;

let lostMs = 0;
let lookedAtMs = systemClock.monotonicMs();

function ownMs(): number {
  const nowMs = systemClock.monotonicMs();
  lostMs += Math.max(0, nowMs - lookedAtMs - 2 * LOOK_MS);
  lookedAtMs = Math.max(lookedAtMs, nowMs - 2 * LOOK_MS);
  return nowMs - lostMs;
}

Deno.unrefTimer(setInterval(() => {
  ownMs();
  lookedAtMs = systemClock.monotonicMs();
}, LOOK_MS));

/**
 * The clock of the light members. It stands still while their process is behind with its work. A real host has a CPU to itself,
 * so it does not time out because a thousand others were served first. Time that is spent waiting for a manager counts in full.
 */
export const ownClock: Clock = {
  nowMs: () => systemClock.nowMs(),
  monotonicMs: ownMs,
  schedule(delayMs, callback) {
    const dueMs = ownMs() + delayMs;
    const look = () => {
      const leftMs = dueMs - ownMs();
      if (leftMs < LOOK_MS) callback();
      else cancel = systemClock.schedule(leftMs, look);
    };
    let cancel = systemClock.schedule(delayMs, look);
    return () => cancel();
  },
};
