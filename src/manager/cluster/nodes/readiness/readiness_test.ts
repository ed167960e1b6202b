import assert from "node:assert/strict";
import type { Id } from "../../../../base/mod.ts";
import { HandClock } from "../../../../base/testing/clock.ts";
import { OWN_LEVEL } from "../../../../protocol/mod.ts";
import { commit, factsOf, reportOf, type TestMember, TestPlane } from "../../testing/plane.ts";
import { TestReader } from "../../testing/reader.ts";
import { Readiness } from "./readiness.ts";

Deno.test("members learn which endpoints a silent host has, until it reports their workloads again", async () => {
  const clock = new HandClock();
  await using cluster = await TestPlane.found({ clock });
  const [living, dying] = [await cluster.member("living"), await cluster.member("dying")];
  const [shop, bank] = [await cluster.network("shop"), await cluster.network("bank")];
  const api = { aliases: ["api"] };
  const own = await cluster.endpoint(shop.id, living.id, undefined, api);
  const first = await cluster.endpoint(shop.id, dying.id, undefined, api);
  const second = await cluster.endpoint(shop.id, dying.id, undefined, api);
  await cluster.endpoint(shop.id, dying.id, "alone");
  await cluster.endpoint(bank.id, dying.id, undefined, api);
  const stream = await TestReader.open(cluster, living.id);
  let projection = await stream.projection();
  const report = ({ id, facts }: TestMember, received: string, ...attached: Id[]) =>
    cluster.plane.leader().report(id, reportOf(facts, { received, applied: received, attached }));
  const absentAfter = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      await report(living, projection.digest, own);
      clock.pass(1_000);
    }
    projection = await stream.projection();
    return projection.absent?.map(({ id }) => id);
  };
  assert.equal(projection.absent, undefined);
  await report(dying, "digest", first, second);
  assert.deepEqual(await absentAfter(10), [first, second].sort());
  await report(dying, "digest", first);
  assert.deepEqual(await absentAfter(1), [second]);
  await report(dying, "digest", first, second);
  assert.equal(await absentAfter(1), undefined);
});

Deno.test("members learn at once what a host says of its own replicas, and of no others", async () => {
  await using cluster = await TestPlane.found({ clock: new HandClock() });
  const [client, server] = [await cluster.member("client"), await cluster.member("server")];
  const shop = await cluster.network("shop");
  const foreign = await cluster.endpoint(shop.id, client.id, undefined, { aliases: ["api"] });
  const own = await cluster.endpoint(shop.id, server.id, undefined, { aliases: ["api"] });
  const lone = await cluster.endpoint(shop.id, server.id, undefined, { aliases: ["db"] });
  const stream = await TestReader.open(cluster, client.id);
  const { digest } = await stream.projection();
  const leader = cluster.plane.leader();
  await leader.report(client.id, reportOf(client.facts, { received: digest, attached: [foreign] }));
  const unready = [foreign, own, lone].map((id) => ({ id, reason: "unhealthy" as const }));
  await leader.report(server.id, reportOf(server.facts, { attached: [own, lone], unready }));
  assert.deepEqual((await stream.projection()).absent, [{ id: own, reason: "unhealthy" }]);
});

Deno.test("each check has its own verdict, which holds until its host gives a newer one", async () => {
  const newest = { featureLevel: OWN_LEVEL };
  await using cluster = await TestPlane.found({
    clock: new HandClock(),
    facts: factsOf("first", newest),
  });
  const server = await cluster.member("server", "worker", newest);
  const { id: networkId } = await cluster.network("shop");
  const id = await cluster.endpoint(networkId, server.id, undefined, { aliases: ["db", "db-ro"] });
  const [primary, replica] = ["http:8008/primary", "http:8008/replica"];
  for (const [name, path] of [["db", "/primary"], ["db-ro", "/replica"]]) {
    const terms = { name, ports: [{ protocol: "tcp", port: 5432 }], check: { port: 8008, path } };
    await commit(cluster.plane, cluster.manager, {
      kind: "service.set",
      body: { networkId, ...terms },
    });
  }
  const leader = cluster.plane.leader();
  const report = (more) =>
    leader.report(server.id, reportOf(server.facts, { attached: [id], ...more }));
  const failing = () =>
    leader.peek().unready(networkId)[0]?.checks.map((one) => `${one.check} ${one.state}`);
  assert.deepEqual(failing(), [`${primary} unchecked`, `${replica} unchecked`]);
  const checks = [{ check: primary, state: "check-failed" }, { check: replica, state: "ready" }];
  await report({ verdicts: [{ id, checks }] });
  assert.deepEqual(failing(), [`${primary} check-failed`]);
  // A restarted agent does not know the format level at first, and then has no results.
  for (const more of [{}, { verdicts: [] }]) {
    await report(more);
    assert.deepEqual(failing(), [`${primary} check-failed`]);
  }
  assert.deepEqual((await leader.read()).state.verdictOf(id), { id, checks });
});

Deno.test("the clients on each network of a replica learn of its verdict, whoever reads the lists first", async () => {
  const clock = new HandClock();
  await using cluster = await TestPlane.found({ clock });
  const server = await cluster.member("server");
  const [clients, networks, attached] = [[], [], []];
  for (const name of ["shop", "bank"]) {
    const [client, network] = [await cluster.member(name), await cluster.network(name)];
    await cluster.endpoint(network.id, client.id, undefined, { aliases: ["api"] });
    attached.push(await cluster.endpoint(network.id, server.id, undefined, { aliases: ["api"] }));
    clients.push(client.id);
    networks.push(network.id);
  }
  const told = new Set();
  // The server's projection has both networks, and is made as soon as the first has changed.
  const project = () => networks.map((id) => readiness.on(id));
  const readiness = new Readiness({
    clock,
    presence: { serves: () => true, isSilent: () => false },
    state: () => cluster.plane.leader().peek().state,
    store: async () => {},
    onChange(nodeIds) {
      for (const id of nodeIds) told.add(id);
      project();
    },
  });
  project();
  const unready = attached.map((id) => ({ id, reason: "unhealthy" as const }));
  readiness.heard(server.id, reportOf(server.facts, { attached, unready }));
  readiness.close();
  assert.deepEqual(told, new Set([server.id, ...clients]));
});
