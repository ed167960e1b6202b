import assert from "node:assert/strict";
import { withBadLine } from "./bad_line.ts";
import { blame, OK } from "./diagnose_pair.ts";

function reasonOf(path, full, small = OK) {
  const end = (id, other, path) => ({
    nodeId: id,
    hostname: id,
    peers: new Map([[other, { far: { path } }]]),
  });
  const cloud = end("cloud", "shop", { way: "direct", roundTripMs: 20 });
  return withBadLine({ small, full }, end("shop", "cloud", path), cloud).full.reason;
}

Deno.test("a congested line replaces inferred causes, and leaves those with evidence", () => {
  const path = { way: "direct", roundTripMs: 3040 };
  for (const outcome of ["route", "firewall", "not-checked"]) {
    assert.match(reasonOf(path, blame(outcome, "guess")), /cloud and shop is congested.* 3\.0 s/);
    assert.equal(reasonOf({ ...path, roundTripMs: 600 }, blame(outcome, "guess")), "guess");
  }
  for (const probe of [OK, blame("key", "no key"), blame("mtu", "a lower size passes")]) {
    assert.equal(reasonOf(path, probe), probe.reason);
  }
});

Deno.test("a path that carried frames and is gone at the end of a check has dropped out", () => {
  const [gone, blocked] = [{ way: "none", roundTripMs: null }, blame("firewall", "blocked")];
  assert.match(reasonOf(gone, blame("route", "offload")), /dropped out/);
  assert.equal(reasonOf(gone, blocked, blocked), "blocked");
});
