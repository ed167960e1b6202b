import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { ClusterNetworks } from "./cluster_networks.ts";

Deno.test("the leader is asked once about an omitted network, and again only if that may have changed", async () => {
  const clock = new HandClock();
  const answers = { old: "deleted", vault: "present", lost: "unknown" };
  const leader = { list: [{ id: "shop" }], offline: null, asked: [] };
  const cluster = new ClusterNetworks({
    keptContainers: () => [],
    lendsSpares: () => false,
    offlineNetworks: () => leader.offline,
    announcedNetworks: () => leader.list ?? Promise.reject(new Error("no leader")),
    networkExistence: (id) => (leader.asked.push(id), answers[id]),
  }, clock);
  const asked = async () => {
    await cluster.refresh(new Set(["shop", ...Object.keys(answers)]), "announced");
    return leader.asked.splice(0).join(" ");
  };
  assert.equal(await asked(), "old vault lost");
  assert.deepEqual(Object.fromEntries(cluster.knowledge.withdrawn), answers);
  assert.equal(await asked(), "");
  clock.pass(30_000);
  assert.equal(await asked(), "vault");
  leader.list = [{ id: "shop" }, { id: "mail" }];
  assert.equal(await asked(), "vault lost");

  for (const [change, link] of [[{ list: null }, "unknown"], [{ offline: [] }, "offline"]]) {
    Object.assign(leader, change);
    assert.deepEqual([await asked(), cluster.knowledge.link], ["", link]);
    assert.equal(cluster.knowledge.withdrawn.size, 0, "a missing leader proves nothing");
  }
});
