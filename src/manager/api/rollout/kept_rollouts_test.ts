import assert from "node:assert/strict";
import { keptRollouts } from "./kept_rollouts.ts";

const fleet = (version, state = "running") => ({ version, state, labels: {} });
const ring = (version, state = "running") => ({ version, state, labels: { ring: "first" } });
const kept = (next, stored, hosts = ["upgraded", "unreachable", "unreachable"]) =>
  keptRollouts(next, stored, hosts.map((state) => ({ state }))).map(({ version }) => version);

Deno.test("the fleet's release stays until a newer one has taken its place", () => {
  assert.deepEqual(kept(ring("2"), [fleet("1")]), ["1"]);
  assert.deepEqual(kept(ring("3"), [ring("2", "stopped"), fleet("1")], ["failed"]), ["1"]);
  assert.deepEqual(kept(fleet("2"), [ring("2"), fleet("1")]), ["1"]);
  assert.deepEqual(kept(ring("3"), [fleet("2"), fleet("1")]), ["2"]);
  assert.deepEqual(kept(fleet("1"), [fleet("2")]), []);
});

Deno.test("signing the fleet's release again leaves a first ring alone", () => {
  assert.deepEqual(kept(fleet("1"), [ring("2"), fleet("1")]), ["2"]);
});

Deno.test("a rollout that is unfinished or cancelled ends with the next start", () => {
  assert.deepEqual(kept(ring("2"), [fleet("1")], ["upgraded", "trial", "waiting"]), []);
  assert.deepEqual(kept(ring("2"), [fleet("1")], ["unreachable"]), []);
  assert.deepEqual(kept(ring("3"), [fleet("2", "cancelled"), fleet("1", "cancelled")]), []);
});

Deno.test("a mostly finished rollout stays while stopped or paused, and supersedes no other", () => {
  for (const state of ["stopped", "paused"]) {
    const hosts = ["upgraded", "upgraded", "failed"];
    assert.deepEqual(kept(ring("3"), [fleet("2", state), fleet("1")], hosts), ["2", "1"]);
  }
});
