import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { ManagerKeys } from "./manager_keys.ts";

Deno.test("while earlier roots are exposed, only the newest one vouches for an unknown manager", async () => {
  const keys = new ManagerKeys(() => [], new HandClock());
  const isTaken = async (rootHash, exposure) =>
    await keys.screen({ id: "unknown", spkiHash: "key", rootHash }, "192.0.2.1:7443", exposure) ===
      null;
  const rotating = { isRootExposed: true, unexposedRoot: "new" };
  assert.equal(await isTaken("new", rotating), true);
  for (const root of ["old", "forged by the old one", null]) {
    assert.equal(await isTaken(root, rotating), false);
  }
  assert.equal(await isTaken("new", { isRootExposed: true }), false);
});
