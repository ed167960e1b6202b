import assert from "node:assert/strict";
import { isSameWorkload, workloadHostnameOf } from "./workloads.ts";

const COMMIT = "d7d01ab6c3f9";
const on = (name, aliases, workloadId?, nodeId = "host1") => ({
  name,
  aliases,
  workloadId,
  nodeId,
});

Deno.test("workload IDs decide, and only endpoints without one are guessed from their names", () => {
  for (
    const [what, one, other, expected] of [
      ["one ID", on("a", [], "w1"), on("b", [], "w1"), [true, true]],
      ["one ID on two hosts", on("a", [], "w1"), on("a", [], "w1", "host2"), [false, false]],
      ["a commit as an alias", on("a", [COMMIT], "w1"), on("b", [COMMIT], "w2"), [false, false]],
      ["one name", on("db", [], "w1"), on("db", [], "w2"), [false, false]],
      ["no names", on(null, [], "w1"), on(null, [], "w2"), [false, false]],
      ["an older host's short ID", on("a", [COMMIT]), on(null, [COMMIT]), [true, true]],
      ["its other container", on("a", [COMMIT]), on("a", ["0123456789ab"]), [false, false]],
      ["its name alone", on("db", []), on("db", [], "w1"), [false, true]],
      ["its Compose aliases", on("a", ["a", "web"]), on("a", ["a", "web"]), [true, true]],
    ]
  ) {
    const found = [false, true].map((trustsName) => isSameWorkload(one, other, { trustsName }));
    assert.deepEqual(found, expected, what);
  }
});

Deno.test("an alias behind a commit hash is taken for the hostname only on an older host", () => {
  const aliases = [COMMIT, "api"];
  assert.equal(workloadHostnameOf({ aliases }), "api");
  assert.equal(workloadHostnameOf({ aliases, workloadId: "w1" }), undefined);
  assert.equal(workloadHostnameOf({ aliases, workloadId: "w1", hostname: "db1" }), "db1");
});
