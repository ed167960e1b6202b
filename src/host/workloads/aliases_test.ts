import assert from "node:assert/strict";
import { Level } from "../../protocol/mod.ts";
import { possibleAliases } from "./aliases.ts";

Deno.test("a container loses an alias with a dot only if the leader has named a lower level", async () => {
  const at = (level: number, knowsLevel: boolean, ...aliases: readonly string[]) =>
    possibleAliases(aliases, { level, knowsLevel, send: () => Promise.resolve() });
  assert.deepEqual(await at(Level.names, true, "a.example", "b"), ["a.example", "b"]);
  assert.deepEqual(await at(Level.gateway, true, "a.example", "b"), ["b"]);
  assert.deepEqual(await at(Level.gateway, false, "b"), ["b"]);
  await assert.rejects(at(Level.gateway, false, "a.example"), { code: "unavailable" });
});
