import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import type { CheckCause, PeerPath, ProbeOutcome, Share } from "../../../model/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { keepingLogger } from "../testing/plane.ts";
import { CheckSchedule } from "./check_schedule.ts";
import { CheckScope, NO_FAR_PAIRS } from "./check_scope.ts";
import { Coverage } from "./coverage.ts";
import type { CheckedEnd } from "./diagnose_pair.ts";
import { Faults } from "./faults.ts";
import { ownSiteProposer } from "./own_site.ts";
import { reportedPaths } from "./reported_paths.ts";

const SAMPLING = { start: 0, faults: [], isConnected: () => true };

const DIRECT = { way: "direct", relayId: null, roundTripMs: 1 } as const;

/** Hosts on the network `shop`. A host's site is its name without the number, and the first one is the manager. */
function stateOf(...names: readonly string[]) {
  const nodes = new Map(names.map((id, at) => [id, {
    id,
    index: at + 1,
    role: at === 0 ? "manager" : "worker",
    labels: {},
    site: id.replace(/\d/, ""),
    facts: { hostname: id, vtepAddress: "192.168.1.2", encryption: "ok", featureLevel: 5 },
  }]));
  let revision = 0;
  const fields = {
    nodes,
    get revision() {
      return revision++;
    },
    level: 5,
    settings: { siteMtuBytes: 1400 },
    networks: new Map([["shop", { name: "shop" }]]),
    hasSharedNetworks: true,
    nodesOfNetwork: () => names,
    networksOfNode: () => ["shop"],
  };
  return fields as typeof fields & ClusterState;
}

/** A schedule with real faults, and the far pairs that its checks try. */
function setUp() {
  const state = stateOf("cloud1", "cloud2", "home1", "office1");
  const clock = new HandClock();
  const ports = { clock, state: () => state, isConnected: () => true };
  const faults = new Faults({ ...ports, logger: keepingLogger([]) });
  const paths = new Map<string, readonly PeerPath[]>();
  const tried = new Set<string>();
  const schedule = new CheckSchedule({
    ...ports,
    isUpToDate: () => true,
    pathsOf: (id) => paths.get(id) ?? [],
    checks: {
      faults,
      coverage: new Coverage(clock),
      isBusy: () => false,
      prune: () => faults.prune(),
      start: (id, _, nodeIds, far) => {
        const scope = new CheckScope(state, id, nodeIds, far, SAMPLING);
        for (const one of scope.participants) {
          for (const other of scope.partOf(one).farPeers ?? []) {
            assert(scope.partOf(other).farPeers?.includes(one), "both ends get the order");
            tried.add([one, other].sort().join(" "));
          }
        }
      },
    },
  });
  schedule.begin();
  const during = (ms: number): string[] => {
    tried.clear();
    clock.pass(ms);
    return [...tried].sort();
  };
  const find = (cause: CheckCause, small: ProbeOutcome, full = small): number => {
    const [one, other] = [small, full].map((outcome) => ({ outcome, reason: outcome }));
    assert(one !== undefined && other !== undefined);
    faults.take(
      "shop",
      { from: "home1", to: "office1", small: one, full: other, path: DIRECT },
      cause,
    );
    return faults.of("shop").length;
  };
  return { state, faults, paths, schedule, during, find, [Symbol.dispose]: () => schedule.close() };
}

Deno.test("a new leader checks each far pair once, and idle ones then take no turns", () => {
  using scene = setUp();
  assert.equal(scene.during(5_000).length, 5);
  assert.deepEqual(scene.during(600_000), []);
  const busy = (nodeId: string): PeerPath[] => [{ ...DIRECT, nodeId, isIdle: false }];
  scene.paths.set("home1", busy("office1")).set("office1", busy("home1"));
  assert.deepEqual(scene.during(120_000), ["home1 office1"]);
});

Deno.test("far pairs are checked again after a change of a host, or of an MTU", () => {
  using scene = setUp();
  scene.during(5_000);
  scene.schedule.changed("cloud2");
  assert.deepEqual(scene.during(5_000), ["cloud2 home1", "cloud2 office1"]);
  Object.assign(scene.state.settings, { siteMtuBytes: 1300 });
  assert.equal(scene.during(5_000).length, 5);
  Object.assign(scene.state.networks.get("shop"), { mtuBytes: 1200 });
  assert.equal(scene.during(5_000).length, 5);
});

