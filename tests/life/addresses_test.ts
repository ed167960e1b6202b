// needs: root vxlan nft
import assert from "node:assert/strict";
import { Cluster, STATE_DIR, withCluster, withHosts } from "../lab/cluster/cluster.ts";
import { leaderOf, voters } from "../lab/cluster/managers.ts";
import { allReach, arrives, complains, populate, setAddresses } from "../lab/cluster/moves.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { startWithClock } from "./wrong_clock.ts";

Deno.test("a cluster with one manager follows new addresses", (t) =>
  withHosts(3, async (lab, hosts) => {
    const cluster = await Cluster.form(hosts);
    const [one, two, three] = [cluster.host(1), cluster.host(2), cluster.host(3)];
    const workloads = await populate(hosts);
    const step = async (name: string, change: () => Promise<void>) =>
      assert(await t.step(name, () => change().then(() => allReach(workloads))));

    await step("a worker moves", async () => {
      await setAddresses(two, "192.0.2.22");
      await arrives(two, "192.0.2.22");
    });
    await step(
      "an address of a different member is taken only when that one has moved on",
      async () => {
        await three.killAgent();
        await setAddresses(three, "192.0.2.33");
        await setAddresses(two, "192.0.2.3");
        await one.sh("ip neighbour flush all");
        assert(!(await complains(two, /host3 has the underlay address 192.0.2.3/)).ready);
        three.startAgent();
        await Promise.all([arrives(two, "192.0.2.3"), arrives(three, "192.0.2.33")]);
      },
    );
    await step(
      "the manager moves across a reboot, and a worker is off until the next restart",
      async () => {
        await three.killAgent();
        await powerCycle(lab, one);
        await setAddresses(one, "192.0.2.11");
        await one.sh("ip netns add w");
        one.startAgent();
        await arrives(one, "192.0.2.11");
        await one.killAgent("TERM");
        await Promise.all([one.restartAgent(), three.restartAgent()]);
      },
    );
    await step("the manager gets a different port", async () => {
      await one.must("advertise", "192.0.2.11:8443");
      for (const host of hosts) assert.equal((await host.ready()).leaderAddress, "192.0.2.11:8443");
    });
    await step("the manager is recovered on new hardware", async () => {
      await one.killAgent("TERM");
      await one.sh("ip link set eth0 address 02:00:00:00:00:01");
      await setAddresses(one, "192.0.2.12");
      await one.must("init", "--recover", "--advertise", "192.0.2.12");
    });
  }));

Deno.test("three managers follow new addresses", (t) =>
  withCluster(4, async ({ hosts }) => {
    await voters(hosts, 3);
    const workloads = await populate(hosts);
    const leader = await leaderOf(hosts);
    for (
      const [name, moving, prefix] of [["the leader", [leader], "192.0.2.1"], [
        "all hosts",
        hosts,
        "198.51.100.",
      ]] as const
    ) {
      assert(
        await t.step(name, async () => {
          await Promise.all(moving.map(async (host, place) => {
            await setAddresses(host, `${prefix}${place + 1}`);
            await arrives(host, `${prefix}${place + 1}`);
          }));
          await voters(hosts, 3);
          await allReach(workloads);
        }),
      );
    }
  }, { managers: 3 }));

Deno.test("three managers that were off for a year come back at new addresses", () =>
  withCluster(3, async ({ hosts }) => {
    await voters(hosts, 3);
    const workloads = await populate(hosts);
    const addressAt = (place: number) => `198.51.100.${place + 1}`;
    await Promise.all(hosts.map((host) => host.killAgent()));
    await Promise.all(hosts.map((host, place) => setAddresses(host, addressAt(place))));
    startWithClock(hosts, "+1y");
    await Promise.all(hosts.map((host, place) => arrives(host, addressAt(place))));
    await allReach(workloads);
  }, { managers: 3 }));

for (const managers of [1, 3]) {
  Deno.test(`hosts exchange their addresses where ${managers} of 3 are managers`, (t) =>
    withCluster(3, async ({ hosts }) => {
      await voters(hosts, managers);
      const workloads = await populate(hosts);
      const each = (places: readonly number[], action: typeof arrives) =>
        Promise.all(hosts.map((host, index) => action(host, `192.0.2.${places[index]}`)));
      const settle = async (places: readonly number[]) => {
        await each(places, arrives);
        await voters(hosts, managers);
        await allReach(workloads);
      };
      assert(
        await t.step("two, while they run", async () => {
          for (const places of [[1, 3, 2], [3, 1, 2]]) {
            await each(places, setAddresses);
            await settle(places);
          }
        }),
      );
      await t.step("all in a ring, while they are off", async () => {
        await Promise.all(hosts.map((host) => host.killAgent()));
        await each([1, 2, 3], setAddresses);
        for (const host of hosts) host.startAgent();
        await settle([1, 2, 3]);
      });
    }, { managers }));
}

Deno.test("a worker with a full disk moves, and follows a manager that moves", () =>
  withCluster(2, async (cluster) => {
    const [one, two] = [cluster.host(1), cluster.host(2)];
    const workloads = await populate([one, two]);
    await two.sh(`cd ${STATE_DIR}; mount -o remount,size=8m .; ! cat /dev/zero >ballast`);
    for (const [host, address] of [[two, "192.0.2.22"], [one, "192.0.2.11"]] as const) {
      await setAddresses(host, address);
      await arrives(host, address);
      await allReach(workloads);
    }
    assert.doesNotMatch((await two.agent("status")).stdout, /is waiting for the leader/);
    // The kept projection could not be written, so it has made room.
    await two.sh(`! cat /dev/zero >>${STATE_DIR}/ballast`);
    assert.match((await two.agent("advertise", "192.0.2.22:8443")).stderr, /Make room/);
    await two.sh(`rm ${STATE_DIR}/ballast`);
    await waitFor("the record", () => two.sh(`grep -F 192.0.2.22:7443 ${STATE_DIR}/node.json`));
  }));
