/** Only the control plane fails: hosts go on working, but the leader no longer hears them. */
import assert from "node:assert/strict";
import { Level } from "../../../protocol/mod.ts";
import { commit, factsOf } from "../testing/plane.ts";
import { TestReader } from "../testing/reader.ts";
import { ABLE, group, WAITS } from "../testing/scaling_group.ts";

const OLD = { ...ABLE, featureLevel: Level.tenants };

/** A group with a workload on each host, beside the permanent worker `p`, which always reports. */
async function serving(names: string[], { peer = ABLE, own = ABLE, isShared = true } = {}) {
  const scene = await group();
  const { cluster, node } = scene;
  await cluster.member("p", "worker", peer);
  const shop = await cluster.network("shop");
  const attach = (name: string) => cluster.endpoint(shop.id, node(name).id);
  const launch = async (name: string, token?) => {
    await scene.join(name, { facts: factsOf(name, own) }, token);
    await attach(name);
    scene.working.add(name);
  };
  if (isShared) await attach("p");
  for (const name of names) await launch(name);
  await scene.connect("p");
  const pass = (seconds: number, ...alive: string[]) => scene.pass(seconds, "p", ...alive);
  await pass(5, ...names);
  const elect = async () => {
    await cluster.restart();
    await scene.connect("p");
  };
  return { ...scene, attach, launch, pass, elect };
}

Deno.test("a host that answers a peer is kept and reported, and a terminated one is removed", async () => {
  await using scene = await serving(["a", "b", "stopped", "alive"]);
  scene.working.delete("b");
  await scene.pass(60, "alive");
  assert.deepEqual(["a", "b"].map(scene.obstacle), ["answering", undefined]);
  await scene.pass(600, "alive");
  assert.deepEqual(["a", "stopped"].map(scene.obstacle), ["answering", "answering"]);
  assert.deepEqual([scene.node("b"), scene.cluster.removed.length], [undefined, 1]);

  await scene.pass(5, "a", "alive");
  assert.equal(scene.obstacle("a"), undefined);
});

/** The host `a` shares a network with `p` and five later peers, all of which report. */
async function crowded() {
  const scene = await serving(["a"]);
  const peers = ["q", "r", "s", "t", "db"];
  for (const name of peers) {
    await scene.cluster.member(name, "worker", ABLE);
    await scene.attach(name);
    await scene.connect(name);
  }
  await scene.pass(5, "a", ...peers);
  return { ...scene, pass: (seconds) => scene.pass(seconds, ...peers) };
}

Deno.test("a host that answers only its last peer is neither removed nor displaced", async () => {
  await using scene = await crowded();
  scene.underlay.connects = (peer) => peer === "db";
  await scene.pass(60);
  await assert.rejects(scene.join("a"), { ...WAITS, message: /still answers its peers/ });
  scene.asked.length = 0;
  await scene.pass(300);
  assert.equal(scene.obstacle("a"), "answering");
  assert.deepEqual(new Set(scene.asked), new Set(["p", "q", "r", "db"]));
});

Deno.test("a host is kept if its last peer regains contact just before the timeout", async () => {
  await using scene = await crowded();
  scene.underlay.connects = () => false;
  await scene.pass(290);
  assert.equal(scene.asked.filter((name) => name === "db").length, 1);
  scene.underlay.connects = (peer) => peer === "db";
  await scene.pass(60);
  assert.equal(scene.obstacle("a"), "answering");
  scene.working.clear();
  await scene.pass(335);
  assert(!scene.node("a"));
});

Deno.test("a sweep covers every network in bounded probes, and a joining host waits for its end", async () => {
  await using scene = await crowded();
  const { cluster, node } = scene;
  const hosts = ["p", "q", "r", "s", "t", "db", "a"];
  for (let number = 0; number < 60; number++) {
    const network = await cluster.network(`net${number}`);
    for (const name of hosts) await cluster.endpoint(network.id, node(name).id);
  }
  // Networks are probed from the newest to the oldest.
  const { id } = cluster.plane.state.networkByName("shop");
  scene.underlay.connects = (peer, networkId) => peer === "db" && networkId === id;
  const orders = [];
  while (scene.obstacle("a") !== "answering") {
    await assert.rejects(scene.join("a"), WAITS);
    await scene.pass(5);
    orders.push(scene.asked.splice(0).length);
    assert(orders.length < 20, "the sweep ends");
  }
  assert.deepEqual(orders.filter((count) => count > 0).length, 3);
  assert(Math.max(...orders) <= 3 * 8 + 256);
});

Deno.test("a group of one stays while it answers, and goes a whole timeout after its last reply", async () => {
  await using scene = await serving(["a"]);
  await scene.pass(400);
  scene.working.clear();
  await scene.pass(270);
  assert(scene.node("a"));
  await scene.pass(70);
  assert(!scene.node("a"));
});

Deno.test("a whole group that answers no peer is removed", async () => {
  await using scene = await serving(["a", "b"]);
  scene.working.clear();
  await scene.pass(335);
  assert.equal(scene.cluster.removed.length, 2);
});

Deno.test("a host that answers is not displaced, but a terminated one is after a minute", async () => {
  await using scene = await serving(["a", "b"]);
  scene.working.delete("b");
  await scene.pass(60);
  await scene.join("b");
  await scene.pass(120);
  await assert.rejects(scene.join("a"), { ...WAITS, message: /still answers its peers/ });
  assert.equal(scene.cluster.removed.length, 1);
});

