import assert from "node:assert/strict";
import { timingFor } from "./timing.ts";

Deno.test("a small cluster elects after 0.6 s, a large one after 1.2 or 2.4 s, and far managers after 4.8 s at any size", () => {
  const electionMs = (members: number, isFar = false) => {
    const { tickMs, electionTicks } = timingFor({ members, isFar });
    return tickMs * electionTicks;
  };
  assert.deepEqual([3, 400, 401, 2_000, 2_001].map((members) => electionMs(members)), [
    600,
    600,
    1_200,
    1_200,
    2_400,
  ]);
  assert.deepEqual([electionMs(3, true), electionMs(5_000, true)], [4_800, 4_800]);
});
