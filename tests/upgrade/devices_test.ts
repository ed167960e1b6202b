// needs: root vxlan nft wireguard by-name
// uses: 75097bd5
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { WG } from "../lab/sites/laptop.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("the devices and blocks of 75097bd5 keep their effect, also on a device host of that release", async (t) => {
  const old = await releasedProgram("75097bd5");
  await withHosts(3, async (_lab, hosts) => {
    const [manager, gate, spare] = hosts;
    const cluster = await MixedCluster.form(hosts, old, 1);
    const run = (host, line) => cluster.must(host, ...line.split(" "));
    const devices = async () => (await manager.socket.get("/v1/networks/pos/devices")).items;
    const names = new Map();
    /** Waits until the host's kernel has a WireGuard peer for exactly these devices. */
    const admits = (host, ...wanted) =>
      waitFor(`${host.name} to admit ${wanted}`, async () => {
        const keys = await host.sh(`ip netns exec agent-pos.devices ${WG} show all peers`);
        assert.deepEqual(keys.match(/\S{43}=/g).map((key) => names.get(key)).sort(), wanted);
        return true;
      });

    await manager.createNetwork("pos");
    await run(manager, `device enable pos --node ${gate.name} --public vpn.example.com`);
    for (const words of ["employee", "phone", "contractor --expires 1s"]) {
      await run(manager, `device add pos ${words} --output -`);
    }
    await run(gate, "device block pos phone");
    const before = await devices();
    for (const { publicKey, name } of before) names.set(publicKey, name);
    await admits(gate, "employee");

    await t.step("the upgraded manager stores the block and the expiry", async () => {
      await cluster.install(manager, AGENT);
      const after = await waitFor("both ends", async () => {
        const all = await devices();
        assert.deepEqual(
          Object.fromEntries(all.map(({ name, ended }) => [name, ended?.reason])),
          { employee: undefined, phone: "blocked", contractor: "expired" },
        );
        return all;
      }, 90_000);
      assert.deepEqual(
        after.map(({ expiresAt }) => expiresAt),
        before.map(({ expiresAt }) => expiresAt),
      );
      await admits(gate, "employee");
    });
    await t.step(
      "a renewal lifts the block on the old host, and a new block is stored",
      async () => {
        await run(manager, "device renew pos phone --keep-expiry");
        await admits(gate, "employee", "phone");
        await run(gate, "device block pos phone");
        await waitFor(
          "the block",
          async () => (await devices()).find(({ name }) => name === "phone").ended,
        );
      },
    );
    await t.step("the block follows the tunnel when that host is lost", async () => {
      await gate.killAgent();
      await run(manager, `device enable pos --node ${spare.name}`);
      await admits(spare, "employee");
    });
  });
});
