import assert from "node:assert/strict";
import { requireListed, requireListedSettings, SERVICE_FIELDS } from "./fields.ts";

const limits = { networks: ["pr-*"] };

Deno.test("a field that nobody has listed is refused, unless it repeats its current value", () => {
  const refusal = /not allowed to set "future"/;
  assert.throws(
    () => requireListedSettings({ limits, tables: { level: 15 } }, undefined, { future: 1 }),
    refusal,
  );
  const check = (current) =>
    requireListed(limits, SERVICE_FIELDS, { asked: { future: 1 }, current, at: "" });
  assert.throws(() => check(undefined), refusal);
  assert.throws(() => check({ future: 2 }), refusal);
  check({ future: 1 });
});
