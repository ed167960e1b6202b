// needs: root vxlan esp nft by-name
// uses: 9322af8d
import assert from "node:assert/strict";
import { Traffic, withoutDetour } from "../e2e/switchover/scene.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { serveEcho, Stream } from "../lab/traffic/stream.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("an open connection survives the change of the MTU in a switchover", async (t) => {
  const old = await releasedProgram("9322af8d");
  await withHosts(2, async (lab, hosts) => {
    const [one, two] = hosts;
    const cluster = await MixedCluster.form(hosts, AGENT, 1);
    await cluster.install(two, old);
    const update = (flags) => one.sh(`${AGENT} network update shop ${flags} 2>&1`);
    await one.createNetwork("shop");
    const server = await one.addWorkload("server", ["shop"]);
    const client = await two.addWorkload("client", ["shop"]);
    await serveEcho(server);
    const traffic = new Traffic(lab);
    const stream = await Stream.start(client, server.ip);
    traffic.streams.push(stream);
    const advice = () =>
      waitFor("the advice", async () => {
        const { faults } = await one.socket.get("/v1/self");
        return faults.find(({ outcome }) => outcome === "mtu")?.command;
      }, 120_000);

    await t.step("while a host lags, and when the operator cancels", async () => {
      await two.killAgent();
      assert.match(await update("--encrypted"), /upgrade host2 first/);
      await waitFor("the first step", () => one.sh("ip -n agent-shop link show vxlan2"));
      await one.ready();
      await stream.goesOn();
      await client.sh(`ping -c 1 -W 10 -s 3000 ${server.ip}`);
      await update("--cancel-encryption");
      await cluster.resume(two);
      await withoutDetour(hosts);
    });
    await t.step("on a path that has no room for ESP", async () => {
      await update("--mtu 1400");
      await lab.underlay.exec("ip", "link", "set", two.lab.port, "mtu", "1450");
      await update("--encrypted");
      await advice();
      assert.equal((await one.socket.get("/v1/networks/shop")).switchover.step, "test");
      await stream.goesOn();
    });
    await t.step("when a host of 0.6.0 misses a cancellation and a new start", async () => {
      const [flag] = (await advice()).match(/--mtu \d+$/);
      await two.killAgent();
      await update("--cancel-encryption");
      await update(`--encrypted ${flag}`);
      await stream.goesOn();
      await cluster.resume(two);
      await update("--encrypted --wait");
      await withoutDetour(hosts);
      assert(!await traffic.isReadable());
    });
    await traffic.lostNothing();
  });
});