Deno.test("a host that is alone in its site gets no order for a turn", () => {
  const state = stateOf("cloud1", "cloud2", "home1");
  const scope = new CheckScope(state, "shop", ["cloud1", "home1"], NO_FAR_PAIRS, SAMPLING);
  assert.deepEqual(scope.participants, ["cloud1", "cloud2"]);
});

Deno.test("an unasked loss between sites is a fault when a second check of only that pair has it, too", () => {
  using scene = setUp();
  const { find, during } = scene;
  during(5_000);
  assert.equal(find("new-pair", "route"), 0);
  assert.deepEqual(during(10_000), ["home1 office1"]);
  assert.equal(find("fault", "ok"), 0);
  assert.deepEqual(during(30_000), []);
  assert.deepEqual([find("changed", "route"), find("fault", "route")], [0, 1]);
  assert.deepEqual(during(10_000), ["home1 office1"]);
  assert.deepEqual([find("fault", "ok"), find("asked", "route")], [0, 1]);
  assert.deepEqual([find("fault", "ok"), find("new-pair", "ok", "mtu")], [0, 1]);
});

Deno.test("the few frames of a turn do not end a fault", () => {
  using scene = setUp();
  assert.deepEqual([scene.find("asked", "route"), scene.find("turn", "ok")], [1, 1]);
});

Deno.test("a far pair that could not be checked is tried again", () => {
  using scene = setUp();
  scene.during(5_000);
  assert.equal(scene.find("new-pair", "not-checked"), 0);
  assert.deepEqual(scene.during(10_000), ["home1 office1"]);
});

Deno.test("a change of site ends the faults of the old way", () => {
  using scene = setUp();
  assert.equal(scene.find("asked", "route"), 1);
  Object.assign(scene.state.nodes.get("home1") ?? {}, { site: "office" });
  scene.faults.prune();
  assert.deepEqual(scene.faults.of("shop"), []);
});

Deno.test("where ESP is dropped, the host that reaches fewer peers is to get a site of its own", () => {
  const end = (nodeId: string, ...shares: readonly Share[]) => {
    const peers = new Map(shares.map((small, at) => [`${at}`, { answered: { small } }]));
    return { nodeId, peers } as unknown as CheckedEnd;
  };
  const state = stateOf("lan1", "lan2", "lan3");
  const commands = (one: CheckedEnd, other: CheckedEnd) => [
    ...new Set([
      ownSiteProposer(state)(one, other)?.command,
      ownSiteProposer(state)(other, one)?.command,
    ]),
  ];
  const cutOff = commands(end("lan2", "none", "none"), end("lan3", "none", "all"));
  assert.deepEqual(cutOff, ["agent node update lan2 --new-site lan2"]);
  const pair = [end("lan1", "none"), end("lan3", "none")] as const;
  assert.deepEqual(commands(...pair), ["agent node update lan3 --new-site lan3"]);
  const facts = state.nodes.get("lan3")?.facts ?? {};
  Object.assign(facts, { hostname: "a;b" });
  assert.deepEqual(commands(...pair), ["agent node update lan3 --new-site a-b"]);
  Object.assign(facts, { featureLevel: 4 });
  assert.deepEqual(commands(...pair), [undefined]);
});

Deno.test("the list of paths has those that need a look first, and none to strangers or within a site", () => {
  const path = (nodeId: string, more: Partial<PeerPath> = {}): PeerPath => ({
    ...DIRECT,
    nodeId,
    isIdle: false,
    ...more,
  });
  const paths = [path("home1"), path("cloud2"), path("stranger"), path("office1", { way: "none" })];
  const state = stateOf("cloud1", "cloud2", "home1", "office1");
  const { items, total } = reportedPaths(state, (id) => id === "cloud1" ? paths : []);
  assert.deepEqual([total, ...items.map(({ to }) => to)], [2, "office1", "home1"]);
});
