import timers from "node:timers";
import { type Clock, TurnBudget } from "../../../src/base/mod.ts";
import { systemClock } from "../../../src/lib/sys/mod.ts";

/** Maximum number of timers in one turn of the event loop. After a thousand, no connection would be served for seconds. */
const PER_TURN = 32;
/** How far the process may be behind before its clock stands still. */
const BEHIND_MS = 200;

/** The timers that are due, oldest first, each with the time at which it became due. */
const due = new Map<() => void, number>();
let lostMs = 0;
let readAtMs = systemClock.monotonicMs();
let turnAtMs = readAtMs;
const budget = new TurnBudget(timers, PER_TURN, runSome);

function ownMs(): number {
  const nowMs = systemClock.monotonicMs();
  const [oldestMs = nowMs] = due.values();
  const behindFromMs = Math.min(oldestMs, turnAtMs) + BEHIND_MS;
  lostMs += Math.max(0, nowMs - Math.max(readAtMs, behindFromMs));
  readAtMs = nowMs;
  return nowMs - lostMs;
}

function runSome(): void {
  for (const timer of due.keys()) {
    if (!budget.hasRoom) return;
    budget.spend();
    due.delete(timer);
    timer();
  }
}

Deno.unrefTimer(setInterval(() => {
  ownMs();
  turnAtMs = readAtMs;
}, BEHIND_MS / 2));

/**
 * The clock of the light members. It stands still while their process is behind with its work. A real host has a CPU to itself,
 * so it does not time out because a thousand others were served first. Time that is spent waiting for a manager counts in full.
 */
export const ownClock: Clock = {
  nowMs: () => systemClock.nowMs(),
  monotonicMs: ownMs,
  schedule(delayMs, callback) {
    const dueMs = ownMs() + delayMs;
    const timer = () => callback();
    const enqueue = () => {
      // A timer that is early stays out of the line. There it would keep the clock standing, and so stay early.
      const leftMs = dueMs - ownMs();
      if (leftMs >= BEHIND_MS) return void (cancel = systemClock.schedule(leftMs, enqueue));
      due.set(timer, systemClock.monotonicMs());
      runSome();
    };
    let cancel = systemClock.schedule(Math.max(1, delayMs), enqueue);
    return () => {
      cancel();
      due.delete(timer);
    };
  },
};
