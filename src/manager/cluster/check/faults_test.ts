import assert from "node:assert/strict";
import type { ProbeOutcome } from "../../../model/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { keepingLogger, type LogLine } from "../testing/plane.ts";
import { Faults } from "./faults.ts";

const SHOP = "shop's id";

function setUp() {
  const lines: LogLine[] = [];
  const off = new Set<string>();
  const members = new Set(["one", "two", "three"]);
  const state = {
    nodes: new Map(),
    networks: new Map([[SHOP, { name: "shop" }]]),
    nodesOfNetwork: () => [...members],
  } as unknown as ClusterState;
  const faults = new Faults({
    logger: keepingLogger(lines),
    state: () => state,
    isConnected: (nodeId) => !off.has(nodeId),
  });
  const find = (from: string, to: string, outcome: ProbeOutcome, full = outcome) => {
    const verdict = (one: ProbeOutcome) => ({ outcome: one, reason: one === "ok" ? null : one });
    faults.take(SHOP, { from, to, small: verdict(outcome), full: verdict(full) });
    faults.settle();
  };
  const logged = () => lines.splice(0).map(({ level, fields }) => `${level} ${fields.blame}`);
  return { faults, find, logged, off, members };
}

Deno.test("a fault is logged once, reported to both hosts, and forgotten when it is mended", () => {
  const { faults, find, logged } = setUp();
  find("two", "one", "ok");
  find("one", "two", "firewall");
  find("one", "two", "firewall");
  assert.deepEqual(logged(), ["warn firewall"]);
  for (const host of ["one", "two"]) {
    assert.deepEqual(faults.linesFor(host), [{
      outcome: "firewall",
      text: "shop, one to two: firewall",
    }]);
  }
  assert.deepEqual(faults.linesFor("three"), []);
  find("one", "two", "ok", "mtu");
  assert.deepEqual(faults.linesFor("one"), [{ outcome: "mtu", text: "shop, one to two: mtu" }]);
  find("one", "two", "ok");
  assert.deepEqual(logged(), ["warn mtu", "info undefined"]);
  assert.deepEqual([faults.of(SHOP), faults.linesFor("one")], [[], []]);
});

Deno.test("a busy host keeps its faults; one that is off, or has left the network, has none", () => {
  const { faults, find, off, members } = setUp();
  find("one", "two", "firewall");
  find("one", "two", "not-checked");
  assert.equal(faults.of(SHOP).length, 1);
  off.add("two");
  find("one", "two", "not-checked");
  assert.deepEqual([faults.of(SHOP), faults.linesFor("one")], [[], []]);
  find("one", "three", "firewall");
  members.delete("three");
  faults.prune();
  assert.deepEqual([faults.of(SHOP), faults.linesFor("one")], [[], []]);
});
