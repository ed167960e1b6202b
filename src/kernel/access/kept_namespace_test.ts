import assert from "node:assert/strict";
import { KeptNamespace } from "./kept_namespace.ts";

Deno.test("a setting that changes between a reading and its end is read again", () => {
  const names = ["net/ipv4/ip_forward"];
  let value = "0";
  const host = { readSysctls: () => new Map([[names[0], value]]) };
  const kept = new KeptNamespace({ host }, { groups: [], isNews: () => false });
  const isRightAfter = (written: string) => {
    kept.begin("aim");
    const observed = kept.readSettings(names);
    value = written;
    kept.complete(names, observed);
    kept.poll();
    return kept.isRightFor("aim");
  };
  assert.deepEqual(["0", "1"].map(isRightAfter), [true, false]);
});
