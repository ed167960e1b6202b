import assert from "node:assert/strict";
import { HandClock } from "../../../../base/testing/clock.ts";
import { factsOf, reportOf } from "../../testing/plane.ts";
import { Presence } from "../presence.ts";
import { findServing } from "./serving_endpoints.ts";

Deno.test("an endpoint serves while its host reports its workload, also through restarts and elections", () => {
  const clock = new HandClock();
  const presence = new Presence(clock);
  const endpoints = [["web", "a"], ["reserved", "a"], ["down", "b"]]
    .map(([id, nodeId]) => ({ id, nodeId }));
  let serving = null;
  const report = (applied: string | null, ...attached: string[]) =>
    presence.record("a", reportOf(factsOf("a"), { applied, attached }));
  const after = (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      clock.pass(1_000);
      serving = findServing([[{}, endpoints]], { presence, isOut: () => false }, serving);
    }
    return [...serving];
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
});
