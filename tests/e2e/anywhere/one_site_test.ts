// needs: root netns vxlan esp nft by-name
/** A cluster pays for sites only while it has several. */
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { CARRIER_PORT } from "../../lab/sites/wire.ts";
import { FAR, withWorld } from "../../lab/sites/world.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { populate, talk } from "./scene.ts";

const layout = { cloud: { nat: "public", hosts: 2 }, home: { nat: "masquerade" } } as const;

/** All but the control port, ESP, plain VXLAN, and questions to the name server. */
const NEW_PACKETS = "ip and not (port 7443 or esp or udp port 19999 or udp port 53)";

/** What a host has that only sites need. */
async function extrasOf(host: ClusterHost): Promise<string[]> {
  const found = {
    namespace: (await host.sh("ip netns")).includes(FAR),
    "UDP socket": await host.sh(`ss -Huan sport = ${CARRIER_PORT}`) !== "",
    "raw socket": await host.sh("ss -Hwan") !== "",
  };
  return Object.entries(found).filter(([, isThere]) => isThere).map(([name]) => name);
}

Deno.test("a cluster of one site", (t) =>
  withWorld(layout, async (world) => {
    const { hosts, bridge } = world.site("cloud");
    const point = { host: world.lab.underlay, device: bridge, filter: "ip" };
    const capture = await Capture.start(point);
    await world.manager.must("init");
    await world.join(world.host("cloud2"));
    const [one, two] = await populate(world, "cloud1", "cloud2");
    await talk(one, two);

    await t.step("has no namespace, socket or packet for sites", async () => {
      for (const host of hosts) assert.deepEqual(await extrasOf(host), []);
      await capture.sees(/: ESP\(/);
      assert.deepEqual(await capture.packets(NEW_PACKETS), []);
    });

    await t.step("the control: it gets all of them with a second site", async () => {
      const { token } = await world.manager.createToken();
      const home = world.host("home1");
      await home.must("join", world.manager.address, "--token", token);
      const far = await home.addWorkload("vault", ["vault"]);
      await world.takesWay(far, two.vault, "direct");
      for (const host of hosts) {
        assert.deepEqual(await extrasOf(host), ["namespace", "UDP socket", "raw socket"]);
      }
      await capture.sees(new RegExp(`\\.${CARRIER_PORT}: `));
    });

    await t.step("and loses them when that site has left", async () => {
      await world.host("home1").must("leave", "--force");
      for (const host of hosts) {
        await waitFor(`${host.name} to be as before`, async () => {
          assert.deepEqual(await extrasOf(host), []);
          return true;
        });
      }
      await talk(one, two);
    });
    await capture.end();
  }));
