import assert from "node:assert/strict";
import { optionChangesOf, optionsOf, projectedOptionsOf, withoutOptions } from "./mod.ts";

Deno.test("a change names the options that it takes away, and a network has no field for them", () => {
  const change = {
    name: "a",
    subnet6: undefined,
    multicast: null,
    defaultAction: "allow",
  } as const;
  assert.deepEqual(optionChangesOf(change), { multicast: null, defaultAction: "allow" });
  assert.deepEqual(optionsOf(change), {});
  assert.deepEqual(withoutOptions(change), { name: "a" });
});

Deno.test("hosts get the default action only with the rules", () => {
  const projected = { subnet6: "fd00::/64", multicast: { packetsPerSecond: 5 } };
  assert.deepEqual(projectedOptionsOf({ ...projected, defaultAction: "deny" }), projected);
});
