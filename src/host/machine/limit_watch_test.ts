import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { LimitWatch, type LimitWatchOptions, readThreadMs } from "./limit_watch.ts";

/** A watch over namespaces that track these numbers of 1,000 connections, and over a thread with this share. */
function setUp(users = { host: () => null, gateway: () => null }) {
  const clock = new HandClock();
  const machine = { host: 0, gateway: 0, threadShare: 0, threadMs: 0, leads: true, open: 0 };
  const open = (
    name: "host" | "gateway",
  ) => (machine.open++, { name, close: () => machine.open-- });
  const host = {
    openHostNamespace: () => open("host"),
    openNamed: () => open("gateway"),
    readSysctls: ({ name }: ReturnType<typeof open>, [count, most]: string[]) =>
      new Map([[count, `${machine[name]}`], [most, "1000"]]),
  } as unknown as LimitWatchOptions["host"];
  const watch = new LimitWatch({
    host,
    clock,
    overlay: { connectionUsers: { findLargest: (place) => Promise.try(users[place]) } },
    leads: () => machine.leads,
    threadMs: () => machine.threadMs,
  });
  const after = (seconds: number) => {
    for (let left = seconds; left > 0; left -= 10) {
      watch.faults();
      clock.pass(10_000);
      machine.threadMs += 10_000 * machine.threadShare;
    }
    return watch.faults().map((fault) => `${fault.code} ${Object.values(fault.arguments)}`);
  };
  return { machine, after };
}

Deno.test("a connection table is named from 80 %, in the host and in its gateway", () => {
  const { machine, after } = setUp();
  machine.host = 799;
  assert.deepEqual(after(10), []);
  machine.host = 800;
  assert.deepEqual(after(10), ["connection-table-filling 80%"]);
  Object.assign(machine, { host: 0, gateway: 970 });
  assert.deepEqual(after(10), ["connection-table-filling 90%"]);
  assert.equal(machine.open, 0);
});

Deno.test("the largest user of a full table is named, if it has a large part", async () => {
  let share = 0.87;
  const { machine, after } = setUp({
    host: () => ({ network: "zeta", workload: "box", share }),
    gateway: () => ({ network: "acme", workload: "crawler", share }),
  });
  const users = async () => {
    after(60);
    await new Promise((resolve) => setTimeout(resolve));
    return after(10).filter((one) => one.startsWith("connection-table-user"));
  };
  Object.assign(machine, { host: 900, gateway: 850 });
  assert.deepEqual(await users(), ["connection-table-user crawler,80%,1000"]);
  machine.gateway = 100;
  assert.deepEqual(await users(), ["connection-table-user box,80%,1000"]);
  share = 0.1;
  assert.deepEqual(await users(), []);
  share = 0.9;
  machine.host = 700;
  assert.deepEqual(await users(), []);
});

Deno.test("a leader's thread is named after five busy minutes, and not after a burst", () => {
  const { machine, after } = setUp();
  machine.threadShare = 1;
  assert.deepEqual(after(120), []);
  machine.threadShare = 0.1;
  assert.deepEqual(after(600), []);
  machine.threadShare = 0.75;
  assert.deepEqual(after(300), ["leader-busy 70%"]);
  machine.leads = false;
  assert.deepEqual(after(10), []);
});

Deno.test("the thread's time is the one that the scheduler has counted", () => {
  const scheduledMs = () =>
    Number(Deno.readTextFileSync("/proc/thread-self/schedstat").split(" ")[0]) / 1e6;
  const [before, read, later] = [scheduledMs(), readThreadMs(), scheduledMs()];
  assert(read > before - 50 && read < later + 50, `${before} ${read} ${later}`);
});
