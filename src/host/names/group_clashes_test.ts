import assert from "node:assert/strict";
import type { Projection } from "../../model/mod.ts";
import { groupClashes } from "./group_clashes.ts";

/** As the node `here` sees them. Each endpoint is its node and its aliases. */
function clashesOf(...endpoints: readonly string[]): readonly string[] {
  const all = endpoints.map((text) => text.split(" "))
    .map(([nodeId, ...aliases]) => ({ name: null, nodeId, aliases }));
  const projection = { node: { id: "here" }, networks: [{ name: "shop", endpoints: all }] };
  return groupClashes(projection as unknown as Projection)
    .map((fault) => `${fault.subject}: ${Object.values(fault.arguments).at(-1)}`);
}

Deno.test("only the host of the first allocation reports a group that two jobs have", () => {
  assert.deepEqual(clashesOf("here web a-web", "there web b-web"), ["web: a-web, b-web"]);
  assert.deepEqual(clashesOf("there web a-web", "here web b-web"), []);
});

Deno.test("one job in two namespaces is a clash of both short names", () => {
  assert.deepEqual(clashesOf("here web a-web", "here web a-web test-a-web"), [
    "a-web: a-web, test-a-web",
    "web: a-web, test-a-web",
  ]);
});

Deno.test("allocations of one group, and containers that share an alias, are no clash", () => {
  assert.deepEqual(clashesOf("here web a-web", "there web a-web"), []);
  assert.deepEqual(clashesOf("here web 0123456789ab", "there web ba9876543210", "here web"), []);
});
