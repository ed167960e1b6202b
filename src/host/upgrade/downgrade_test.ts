import assert from "node:assert/strict";
import { keepingLogger } from "../../base/testing/logger.ts";
import { deleteLimitsIfDowngraded, deleteTunnelsIfDowngraded } from "./downgrade.ts";

Deno.test("a stopping agent deletes its tunnels only if the next program lacks devices", () => {
  const deleted = [];
  for (const next of ["0.5.0", "0.6.0", "0.7.0", "0.10.0", null]) {
    deleteTunnelsIfDowngraded({ deleteTunnels: () => deleted.push(next) }, keepingLogger([]), next);
  }
  assert.deepEqual(deleted, ["0.5.0", "0.6.0"]);
});

Deno.test("a tunnel that cannot be deleted is logged, and does not prevent the stop", () => {
  const lines = [];
  deleteTunnelsIfDowngraded(
    { deleteTunnels: () => assert.fail("busy") },
    keepingLogger(lines),
    "0.6.0",
  );
  assert.match(JSON.stringify(lines), /Cannot delete the tunnels/);
});

Deno.test("a stopping agent deletes its connection limits only if the next program lacks them", () => {
  const deleted = [];
  for (const next of ["0.7.0", "0.8.0", "0.10.0", null]) {
    deleteLimitsIfDowngraded({ deleteTables: () => deleted.push(next) }, keepingLogger([]), next);
  }
  assert.deepEqual(deleted, ["0.7.0"]);
});
