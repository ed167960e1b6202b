import assert from "node:assert/strict";
import { networkPairKey } from "./check_scope.ts";
import { FarTurns, NearTurns } from "./turns.ts";

const names = (prefix, length) => Array.from({ length }, (_, at) => `${prefix}${at}`);
const group = (networkId, nodeIds) => ({ networkId, site: "", isEncrypted: false, nodeIds });

/** The number of different pairs in some turns, and the most that one host has in one turn. */
function take(count, next) {
  const turns = Array.from({ length: count }, next);
  const loads = turns.flatMap((
    pairs,
  ) => [...Map.groupBy(pairs.flatMap(({ pair }) => pair), String).values()]);
  return [
    new Set(turns.flat().map(networkPairKey)).size,
    Math.max(...loads.map((one) => one.length)),
  ];
}

Deno.test("n hosts cover all pairs of a network in n / 2 turns, with two peers in each", () => {
  for (const [hosts, networks] of [[3, 1], [4, 2], [7, 3], [8, 20], [26, 1], [32, 2], [70, 1]]) {
    const turns = new NearTurns();
    const groups = names("n", networks).map((id) => group(id, names("h", hosts)));
    const count = networks * Math.floor(hosts / 2) * Math.ceil(hosts / 32);
    const all = networks * hosts * (hosts - 1) / 2;
    assert.deepEqual(take(count, () => turns.next(groups, () => true)), [all, 2]);
  }
});

Deno.test("a turn takes 200 hosts of a large fleet, and no site starves", () => {
  const turns = new NearTurns();
  const groups = names("shop", 500).map((site) => ({
    ...group("pos", names(`${site}-`, 2)),
    site,
  }));
  assert.equal(turns.next(groups, () => true).length, 100);
  assert.deepEqual(take(5, () => turns.next(groups, () => true)), [500, 1]);
});

Deno.test("a hub checks six busy pairs between sites in a turn, and each in time", () => {
  const turns = new FarTurns();
  const busy = names("box", 30).map((box) => ({ networkId: "pos", pair: ["hub", box] }));
  assert.deepEqual(take(5, () => turns.next(busy)), [30, 6]);
});
