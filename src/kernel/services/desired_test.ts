import assert from "node:assert/strict";
import { planShares } from "./desired.ts";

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
