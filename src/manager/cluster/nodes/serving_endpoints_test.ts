import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { factsOf, reportOf } from "../testing/plane.ts";
import { Presence } from "./presence.ts";
import { ServingEndpoints } from "./serving_endpoints.ts";

Deno.test("an endpoint serves while its host reports its workload, also through restarts and elections", () => {
  const clock = new HandClock();
  const presence = new Presence(clock);
  let changes = 0;
  const serving = new ServingEndpoints({
    clock,
    presence,
    endpoints: () => [{ id: "web", nodeId: "a" }, { id: "reserved", nodeId: "a" }, {
      id: "down",
      nodeId: "b",
    }],
    onChange: () => changes++,
  });
  const report = (applied: string | null, ...attached: string[]) =>
    presence.record("a", reportOf(factsOf("a"), { applied, attached }));
  const after = (seconds: number) => {
    for (let second = 0; second < seconds; second++) clock.pass(1_000);
    return [...serving.ids];
  };
  assert.deepEqual(after(1), ["web", "reserved", "down"]);
  report("digest", "web");
  assert.deepEqual(after(8), ["web", "down"]);
  // A restarted agent has not looked at its workloads yet.
  report(null);
  assert.deepEqual(after(9), ["web"]);
  assert.deepEqual(after(1), []);
  report(null);
  assert.deepEqual(after(1), []);
  report("digest", "web");
  assert.deepEqual(after(1), ["web"]);
  assert.equal(changes, 4);
  serving.close();
});
