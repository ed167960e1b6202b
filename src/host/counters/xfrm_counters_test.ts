import assert from "node:assert/strict";
import { XfrmCounters } from "./xfrm_counters.ts";

Deno.test("refused packets are counted from the start of the agent, and described in words", () => {
  let text: string | null = "XfrmInTmplMismatch\t3\nXfrmOutPolBlock\t0\nXfrmNew\t0\n";
  const counters = new XfrmCounters(() => text);
  assert.deepEqual(counters.refusals(), []);
  text = "XfrmInTmplMismatch\t3\nXfrmOutPolBlock\t12\nXfrmNew\t1\n";
  const [block, unknown, ...others] = counters.refusals();
  assert.deepEqual(others, []);
  assert.deepEqual([block?.name, block?.packets], ["XfrmOutPolBlock", 12]);
  assert.match(
    String(block?.meaning),
    /cleartext for an encrypted network was dropped/,
  );
  assert.match(String(unknown?.meaning), /xfrm_proc/);
  text = null;
  assert.deepEqual(counters.refusals(), []);
});

Deno.test("ESP probes are not counted as packets without a key", () => {
  let text = "XfrmInNoStates\t1\n";
  const counters = new XfrmCounters(() => text);
  text = "XfrmInNoStates\t4\n";
  assert.deepEqual(counters.refusals(3), []);
  assert.deepEqual(counters.refusals(2).map(({ packets }) => packets), [1]);
});

Deno.test("each counter of this kernel has a description", () => {
  const text = Deno.readTextFileSync("/proc/net/xfrm_stat");
  const zeros = text.replace(/\d+$/gm, "0");
  let shown = zeros;
  const counters = new XfrmCounters(() => shown);
  shown = zeros.replace(/0$/gm, "1");
  const refusals = counters.refusals();
  assert(refusals.length > 25);
  for (const { name, meaning } of refusals) {
    assert(!/xfrm_proc/.test(String(meaning)), String(name));
  }
});
