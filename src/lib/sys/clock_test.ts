import assert from "node:assert/strict";
import { systemClock } from "./clock.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

const fired = (delayMs: number) =>
  new Promise<void>((resolve) => {
    systemClock.schedule(delayMs, resolve);
  });

Deno.test("the wall clock is in whole milliseconds, the other never goes back", async () => {
  assert(Number.isInteger(systemClock.nowMs()));
  const before = systemClock.monotonicMs();
  await fired(2);
  assert(systemClock.monotonicMs() > before);
});

Deno.test("what is cancelled is not called, and leaves no timer", sanitized, async () => {
  const cancel = systemClock.schedule(1, () => assert.fail("cancelled"));
  cancel();
  cancel();
  await fired(5);
});

Deno.test("a delay longer than a timer can be does not fire at once", sanitized, async () => {
  const cancel = systemClock.schedule(90 * 86_400_000, () => assert.fail("90 days are not over"));
  await fired(5);
  cancel();
});

Deno.test("it fires when all of a long delay is over", () => {
  const { setTimeout: timeout } = globalThis;
  const { now } = performance;
  let nowMs = 1000;
  const delays: number[] = [];
  const waiting: (() => void)[] = [];
  let calls = 0;
  try {
    performance.now = () => nowMs;
    // A clock that jumps to the end of each timer.
    Object.assign(globalThis, {
      setTimeout: (callback: () => void, delayMs: number) => {
        delays.push(delayMs);
        waiting.push(() => {
          nowMs += delayMs;
          callback();
        });
      },
    });
    systemClock.schedule(2 ** 32, () => calls++);
    for (const end of waiting) end();
  } finally {
    performance.now = now;
    Object.assign(globalThis, { setTimeout: timeout });
  }
  // Two timers reach the second in which the delay ends, and the third waits for the rest.
  assert.deepEqual(delays, [2 ** 31 - 1, 2 ** 31 - 295, 296]);
  assert.equal(nowMs, 1000 + 2 ** 32);
  assert.equal(calls, 1);
});

Deno.test("who cuts long work by delays of 0 lets sockets have their turn", sanitized, async () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  const [near, far] = await Promise.all([
    Deno.connect({ hostname: "127.0.0.1", port }),
    listener.accept(),
  ]);
  const SLICES = 50;
  let [echoes, isOver] = [0, false];
  const answer = async () => {
    const byte = new Uint8Array(1);
    while (await far.read(byte) !== null) await far.write(byte);
  };
  const ask = async () => {
    const byte = new Uint8Array(1);
    for (; !isOver; echoes++) {
      await near.write(byte);
      await near.read(byte);
    }
    near.close();
  };
  const talk = Promise.all([ask(), answer()]);
  for (let slice = 0; slice < SLICES; slice++) {
    const end = systemClock.monotonicMs() + 2;
    while (systemClock.monotonicMs() < end);
    await fired(0);
  }
  isOver = true;
  await talk;
  for (const closed of [far, listener]) closed.close();
  assert(echoes >= SLICES / 2, `${echoes} answers have come in ${SLICES} slices`);
});

Deno.test("the UTC offset follows daylight saving time and a new time zone", async () => {
  // A process of its own, because other tests share this one's environment.
  const code = `import { utcOffsetMinutes } from "${import.meta.resolve("./clock.ts")}";
    console.log(["EST5EDT,M3.2.0,M11.1.0", "IST-5:30"].map((zone) => {
      Deno.env.set("TZ", zone);
      return ["2027-01-15", "2027-07-15"].map((day) => utcOffsetMinutes(Date.parse(day)));
    }).join());`;
  const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["eval", code] }).output();
  assert.equal(new TextDecoder().decode(stdout), "-300,-240,330,330\n");
});
