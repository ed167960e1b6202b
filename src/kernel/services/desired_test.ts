import assert from "node:assert/strict";
import { planShares, planStickyShares } from "./desired.ts";

const [a1, a2, b1, c1] = ["a1", "a2", "b1", "c1"].map((ip) => ({ ip, nodeId: ip[0] }));

Deno.test("each backend is first once, and a repetition goes to a host that it has not tried", () => {
  assert.deepEqual(planShares([a1, a2, b1, c1]).map(String), [
    "a1,b1,c1",
    "a2,b1,c1",
    "b1,c1,a1",
    "c1,a1,b1",
  ]);
  assert.deepEqual(planShares([a1, a2]).map(String), ["a1,a2", "a2,a1"]);
});

Deno.test("a backend that is not preferred gets only repetitions", () => {
  assert.deepEqual(planShares([a1, b1], [b1]).map(String), ["b1,a1"]);
});

Deno.test("with affinity, a replica that goes moves only its own shares, and all have about as many", () => {
  const replicas = [2, 3, 4, 5].map((last) => ({ ip: `10.64.0.${last}`, nodeId: `host${last}` }));
  const firsts = (some) => planStickyShares(some).map(([ip]) => ip);
  const [before, after] = [firsts(replicas), firsts(replicas.slice(1).reverse())];
  assert.deepEqual(before.filter((ip, at) => ip !== after[at] && ip !== "10.64.0.2"), []);
  for (const { length } of Map.groupBy(before, (ip) => ip).values()) {
    assert(length > 40 && length < 88, `${length} of 256`);
  }
});
