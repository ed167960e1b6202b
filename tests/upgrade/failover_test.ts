// needs: root netns vxlan by-name
// uses: 9322af8d
import assert from "node:assert/strict";
import { Level } from "../../src/protocol/mod.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { assertNothingLost, leaderOf, voters, Writer } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("hosts of 9322af8d and of this release follow a failover together", async (t) => {
  const old = await releasedProgram("9322af8d");
  await withHosts(5, async (lab, hosts) => {
    const cluster = await MixedCluster.form(hosts, old, 3);
    const { managers } = cluster;
    const newWorker = hosts[4];
    await managers[0].createNetwork("red", { subnet: "10.64.0.0/16" });
    const writers = [];
    const step = async (name, act) => assert(await t.step(name, act));
    const failOver = async () => {
      const leader = await leaderOf(managers);
      await lab.underlay.exec("ip", "link", "set", leader.lab.port, "down");
      const others = hosts.filter((host) => host !== leader);
      const round = others.map((host) => new Writer(host, `${host.name}-${writers.length}`));
      writers.push(...round);
      await Promise.all(round.map((writer) => writer.stop()));
      await Promise.all(others.map((host) => host.ready()));
      await lab.underlay.exec("ip", "link", "set", leader.lab.port, "up");
      await voters(managers, 3);
    };
    /** The followers to which the new worker has a connection with keepalives. */
    const polled = async () => {
      const leader = await leaderOf(managers);
      const sockets = await newWorker.sh("ss -Htno state established");
      return managers.filter((one) =>
        one !== leader && new RegExp(`${one.address}:7443 .*keepalive`).test(sockets)
      );
    };

    await step("from a new leader to an old one", async () => {
      for (const host of [newWorker, managers[0]]) await cluster.install(host, AGENT);
      await cluster.lead(managers[0]);
      await failOver();
    });
    await step("from an old leader to a new one", async () => {
      await cluster.install(managers[1], AGENT);
      await cluster.lead(managers[2]);
      await failOver();
    });
    await step("among new managers, which the new worker polls", async () => {
      await cluster.install(managers[2], AGENT);
      await waitFor("the new level", async () => await cluster.level() >= Level.unattended);
      await waitFor("two polls", async () => (await polled()).length === 2);
      await failOver();
    });
    await step("and with a metered worker, which polls nobody", async () => {
      await managers[0].must("node", "update", newWorker.name, "--label", "agent.link=metered");
      await waitFor("no poll", async () => (await polled()).length === 0);
      await failOver();
    });
    await assertNothingLost(managers, writers);
  });
});
