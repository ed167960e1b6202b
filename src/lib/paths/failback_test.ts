import assert from "node:assert/strict";
import { Failback } from "./failback.ts";

const [DSL, MOBILE] = ["192.0.2.1:19998", "192.0.2.2:19998"];

/** Runs for an hour on the backup uplink. `uplinkOf` gets the number of each probe. */
function run(uplinkOf: (probe: number) => string) {
  const failback = new Failback();
  failback.addressChanged("192.0.2.2", 0);
  let probes = 0;
  for (let nowMs = 0; nowMs < 3_600_000 && !failback.isStale(MOBILE); nowMs += 1_000) {
    if (failback.takeProbe(MOBILE, nowMs)) failback.answered(uplinkOf(probes++), nowMs);
  }
  return { failback, probes };
}

Deno.test("a host whose address has never changed does not probe", () => {
  assert(!new Failback().takeProbe(DSL, 1e12));
});

Deno.test("an address is stale after three new flows have taken another, and the search ends", () => {
  const { failback, probes } = run(() => DSL);
  assert.deepEqual([probes, failback.isStale(MOBILE), failback.isStale(DSL)], [3, true, false]);
  assert.deepEqual([failback.isUnderWay(60_000), failback.isUnderWay(700_000)], [true, false]);
});

Deno.test("probes back off while new flows take the same uplink", () => {
  const { failback, probes } = run(() => MOBILE);
  assert.deepEqual([probes, failback.isStale(MOBILE)], [15, false]);
});

Deno.test("a router that balances its uplinks makes no address stale", () => {
  assert(!run((probe) => probe % 5 === 1 ? MOBILE : DSL).failback.isStale(MOBILE));
});
