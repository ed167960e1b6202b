// needs: root vxlan esp nft
// uses: 9322af8d
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { serveEcho, Stream } from "../lab/traffic/stream.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("a restore does not decrypt a network that 9322af8d has encrypted", async (t) => {
  const old = await releasedProgram("9322af8d");
  await withHosts(4, async (lab, hosts) => {
    const [manager, ...workers] = hosts;
    const [two, three, entry] = workers;
    const cluster = await MixedCluster.form(hosts, old, 1);
    await manager.createNetwork("shop");
    const publish = [{ hostPort: 7001, port: 7, mode: "ingress" }];
    const server = await two.addWorkload("server", ["shop"], { publish });
    const client = await three.addWorkload("client", ["shop"]);
    await serveEcho(server);
    await lab.underlay.exec("ip", "address", "add", "192.0.2.254/24", "dev", "underlay");
    const outside = { spawn: (script) => lab.underlay.spawn(["sh", "-c", `exec ${script}`]) };
    const backup = JSON.parse(await cluster.must(manager, "backup", "/run/nightly", "--json"));
    const isEncrypted = async () => (await manager.socket.get("/v1/networks/shop")).encrypted;
    await manager.socket.patch("/v1/networks/shop", { encrypted: true });
    await waitFor("the switchover", isEncrypted, 120_000);

    const wire = await Capture.start({ host: lab.underlay, device: "underlay", filter: "not tcp" });
    client.spawn(`ping -q -i 0.2 -w 300 ${server.ip}`);
    const faultsOf = async (host) =>
      (await host.socket.get("/v1/self")).hostFaults.map(({ code }) => code).join();

    // A leader of that release never encrypts by itself, so the hosts are on their own for as long as this step takes.
    await t.step("the hosts block its cleartext, and the doctor prints the command", async () => {
      await manager.killAgent();
      await cluster.must(manager, "leave", "--force");
      for (const host of workers) await cluster.restart(host, AGENT);
      await manager.sh(
        `AGENT_RECOVERY_KEY=${backup.recoveryKey} ${old} init --restore /run/nightly`,
      );
      for (const host of workers) {
        await waitFor("the fault", async () => /encryption-reverted/.test(await faultsOf(host)));
      }
      await cluster.restart(three, AGENT);
      await waitFor("the fault", async () => /encryption-reverted/.test(await faultsOf(three)));
      assert(!await client.reaches(server.ip));
      await assert.rejects(
        lab.underlay.exec("timeout", "2", "bash", "-c", `: </dev/tcp/${entry.address}/7001`),
        /dev\/tcp/,
      );
      assert.match((await three.agent("doctor")).stdout, /agent network update shop --encrypted/);
    });
    await t.step("a current leader encrypts it again", async () => {
      await cluster.restart(manager, AGENT);
      await waitFor("the second switchover", isEncrypted, 120_000);
      await waitFor("a reply", () => client.reaches(server.ip));
      await (await Stream.start(outside, entry.address, 7001)).stop();
      for (const host of workers) assert.doesNotMatch(await faultsOf(host), /reverted/);
    });

    await wire.end();
    assert.notDeepEqual(await wire.packets("esp"), []);
    assert.deepEqual(await wire.packets("udp dst portrange 19999-28191"), []);
  });
});
