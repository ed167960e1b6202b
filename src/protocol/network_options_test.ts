import assert from "node:assert/strict";
import {
  Level,
  NETWORK_OPTIONS,
  optionChangesOf,
  optionsOf,
  projectedOptionsOf,
  withoutOptions,
} from "./mod.ts";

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

Deno.test("no restricting option is newer than the programs that read `extendedNetworks`", () => {
  for (const { what, level, isRestriction } of Object.values(NETWORK_OPTIONS)) {
    assert.ok(!isRestriction || level <= Level.rules, `${what}: see protocol/projection.ts`);
  }
});
