import assert from "node:assert/strict";
import { searchAddresses } from "./address_search.ts";
import { clock } from "../testing/cluster.ts";

Deno.test("a search whose time ends as the name server answers still names a cause", async () => {
  // In each order of the two within one turn of the event loop.
  for (let delay = 0; delay < 8; delay++) {
    let timeOut = () => {};
    const search = searchAddresses({ id: null, addresses: ["manager.example:7443"] }, {
      clock: { ...clock, schedule: (_, run) => (timeOut = run, () => {}) },
      lookUp: () => Promise.resolve(["192.0.2.1"]),
      sight: () => new Promise(() => {}),
    }, { timeoutMs: 1000, signal: new AbortController().signal });
    for (let turn = 0; turn < delay; turn++) await Promise.resolve();
    for (let step = 0; step < 4; step++) timeOut();
    await assert.rejects(search, { code: "timeout", message: /within 1 second/ });
  }
});
