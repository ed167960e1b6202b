import assert from "node:assert/strict";
import { ruleNotices } from "./rule_notices.ts";
import { network, NOW_MS } from "./testing/observation.ts";

const commands = (changes: Parameters<typeof network>[0]) =>
  [...ruleNotices({ nowMs: NOW_MS, networks: [network(changes)] })].map(({ command }) => command);

Deno.test("rules are named while their network is open, and only then", () => {
  assert.deepEqual(commands({ ruleCount: 1 }), ["agent network update shop --default count"]);
  assert.deepEqual(commands({}), []);
  assert.deepEqual(commands({ ruleCount: 1, defaultAction: "count" }), []);
  assert.deepEqual(commands({ ruleCount: 1, defaultAction: "deny" }), []);
});

Deno.test("a closed network without a rule is named", () => {
  assert.deepEqual(commands({ defaultAction: "deny" }), ["agent rule ls shop"]);
  assert.deepEqual(commands({ defaultAction: "count" }), []);
});