Deno.test("a host on a metered link is not displaced between its silence and its first probe", async () => {
  await using scene = await serving([]);
  await scene.join("a", { labels: { "agent.link": "metered" } });
  await scene.attach("a");
  scene.working.add("a");
  await scene.pass(5, "a");
  while (scene.obstacle("a") !== "answering") {
    await assert.rejects(scene.join("a"), WAITS);
    await scene.pass(5);
  }
});

Deno.test("a new leader probes too, and hosts that report cause no probe", async () => {
  await using scene = await serving(["a", "alive"]);
  await scene.pass(120, "a", "alive");
  assert.deepEqual(scene.asked, []);
  await scene.elect();
  await scene.pass(400, "alive");
  assert.equal(scene.obstacle("a"), "answering");
});

Deno.test("a new leader removes a terminated group that it has never heard", async () => {
  await using scene = await serving(["a", "b"]);
  scene.working.clear();
  await scene.pass(30);
  await scene.elect();
  await scene.pass(335);
  assert.equal(scene.cluster.removed.length, 2);
});

const noEcho = {
  hostFaults: [{ code: "no-echo", subject: "shop", arguments: { reason: "none" } }],
};

const INCONCLUSIVE = {
  "the network has only the group": () => serving(["a", "b"], { isShared: false }),
  "the peer is of 0.8.0": () => serving(["a", "b"], { peer: OLD }),
  "the group is of 0.8.0": () => serving(["a", "b"], { own: OLD }),
  "the group's kernels lack the module": async () => {
    const scene = await serving(["a", "b"]);
    for (const name of ["a", "b"]) await scene.report(name, noEcho);
    return scene;
  },
  "the group cannot know the peer's endpoint": async () => {
    const scene = await serving(["a", "b"], { isShared: false });
    await scene.attach("p");
    return scene;
  },
  "only an earlier leader heard that the module is missing": async () => {
    const scene = await serving(["a", "b"]);
    for (const name of ["a", "b"]) await scene.report(name, noEcho);
    await scene.elect();
    return scene;
  },
  "the peer's endpoint is newer than an earlier leader's last contact": async () => {
    const scene = await serving(["a", "b"], { isShared: false });
    await scene.pass(30);
    await scene.attach("p");
    await scene.elect();
    return scene;
  },
};

for (const [condition, begin] of Object.entries(INCONCLUSIVE)) {
  Deno.test(`if ${condition}, a silent group stays until it is replaced`, async () => {
    await using scene = await begin();
    scene.working.clear();
    await scene.join("other", {}, await scene.newToken());
    await scene.pass(350, "other");
    assert.deepEqual(["a", "b"].map(scene.obstacle), ["group", "group"]);
    const hasPeer = !/only the group|peer is of/.test(condition);
    assert.equal(scene.asked.includes("p"), hasPeer);
    await scene.launch("c");
    await scene.pass(155, "other", "c");
    assert.equal(scene.cluster.removed.length, 2);
  });
}

Deno.test("without a probe, one silent host of a group goes after its timeout", async () => {
  await using scene = await serving(["a", "b"], { isShared: false });
  await scene.pass(335, "b");
  assert(!scene.node("a"));
});

Deno.test("when a silent group returns, its slowest host has time to reconnect", async () => {
  await using scene = await serving(["a", "b"], { isShared: false });
  await scene.pass(400);
  await scene.pass(110, "a");
  await scene.pass(60, "a", "b");
  assert.deepEqual(scene.cluster.removed, []);
});

Deno.test("without a probe, a group of one stays if it may carry traffic, until its address is reused", async () => {
  await using scene = await serving(["a"], { isShared: false });
  await scene.join("idle", {}, await scene.newToken());
  await scene.pass(350);
  assert.deepEqual([scene.obstacle("a"), scene.node("idle")], ["group", undefined]);
  await scene.join("c", { site: "a", facts: { ...scene.node("a").facts, hostname: "c" } });
  assert(!scene.node("a"));
});

Deno.test("a lone entry host of an ingress port stays, unless it has stopped its workloads", async () => {
  await using scene = await serving([]);
  const { cluster } = scene;
  const port = { mode: "ingress", protocol: "tcp", hostAddress: null, hostPort: 80, port: 80 };
  const { id } = cluster.plane.state.networkByName("shop");
  await cluster.endpoint(id, scene.node("p").id, "web", { ports: [port] });
  await scene.join("a");
  await scene.join("drained", {}, await scene.newToken());
  const ids = [await scene.attach("drained")];
  await scene.pass(5, "drained");
  await commit(cluster.plane, cluster.manager, { kind: "endpoints.delete", body: { ids } });
  await scene.pass(350);
  assert.deepEqual([scene.obstacle("a"), scene.node("drained")], ["group", undefined]);
});

Deno.test("a silent group does not keep the hosts of a new token out of its site", async () => {
  await using scene = await serving(["a"], { isShared: false });
  const token = await scene.newToken();
  await scene.pass(350);
  for (let attempt = 0; attempt < 4; attempt++) {
    const joining = scene.join("c", { site: "a", newSite: false }, token);
    await assert.rejects(joining, /No host in the site a/);
    await scene.pass(40);
  }
  assert(!scene.node("a"));
});

Deno.test("hosts answer echoes on a network while it has an ephemeral host", async () => {
  await using scene = await serving([]);
  const { cluster, node } = scene;
  const isMarked = async () => {
    const stream = await TestReader.open(cluster, node("p").id);
    return (await stream.projection()).networks[0].hasEphemeralHosts;
  };
  assert.equal(await isMarked(), undefined);
  await scene.launch("a");
  assert.equal(await isMarked(), true);
  await commit(cluster.plane, cluster.manager, { kind: "node.remove", body: { id: node("a").id } });
  assert.equal(await isMarked(), undefined);
});
