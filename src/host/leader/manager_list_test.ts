import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { keepingLogger } from "../../base/testing/logger.ts";
import { ManagerList } from "./manager_list.ts";

Deno.test("the old address of a manager that has moved is no second manager, once its key is proven", () => {
  const witnesses = (ids: readonly string[], provenId: string | null) => {
    const managers = ids.map((id) => ({ id, address: `198.51.100.${id}:7443` }));
    return new ManagerList({ managers, clock: new HandClock(), logger: keepingLogger([]) })
      .witnessesOf("10.0.0.2:7443", provenId).known;
  };
  assert.deepEqual(witnesses(["1"], "1"), []);
  assert.deepEqual(witnesses(["1", "2"], "1"), ["198.51.100.2:7443"]);
  assert.deepEqual(witnesses(["1"], null), ["198.51.100.1:7443"]);
});
