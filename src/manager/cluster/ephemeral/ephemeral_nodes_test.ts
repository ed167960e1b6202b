import assert from "node:assert/strict";
import { commit, newCsr } from "../testing/plane.ts";
import { ABLE, group, WAITS } from "../testing/scaling_group.ts";

Deno.test("silent ephemeral nodes are removed together, even if they never reported", async () => {
  await using scene = await group("a", "b", "alive");
  const { cluster, node, join, pass } = scene;
  const { id } = await cluster.encrypted("bank");
  for (const name of ["a", "b", "alive"]) await cluster.endpoint(id, node(name).id);
  await join("mute");
  await pass(5, "b", "alive");
  await pass(290, "alive");
  assert.deepEqual(cluster.removed, []);
  await pass(60, "alive");
  assert.deepEqual([...cluster.plane.state.nodes.values()], [node("first"), node("alive")]);
  assert.equal(cluster.plane.state.keysOf(id).epochs[0].epoch, 2, "one rotation");
  const events = cluster.plane.state.events().filter(({ action }) => action === "removed");
  assert.deepEqual(events.map(({ object }) => object.name).sort(), ["a", "b", "mute"]);
});

Deno.test("a node that returns just after its deadline gets the full time again", async () => {
  await using scene = await group("a");
  await scene.pass(305);
  await scene.pass(5, "a");
  await scene.pass(295);
  assert(scene.node("a"));
  await scene.pass(40);
  assert(!scene.node("a"));
});

Deno.test("a new leader, a recovery and a wrong clock remove nobody", async () => {
  await using scene = await group("a");
  const { clock, cluster, node, pass } = scene;
  for (const interrupt of [() => cluster.restart(), () => cluster.recover()]) {
    await pass(200);
    clock.jump(86_400_000);
    await interrupt();
  }
  await pass(5);
  clock.jump(86_400_000);
  await pass(285);
  assert(node("a"));
  clock.jump(-5 * 86_400_000);
  await pass(50);
  assert(!node("a"));
});

Deno.test("a manager that was frozen neither removes nor displaces anybody", async () => {
  await using scene = await group("a");
  scene.clock.pass(3_600_000);
  await scene.pass(30);
  await assert.rejects(scene.join("a"), WAITS);
  assert.equal(scene.obstacle("a"), "outage");
});

Deno.test("removals pause while most permanent workers are silent, and a little longer", async () => {
  await using scene = await group("a");
  const { cluster, node, pass, obstacle } = scene;
  for (const name of ["p", "q", "r"]) await cluster.member(name, "worker", ABLE);
  await pass(5, "p", "q", "r");
  await pass(350, "p");
  await pass(110, "p", "q");
  assert.equal(obstacle("a"), "outage");
  await pass(50, "p", "q");
  assert.deepEqual([node("a"), cluster.removed.length], [undefined, 1]);
});

Deno.test("a manager that hears nobody removes nobody, until a host keeps trying to join", async () => {
  await using scene = await group("a", "b");
  await scene.pass(350);
  assert.equal(scene.obstacle("a"), "outage");
  for (let attempt = 0; attempt < 4; attempt++) {
    await assert.rejects(scene.join("c", { site: "a", newSite: false }), /No host in the site a/);
    await scene.pass(45);
  }
  assert.equal(scene.cluster.removed.length, 2);
});

Deno.test("an ephemeral router stays until its route is gone", async () => {
  await using scene = await group("a");
  const { cluster, node, join, pass, obstacle } = scene;
  const route = { networkId: (await cluster.network("shop")).id, prefix: "192.168.7.0/24" };
  await commit(cluster.plane, cluster.manager, {
    kind: "route.add",
    body: { ...route, nodeId: node("a").id, via: null },
  });
  await pass(350);
  assert.equal(obstacle("a"), "routes");
  await assert.rejects(join("a"), /has routes or devices/);
  await commit(cluster.plane, cluster.manager, { kind: "route.delete", body: route });
  await pass(35);
  assert(!node("a"));
});

Deno.test("a join displaces only nodes of its token that have been silent for a minute", async () => {
  await using scene = await group("a", "b");
  const { cluster, newToken, node, join, pass } = scene;
  const old = [node("a").id, node("b").id];
  const atB = { site: "b", facts: { ...node("b").facts, hostname: "a" } };
  await pass(55);
  await assert.rejects(join("a", atB), WAITS);
  await pass(5);
  await assert.rejects(join("a", atB, await newToken()), /joined with a different token/);
  await assert.rejects(join("a", { site: "c" }, await cluster.token()), WAITS);
  await assert.rejects(join("first"), { code: "node-exists" });
  const repeatable = { ...atB, csr: newCsr() };
  const { nodeId } = await join("a", repeatable);
  assert.equal((await join("a", repeatable)).nodeId, nodeId);
  assert.deepEqual(cluster.removed, old);
});

Deno.test("a node that is connected, slow or looking for the new leader is not displaced", async () => {
  await using scene = await group("a");
  const { cluster, node, join, pass } = scene;
  await pass(70);
  const stream = await cluster.plane.leader().openStream(
    node("a").id,
    new AbortController().signal,
  );
  await assert.rejects(join("a"), WAITS);
  await stream.cancel();
  await cluster.restart();
  await pass(115);
  await assert.rejects(join("a"), WAITS);
  await pass(15);
  await join("a", { labels: { "agent.link": "metered" } });
  await pass(5, "a");
  await pass(115);
  await assert.rejects(join("a"), WAITS);
});

Deno.test("a permanent host waits for a freed address, and then gets it", async () => {
  await using scene = await group("a", "b");
  const { cluster, node, join, pass } = scene;
  await cluster.member("p", "worker", ABLE);
  const token = await cluster.token();
  const atA = { site: "a", facts: { ...node("a").facts, hostname: "db" } };
  for (let attempt = 0; attempt < 10; attempt++) {
    await assert.rejects(join("db", atA, token), {
      ...WAITS,
      message: /unreachable for 5 minutes/,
    });
    await pass(30, "p");
  }
  await pass(30, "p");
  await join("db", atA, token);
  assert.equal(node("db").removeAfterMs, undefined);
  assert.equal(
    scene.obstacle("b"),
    "group",
    "the address says nothing about the rest of the group",
  );
});
