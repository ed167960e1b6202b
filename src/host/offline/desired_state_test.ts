import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { keepingLogger } from "../../base/testing/logger.ts";
import { PINS_FILES } from "../files/mod.ts";
import { DesiredState } from "./desired_state.ts";

const KEYS = { slot: 0, epochs: [{ epoch: 1, secret: "hush" }], holders: [], upTo: 0 };
const WEB = { id: "e", name: "web", aliases: [], ports: [], nodeId: "here", ip: "10.64.0.2" };

function projectionOf(incarnation, encryption) {
  const network = { id: "n", name: "shop", vni: 1, subnet: "10.64.0.0/24", mtuBytes: 1400 };
  return {
    ...{ v: 2, clusterId: "c", incarnation, generation: 0, addressPool: "", goneUpTo: 0 },
    ...{ plainVxlanPort: 1, ingress: [], ingressHosts: [], retained: [], installed: [] },
    node: { id: "here", index: 1, vtepAddress: "192.0.2.1", bootKey: null },
    networks: [{ ...network, port: 1, unguardedNodes: [], encryption, endpoints: [WEB] }],
    digest: incarnation,
  };
}

function newDirectory() {
  const files = new Map();
  const write = (name, bytes) => files.set(name, bytes);
  const remove = (name) => files.delete(name);
  return { read: (name) => files.get(name) ?? null, write, replace: write, remove };
}

/** Runs one agent process that takes one projection, and returns the network that the kernel gets. */
function runAgent(files, projection, onPinsNeeded) {
  let desired;
  const places = { uses: new Map(), spares: [], localEndpoints: () => [], projectionChanged() {} };
  const state = new DesiredState({
    files,
    onPinsNeeded,
    runFiles: newDirectory(),
    clock: new HandClock(),
    logger: keepingLogger([]),
    record: { clusterId: "c", nodeId: "here", incarnation: { id: projection.incarnation } },
    boot: { kernel: "boot" },
    addresses: {},
    bootKeys: { publicKey: null, pair: null, projected() {} },
    store: { isMarked: true, mark() {} },
    overlay: { status: {}, setDesired: (given) => desired = given },
  }, { places: () => places, isRefused: () => false });
  state.take(projection, 1);
  state.close();
  return desired.networks[0];
}

for (const lost of [["projection.json"], PINS_FILES]) {
  Deno.test(`the kernel is told to block a network that a restore made plain, even without ${lost[0]}`, () => {
    const files = newDirectory();
    assert.equal(runAgent(files, projectionOf("old", null)).isReverted, undefined);
    runAgent(files, projectionOf("old", KEYS));
    for (const name of lost) assert(files.remove(name));
    assert.equal(runAgent(files, projectionOf("new", null)).isReverted, true);
  });
}

Deno.test("a host says that it needs its pins before it stores the projection that they overrule", () => {
  const [files, stored] = [newDirectory(), []];
  const note = () => stored.push(files.read("projection.json"));
  runAgent(files, projectionOf("old", KEYS), note);
  files.remove("projection.json");
  runAgent(files, projectionOf("new", null), note);
  assert.deepEqual(stored, [null]);
  assert.notEqual(files.read("projection.json"), null);
});

Deno.test("a host stores no overruled projection while a program without pins could return", () => {
  const files = newDirectory();
  runAgent(files, projectionOf("old", KEYS));
  files.remove("projection.json");
  const refuse = () => assert.fail("Cannot delete");
  assert.throws(() => runAgent(files, projectionOf("new", null), refuse), /Cannot delete/);
  assert.equal(files.read("projection.json"), null);
});
