// needs: root vxlan by-name
import assert from "node:assert/strict";
import { decodeUtf8 } from "../../src/base/mod.ts";
import { encodeSnapshot } from "../../src/manager/state/mod.ts";
import type { ClusterView, NetworkView } from "../../src/protocol/schema/mod.ts";
import { type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { leaderOf, managerOf, stateOnDisk, voters } from "../lab/cluster/managers.ts";
import { problemOf } from "../lab/cluster/socket.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { formOld } from "./c7976cd_hosts.ts";
import { storedObjects } from "./stored_objects.ts";

async function settingsOf(host: ClusterHost): Promise<ClusterView["settings"]> {
  return (await host.socket.get<ClusterView>("/v1/cluster")).settings;
}

/** Creates a network under a key of the client's own. */
function createOnce(host: ClusterHost, name: string) {
  return host.socket.request("POST", "/v1/networks", { name }, { "idempotency-key": name });
}

/** Kills the last two managers while only the leader has a write. Returns the objects from before that write. */
async function killWithUnansweredWrite(pair: readonly ClusterHost[]) {
  for (let attempt = 1; attempt <= 10; attempt++) {
    const before = await waitFor("the objects", async () => storedObjects(await leaderOf(pair)));
    const leader = await leaderOf(pair);
    const [follower = leader] = pair.filter((host) => host !== leader);
    const lastIndex = (await managerOf(leader))?.lastIndex ?? NaN;
    await follower.lab.exec("kill", "-STOP", `${follower.agentPid()}`);
    // Most other routes first read with a majority, and so would never write.
    const answer = leader.createToken().catch(() => null);
    const found = await waitFor("the leader to take the write, or to step down", async () => {
      const manager = await managerOf(leader);
      return manager !== null && (manager.lastIndex > lastIndex || manager.role !== "leader") &&
        manager;
    });
    if (found.lastIndex > lastIndex) {
      for (const host of [leader, follower]) await host.killAgent();
      await answer;
      return { leader, follower, before };
    }
    // A leader without a majority steps down within a second, which may be before it reads the request.
    await follower.lab.exec("kill", "-CONT", `${follower.agentPid()}`);
    await answer;
  }
  throw new Error("No leader has taken a write without its follower");
}

Deno.test("a cluster of c7976cd starts whole, although its managers were killed at different entries", async (t) => {
  await withHosts(5, async (_lab, [first, second, third, worker, late]) => {
    assert.ok(first && second && third && worker && late);
    const managers = [first, second, third];
    await formOld([...managers, worker], 3);
    await voters(managers, 3);
    const laggard = third;

    await first.socket.patch("/v1/cluster", { settings: { subnetPrefixLength: 26 } });
    await first.socket.patch(`/v1/nodes/${worker.name}`, { labels: { zone: "a" } });
    await first.createNetwork("gone");
    await first.createNetwork("shop", { labels: { tier: "web" } });
    await first.createNetwork("zone", { allowedNodes: { ids: [], labels: { zone: "a" } } });
    await first.createNetwork("secret", { encrypted: true });
    await first.socket.post("/v1/networks/secret/rotate", {});
    await first.socket.delete("/v1/networks/gone");
    await first.socket.post("/v1/networks/shop/endpoints", {
      name: "reserved",
      node: worker.name,
    });
    const a = await laggard.addWorkload("a", ["shop"], { name: "a" });
    const b = await worker.addWorkload("b", ["shop", "zone"], { name: "b" });
    const attachments = () => worker.socket.get<{ items: { id: string }[] }>("/v1/attachments");

    // The laggard lacks the next entries. The follower has the last of them, but not that it is committed.
    await laggard.killAgent();
    await leaderOf([first, second]);
    const { token } = await first.createToken({ uses: 2 });
    const acknowledged = await createOnce(first, "acknowledged");
    assert.equal(acknowledged.status, 201);
    const settings = await settingsOf(first);
    const { leader, follower, before } = await killWithUnansweredWrite([first, second]);
    await worker.killAgent("TERM");

    await t.step("each acknowledged write is there, and no other", async () => {
      for (const host of [follower, laggard, worker]) host.startAgent();
      await follower.ready();
      await leader.restartAgent();
      await Promise.all([laggard, worker].map((host) => host.ready()));
      await voters(managers, 3);
      assert.deepEqual(await storedObjects(leader), before);
      await waitFor("the level of sites", async () => "siteMtuBytes" in await settingsOf(leader));
      assert.deepEqual(
        await settingsOf(leader),
        { ...settings, workerSubnetPercent: 100, minUnderlayMtuBytes: 576, siteMtuBytes: 1400 },
      );
      assert.ok((await leader.list<NetworkView>("networks")).every(({ internal }) => internal));
    });

    await t.step("a request that c7976cd has answered is not done again", async () => {
      const again = await createOnce(leader, "acknowledged");
      assert.equal(problemOf(again, "the repeated request").code, "request-reused");
    });

    await t.step(
      "workloads are attached, find each other by name, and have no way out",
      async () => {
        assert.deepEqual((await attachments()).items.map(({ id }) => id), [b.attachment.id]);
        assert.ok(await a.reaches(b.ip));
        assert.equal(await b.sh("ip route show default"), "");
        await worker.must("exec", "shop", "--", "ping", "-c", "1", "-W", "5", "a");
        for (const host of [laggard, worker]) assert.deepEqual(await host.plan(), []);
      },
    );

    await t.step("an old token admits a host, and the old root can be replaced", async () => {
      await late.must("join", laggard.address, "--token", token);
      await leader.must("ca", "rotate", "--wait");
    });

    await t.step("all managers have the same state", async () => {
      await Promise.all(managers.map((host) => host.killAgent("TERM")));
      const states = await Promise.all(managers.map(stateOnDisk));
      const [one, ...others] = states.map((state) => {
        const { networks, tokens, secrets, vnis, keyed } = JSON.parse(
          decodeUtf8(encodeSnapshot(state)),
        );
        return { networks, tokens, secrets, vnis, keyed };
      });
      for (const other of others) assert.deepEqual(other, one);
    });
  });
});

Deno.test("managers that are upgraded one by one share no log with those of c7976cd, and lose nothing", async () => {
  await withHosts(3, async (_lab, managers) => {
    const [first, second, third] = managers;
    assert.ok(first && second && third);
    await formOld(managers, 3);
    await voters(managers, 3);
    await third.killAgent("TERM");
    third.startAgent();
    await waitFor("the refusal of an old manager", () => third.log(1000).includes("upgrade it"));
    const lastIndex = (await managerOf(third))?.lastIndex;
    await waitFor("a write", () => first.createNetwork("by-old"));
    assert.equal((await managerOf(third))?.lastIndex, lastIndex);

    await second.killAgent("TERM");
    await second.restartAgent();
    await second.createNetwork("by-new");
    // It may have stopped by itself, at an entry of the new leader.
    await first.killAgent("TERM").catch(() => {});
    await first.restartAgent();
    await voters(managers, 3);
    await first.killAgent("TERM");
    const { networks } = await stateOnDisk(first);
    assert.deepEqual([...networks.values()].map(({ name }) => name), ["by-old", "by-new"]);
  });
});
