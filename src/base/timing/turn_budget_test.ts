import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import timers from "node:timers";
import { Slicer } from "./slicer.ts";
import { TurnBudget } from "./turn_budget.ts";

/** Longer than the shortest timer, as a turn with many requests is. */
const WORK_MS = 2;

Deno.test("a socket is read between two turns of work, although the runtime is never idle", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const sender = connect(server.address().port, "127.0.0.1").setNoDelay(true);
  const [[receiver]] = await Promise.all([once(server, "connection"), once(sender, "connect")]);
  let [sent, read, mostUnread] = [0, 0, 0];
  receiver.on("data", ({ length }) => read += length);
  let isBusy = true;
  const keepBusy = () => isBusy && timers.setImmediate(keepBusy);
  keepBusy();
  const done = Promise.withResolvers<void>();
  const work = () => {
    mostUnread = Math.max(mostUnread, sent - read);
    if (sent++ === 40) return done.resolve();
    sender.write("x");
    timers.setImmediate(() => timers.setImmediate(hold));
    budget.spend();
  };
  const budget = new TurnBudget(timers, 1, work);
  work();
  await done.promise;
  isBusy = false;
  sender.destroy();
  receiver.destroy();
  await once(server.close(), "close");
  // The kernel may take a moment to deliver a byte.
  assert.ok(mostUnread <= 4, `${mostUnread} turns of work have passed a socket by`);
});

Deno.test("long work in slices takes turns with the work that waits for a budget", async () => {
  let [nowMs, slices, turns] = [0, 0, 0];
  const slicer = new Slicer({
    nowMs: () => nowMs,
    monotonicMs: () => nowMs += 100,
    schedule: (_delayMs, callback) => (timers.setImmediate(callback), () => {}),
  });
  const budget = new TurnBudget(timers, 1, () => ++turns < 10 && budget.spend());
  budget.spend();
  for (; turns < 10; slices++) await slicer.pause();
  assert.ok(slices <= 2 * turns, `${slices} slices beside ${turns} turns`);
});

function hold(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, WORK_MS);
}
