/**
 * The time of the light members. It stands still while their process is behind with its work. A real host has a CPU to itself,
 * so it does not time out because a thousand others were served first. Time that is spent waiting for a manager counts in full.
 *
 * @module
 */
import timers from "node:timers";
import { type Clock, TurnBudget } from "../../../src/base/mod.ts";
import { systemClock } from "../../../src/lib/sys/mod.ts";

/** Maximum number of timers in one turn of the event loop. After a thousand, no connection would be served for seconds. */
const PER_TURN = 32;
/** How far the process may be behind before its clock stands still. */
const BEHIND_MS = 200;
/** How often to look for timers that are due. */
const LOOK_MS = 4;

/** The timers of each millisecond. None may run early: a task that repeats on a beat would run again and again. */
const waiting = new Map<number, Set<() => void>>();
/** The first millisecond whose timers have not all run. */
let nextMs = Math.floor(systemClock.monotonicMs());
let lostMs = 0;
const budget = new TurnBudget(timers, PER_TURN, runSome);
Deno.unrefTimer(setInterval(runSome, LOOK_MS));

function ownMs(): number {
  const trueMs = systemClock.monotonicMs();
  lostMs = Math.max(lostMs, trueMs - nextMs - BEHIND_MS);
  return trueMs - lostMs;
}

function runSome(): void {
  for (const nowMs = ownMs(); nextMs <= nowMs; waiting.delete(nextMs++)) {
    const due = waiting.get(nextMs);
    for (const timer of due ?? []) {
      if (!budget.hasRoom) return;
      budget.spend();
      due?.delete(timer);
      timer();
    }
  }
}

function schedule(delayMs: number, callback: () => void): () => void {
  const dueMs = Math.ceil(ownMs() + Math.max(1, delayMs));
  const due = waiting.get(dueMs) ?? new Set();
  const timer = () => callback();
  waiting.set(dueMs, due.add(timer));
  return () => {
    if (due.delete(timer) && due.size === 0) waiting.delete(dueMs);
  };
}

/** Resolves when the work that was due before has been done. */
export function inTurn(): Promise<void> {
  return new Promise((resolve) => schedule(0, resolve));
}

/** For how long the time has stood still in all. */
export function standstillMs(): number {
  return lostMs;
}

/** The clock of one member. Hosts boot at different times, so their beats do not fall together. */
export function ownClock(): Clock {
  const uptimeMs = Math.random() * 60_000;
  return { nowMs: () => systemClock.nowMs(), monotonicMs: () => uptimeMs + ownMs(), schedule };
}
