import assert from "node:assert/strict";
import { eventually } from "../../base/testing/clock.ts";
import { commit, factsOf, reportOf } from "../../manager/cluster/testing/plane.ts";
import { joinableDigest, OWN_LEVEL } from "../../protocol/mod.ts";
import { JoinableManager } from "../testing/cluster.ts";
import { JoinableNetworks } from "./joinable_networks.ts";

const { signal } = new AbortController();

Deno.test("a host learns of new, recreated and newly allowed networks without a request, and a new leader sends changes too", async () => {
  const facts = { featureLevel: OWN_LEVEL };
  await using manager = await JoinableManager.start({ facts });
  const { cluster } = manager;
  await manager.plane.leader().report(cluster.founded.nodeId, reportOf(factsOf("first", facts)));
  await eventually(() => manager.plane.state.level === OWN_LEVEL);
  let [requests, streams] = [0, 0];
  manager.intercept = async (request, _principal, next) => {
    const { pathname } = new URL(request.url);
    const answer = await next();
    if (pathname.endsWith("/networks")) requests++;
    if (pathname.endsWith("/projection") && answer.ok) streams++;
    return answer;
  };
  const { agent } = await manager.join("one", { facts });
  await agent.ready;
  await agent.joinableNetworks(signal);
  let heard = [];
  agent.watchJoinableNetworks(async () => heard = await agent.joinableNetworks(signal));
  const hears = (...networks) =>
    eventually(() =>
      heard.map(({ id }) => id).join() === networks.map(({ id }) => id).sort().join()
    );
  const write = (kind, body) => commit(cluster.plane, cluster.manager, { kind, body });

  const first = await cluster.network("shop");
  await hears(first);
  await write("network.delete", { id: first.id });
  const shop = await cluster.network("shop");
  await hears(shop);

  const allowedNodes = { ids: [], labels: { zone: "safe" } };
  const id = cluster.plane.newId();
  const bank = await write("network.create", { id, name: "bank", labels: {}, allowedNodes });
  const mail = await cluster.network("mail");
  await hears(shop, mail);
  await write("node.update", { id: agent.record.nodeId, labels: allowedNodes.labels });
  await hears(shop, mail, bank);
  assert.equal(requests, 1);

  await cluster.restart();
  await eventually(() => streams === 2);
  await write("network.delete", { id: mail.id });
  await hears(shop, bank);
});

/** Lists of networks with one-letter ids, and a leader whose list and last answer the test sets. */
function setUp() {
  const listOf = (ids) => [...ids].map((id) => ({ id }));
  const digestOf = (ids) => joinableDigest(listOf(ids));
  const leader = { has: "a", announced: "a", requests: 0 };
  const networks = new JoinableNetworks(
    () => (leader.requests++, Promise.resolve(listOf(leader.has))),
    () => digestOf(leader.announced),
  );
  return {
    leader,
    networks,
    list: async () => (await networks.list("announced", signal)).map(({ id }) => id).join(""),
    /** The leader adds a network, and sends that change. */
    add(id) {
      const since = digestOf(leader.has);
      leader.has += id;
      networks.take({ since, digest: digestOf(leader.has), changed: listOf(id), removed: [] });
    },
  };
}

Deno.test("a late answer to a report causes no request, but a change that was missed between two streams does", async () => {
  const { leader, networks, list, add } = setUp();
  await list();
  add("b");
  add("c");
  leader.announced = "ab";
  assert.deepEqual([await list(), leader.requests], ["abc", 1]);

  leader.has = "ab";
  networks.streamOpened();
  assert.deepEqual([await list(), leader.requests], ["ab", 2]);
});

Deno.test("a host asks for its list if a change does not fit it, or overtakes the answer", async () => {
  const { leader, list, add } = setUp();
  const asking = list();
  add("b");
  await asking;
  assert.equal(await list(), "ab");

  leader.has += "c";
  add("d");
  assert.equal(await list(), "abcd");
});
