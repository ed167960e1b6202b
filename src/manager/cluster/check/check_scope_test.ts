import assert from "node:assert/strict";
import { METERED_LABEL } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { CheckScope, type FarScope, NO_FAR_PAIRS, type Sampling } from "./check_scope.ts";

/** The scope of a check of these hosts, among `h0` … on one network. `more` gives fields of a node. */
function scopeOf(
  count: number,
  nodeIds: readonly string[] | null,
  options: Partial<Sampling> & { far?: FarScope; more?: (number: number) => object } = {},
): CheckScope {
  const ids = Array.from({ length: count }, (_, number) => `h${number}`);
  const nodes = new Map(
    ids.map((id, at) => [id, { role: "worker", labels: {}, ...options.more?.(at) }]),
  );
  const state = { nodes, nodesOfNetwork: () => ids } as unknown as ClusterState;
  const sampling = { start: 0.5, faults: [], isConnected: () => true, ...options };
  return new CheckScope(state, "shop", nodeIds, options.far ?? NO_FAR_PAIRS, sampling);
}

Deno.test("a check of one host involves 32 peers, however large its network is", () => {
  const sizes = [10, 33, 34, 1_000].map((count) => scopeOf(count, ["h0"]).participants.length);
  assert.deepEqual(sizes, [10, 33, 33, 33]);
  assert.equal(
    scopeOf(1_000, ["h0", "h1", "h2"]).participants.length,
    35,
    "they share their peers",
  );
  assert.equal(scopeOf(100, null).participants.length, 100, "a person's check has all pairs");
});

Deno.test("both ends of a sampled pair name each other, and no order names its own host", () => {
  const scope = scopeOf(1_000, ["h0", "h500", "h501"]);
  for (const one of scope.participants) {
    const named = scope.partOf(one).nodeIds ?? assert.fail();
    assert.deepEqual(
      named.toSorted(),
      scope.participants.filter((other) => scope.has(other, one)).sort(),
    );
    assert(!named.includes(one));
  }
});

Deno.test("a sample has each peer with a fault, and otherwise only connected ones from its own place on", () => {
  const faults = [{ from: "h0", to: "h7" }];
  const scope = scopeOf(1_000, ["h0"], { faults, start: 0.99, isConnected: (id) => id !== "h991" });
  assert.deepEqual(["h7", "h990", "h991", "h1", "h500"].map((id) => scope.has("h0", id)), [
    true,
    true,
    false,
    true,
    false,
  ]);
  const many = Array.from({ length: 50 }, (_, at) => ({ from: "h0", to: `h${at + 1}` }));
  assert.equal(scopeOf(1_000, ["h0"], { faults: many }).participants.length, 51);
});

Deno.test("a new host wakes the paths to 32 hosts of other sites", () => {
  const far = { nodeIds: ["h0"], pairs: [] };
  const scope = scopeOf(1_000, ["h0"], { far, more: (number) => ({ site: `site${number}` }) });
  const { nodeIds, farPeers } = scope.partOf("h0");
  assert.deepEqual([nodeIds, farPeers?.length], [[], 32]);
});

Deno.test("a host on a metered link is a peer of a new host, and takes no part in a turn", () => {
  const more = (number: number) =>
    number === 2 ? { labels: { [METERED_LABEL.key]: METERED_LABEL.value } } : {};
  assert.deepEqual(scopeOf(3, ["h0"], { more }).participants, ["h0", "h1"]);
  assert(scopeOf(3, ["h0"], { more, far: { nodeIds: ["h0"], pairs: [] } }).has("h0", "h2"));
});
