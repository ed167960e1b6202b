import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { fsyncDirectory } from "../../lib/sys/mod.ts";
import { Watchdog } from "./watchdog.ts";

const MINUTE_MS = 60_000;

/** A process, and the countdown that systemd keeps for it. */
function watched(pace, forbidDumps = () => {}) {
  const timers = new HandClock();
  let [blockedMs, timeoutMs, deadlineMs, wasLate] = [0, Infinity, Infinity, false];
  const clock = {
    monotonicMs: () => timers.monotonicMs() + blockedMs,
    schedule: (...args) => timers.schedule(...args),
  };
  const isKilled = () => wasLate ||= clock.monotonicMs() >= deadlineMs;
  const notify = (state) => {
    isKilled();
    if (state !== "WATCHDOG=1") timeoutMs = /^WATCHDOG_USEC=(\d+)$/.exec(state)[1] / 1000;
    deadlineMs = clock.monotonicMs() + timeoutMs;
  };
  const watchdog = new Watchdog({ clock, notify, logger: { warn() {} } }, pace, forbidDumps);
  return {
    watchdog,
    timers,
    isKilled,
    block: (ms) => blockedMs += ms,
    [Symbol.dispose]: () => watchdog.close(),
  };
}

Deno.test("an agent is killed after two minutes without its event loop, and not before", () => {
  for (const [blockedMs, isKilled] of [[2 * MINUTE_MS, false], [2.2 * MINUTE_MS, true]]) {
    using agent = watched("slow");
    agent.watchdog.started();
    agent.timers.pass(60 * MINUTE_MS - 1);
    agent.block(blockedMs);
    assert.equal(agent.isKilled(), isKilled);
  }
});

Deno.test("a manager may wait for its unlock key and load a large snapshot, but not hang for ever", () => {
  using agent = watched("slow");
  agent.timers.pass(24 * 60 * MINUTE_MS);
  agent.block(14 * MINUTE_MS);
  assert(!agent.isKilled());
  agent.block(2 * MINUTE_MS);
  assert(agent.isKilled());
});

Deno.test("a start on probation must be complete in two minutes, even if the event loop runs", () => {
  using agent = watched("prompt");
  agent.timers.pass(2.2 * MINUTE_MS);
  assert(agent.isKilled());
});

Deno.test("slow writes in a row are no hang", () => {
  using agent = watched("slow");
  agent.watchdog.started();
  for (let write = 0; write < 5; write++) {
    agent.block(MINUTE_MS);
    fsyncDirectory(import.meta.dirname);
  }
  assert(!agent.isKilled());
});

Deno.test("the next program in the process inherits no watchdog", () => {
  const agent = watched("slow");
  agent.watchdog.started();
  agent.watchdog.close();
  agent.block(365 * 24 * 60 * MINUTE_MS);
  assert.deepEqual([agent.isKilled(), agent.timers.timers], [false, 0]);
});

Deno.test("a process that could dump core is not watched", () => {
  using agent = watched("prompt", () => assert.fail("Operation not permitted"));
  agent.watchdog.started();
  agent.block(24 * 60 * MINUTE_MS);
  assert(!agent.isKilled());
});

Deno.test("the kernel dumps no core of a watched process", async () => {
  const script = `import { Watchdog } from "${import.meta.resolve("./watchdog.ts")}";
    const { prctl } = Deno.dlopen("libc.so.6", { prctl: { parameters: ["i32"], result: "i32" } }).symbols;
    const PR_GET_DUMPABLE = 3;
    const notify = () => console.log(prctl(PR_GET_DUMPABLE));
    notify();
    new Watchdog({ notify }, "prompt");`;
  const { stdout } = await new Deno.Command(Deno.execPath(), {
    args: ["eval", script],
    env: { NO_COLOR: "1" },
  }).output();
  assert.equal(new TextDecoder().decode(stdout), "1\n0\n");
});
