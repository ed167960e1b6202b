import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { PlainRates } from "./plain_rates.ts";

/** The network with the name `n` sends `n` times the present count, and receives half of that. */
function scene(networkCount: number) {
  const clock = new HandClock();
  const networks = Array.from({ length: networkCount }, (_, at) => (
    { id: `id${at}`, name: `${at}`, encryption: null }
  ));
  let count = 0;
  const read = (name: string) => ({ sentBytes: count * +name, receivedBytes: count * +name / 2 });
  const meter = new PlainRates(read, clock);
  return async (afterMs: number, newCount: number) => {
    clock.pass(afterMs);
    count = newCount;
    meter.take(networks);
    await new Promise((resolve) => setTimeout(resolve));
    return meter.take(networks);
  };
}

Deno.test("a plain network's rate is the growth between two readings; idle and reset counts give none", async () => {
  const ratesAfter = scene(2);
  assert.deepEqual(await ratesAfter(0, 5000), []);
  assert.deepEqual(await ratesAfter(4000, 5400), [
    { networkId: "id1", sentBytesPerSecond: 100, receivedBytesPerSecond: 50 },
  ]);
  assert.deepEqual(await ratesAfter(4000, 10), []);
});

Deno.test("a reading from before a pause gives no rate", async () => {
  const ratesAfter = scene(2);
  await ratesAfter(0, 0);
  assert.equal((await ratesAfter(3000, 3000)).length, 1);
  assert.deepEqual(await ratesAfter(60_000, 9e9), []);
});

Deno.test("a host on 100 plain networks reports the 16 busiest", async () => {
  const ratesAfter = scene(100);
  await ratesAfter(0, 0);
  const rates = await ratesAfter(3000, 3000);
  assert.deepEqual([rates.length, rates[0]?.networkId], [16, "id99"]);
});
