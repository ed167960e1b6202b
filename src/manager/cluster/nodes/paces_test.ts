import assert from "node:assert/strict";
import { present } from "../../../base/mod.ts";
import { eventually, HandClock } from "../../../base/testing/clock.ts";
import type { Node, NodeReport } from "../../../model/mod.ts";
import {
  joinableDigest,
  joinableOf,
  Level,
  OWN_LEVEL,
  StreamFrame,
} from "../../../protocol/mod.ts";
import { commit, factsOf, reportOf, TestPlane } from "../testing/plane.ts";
import { TestReader } from "../testing/reader.ts";
import { Paces } from "./paces.ts";

/** A cluster with one worker on a metered link. */
async function setUp() {
  const clock = new HandClock();
  const own = factsOf("first", { featureLevel: OWN_LEVEL });
  const cluster = await TestPlane.found({ clock, facts: own });
  const leader = () => cluster.plane.leader();
  await leader().report(cluster.founded.nodeId, reportOf(own));
  await eventually(() => cluster.plane.state.level === OWN_LEVEL);
  const { id, facts } = await cluster.member("edge", "worker", { featureLevel: OWN_LEVEL });
  const label = (labels: Node["labels"]) =>
    commit(cluster.plane, cluster.manager, { kind: "node.update", body: { id, labels } });
  await label({ "agent.link": "metered" });
  return {
    clock,
    cluster,
    id,
    facts,
    label,
    leader,
    report: (more: Partial<NodeReport> = {}) => leader().report(id, reportOf(facts, more)),
    isAlive: async () => (await leader().read()).liveness(id).alive,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

Deno.test("a slow host is alive for three of its reports, and keeps its stream for longer", async () => {
  await using scene = await setUp();
  const { clock, cluster, id, report, isAlive } = scene;
  const reader = await TestReader.open(cluster, id);
  await report({ received: (await reader.projection()).digest });
  for (const waitMs of [2_000, 40_000, 40_000]) {
    assert(await reader.isQuiet());
    clock.pass(waitMs - 1);
    assert(await reader.isQuiet());
    clock.pass(1);
    const { kind, header } = present(await reader.next() ?? undefined, "A frame");
    assert.deepEqual([kind, header.nextMs], [StreamFrame.heartbeat, 40_000]);
  }
  clock.pass(38_999);
  assert(await isAlive());
  clock.pass(1);
  assert(!await isAlive());
  clock.pass(20_000);
  while (await reader.next() !== null);
});

Deno.test("a host is judged by the pace that it was told, until it is told a different one", async () => {
  await using scene = await setUp();
  const { clock, cluster, id, report, label, isAlive } = scene;
  const reader = await TestReader.open(cluster, id);
  await report({ received: (await reader.projection()).digest });
  await label({});
  clock.pass(40_000);
  assert(await isAlive());
  assert.equal((await report()).nextReportMs, 3_000);
  clock.pass(10_000);
  assert(!await isAlive());
});

Deno.test("a new leader waits for a slow host as long as its predecessor did", async () => {
  await using scene = await setUp();
  await scene.cluster.restart();
  assert.equal((await scene.leader().read()).pace(scene.id).silenceMs, 121_000);
});

Deno.test("a host that has gone back, or waits for an address, is quick at once", async () => {
  await using scene = await setUp();
  const { cluster, facts, id, leader, report } = scene;
  const taken = (await cluster.member("other")).facts.vtepAddress;
  for (const change of [{ vtepAddress: taken }, { featureLevel: Level.sites }]) {
    await report();
    assert.equal((await leader().read()).pace(id).reportMs, 40_000);
    await report({ facts: { ...facts, ...change } });
    assert.equal((await leader().read()).pace(id).reportMs, 3_000);
  }
});

Deno.test("hosts that report together are spread over the period, in groups that stay", () => {
  const facts = factsOf("host", { featureLevel: Level.scale });
  const all = Array.from({ length: 1_000 }, (_, index) => (
    { id: `${index}`, index, role: "worker", labels: {}, facts } as Node
  ));
  const nodes = new Map(all.map((node) => [node.id, node]));
  const clock = new HandClock();
  const paces = new Paces(clock, () => ({ nodes, level: Level.scale }));
  clock.pass(123);
  const groups = Map.groupBy(all, (node) => paces.name(node, facts));
  assert.equal(groups.size, 57);
  for (const { length } of groups.values()) assert(length < 20, `${length} in one group`);
  // A timer may fire a little early. That must not cost a second report.
  const [waitMs, [early, late]] = present([...groups][0], "A group");
  clock.pass(waitMs - 2);
  assert.equal(paces.name(early, facts), 28_500);
  clock.pass(102);
  assert.equal(paces.name(late, facts), 28_400);
});

Deno.test("an unchanged report stands for the whole one that it names, and for no other", async () => {
  await using scene = await setUp();
  const { clock, cluster, id, leader, report } = scene;
  const unchanged = (since: number, number: number) =>
    leader().reportUnchanged(id, { v: 1, since, number, nowMs: clock.nowMs() });
  await report({ number: 1_000_000, attached: ["web"] });
  clock.pass(500_000);
  await unchanged(1_000_000, 1_000_001);
  const { liveness, contact } = await leader().read();
  assert.deepEqual([contact(id).silentForMs, [...liveness(id).attached]], [0, ["web"]]);
  assert.equal((await unchanged(1_000_000, 1_000_001)).seenBefore, 1_000_001, "a copy is noticed");
  await assert.rejects(unchanged(999_999, 1_000_002), { code: "not-found" });
  await cluster.restart();
  await assert.rejects(unchanged(1_000_000, 1_000_003), { code: "not-found" });
});

Deno.test("the digest in an answer is that of the networks which the host may join", async () => {
  await using scene = await setUp();
  const { cluster, id, label, report } = scene;
  const digest = async () => (await report()).networksDigest;
  const shop = await cluster.network("shop");
  const allowedNodes = { ids: [], labels: { zone: "safe" } };
  const body = { id: cluster.plane.newId(), name: "bank", labels: {}, allowedNodes };
  const bank = await commit(cluster.plane, cluster.manager, { kind: "network.create", body });
  await cluster.endpoint(shop.id, id);
  assert.equal(await digest(), joinableDigest([joinableOf(shop)]));
  await label({ zone: "safe" });
  assert.equal(await digest(), joinableDigest([bank, shop].map(joinableOf)));
  await commit(cluster.plane, cluster.manager, { kind: "network.delete", body: { id: bank.id } });
  assert.equal(await digest(), joinableDigest([joinableOf(shop)]));
});
