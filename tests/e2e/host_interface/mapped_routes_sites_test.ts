// needs: root netns vxlan esp nft by-name
/** A cloud and a shop both have the LAN 192.168.1.0/24, with a host and a machine at the same addresses. The shop's is routed. */
import assert from "node:assert/strict";
import { ClusterHost } from "../../lab/cluster/cluster.ts";
import { serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { withWorldCluster, type World } from "../../lab/sites/world.ts";
import { closed, greeting, type Place } from "./scene.ts";

const [HOST, REAL, MAPPED] = ["192.168.1.2", "192.168.1.20", "10.200.7.20"];

const layout = { cloud: { nat: "one-to-one" }, shop: { nat: "masquerade" } } as const;

async function addMachine(world: World, site: string, name: string): Promise<ClusterHost> {
  const { bridge } = world.site(site);
  const options = { address: `${REAL}/24`, bridge, routes: [`10.0.0.0/8 via ${HOST}`] };
  const machine = new ClusterHost(await world.lab.addHost(name, options));
  await serve(machine);
  return machine;
}

async function hears(from: Place, address: string, text: string): Promise<void> {
  await waitFor(`an answer of ${address}`, async () => {
    assert.equal(await greeting(from, address), text);
    return true;
  });
}

Deno.test("a host maps the LAN on which it stands, and a different site keeps its equal one", () =>
  withWorldCluster(layout, async (world) => {
    const [cloud, shop] = [world.manager, world.host("shop1")];
    const till = await addMachine(world, "shop", "till");
    await addMachine(world, "cloud", "printer");
    await cloud.createNetwork("pos");
    const web = await cloud.addWorkload("web", ["pos"]);
    const local = await shop.addWorkload("local", ["pos"]);
    await serve(web);
    await shop.must("host", "attach", "pos");
    await cloud.must(
      "route",
      "add",
      "pos",
      "10.200.7.0/24",
      "--via",
      "shop1",
      "--to",
      "192.168.1.0/24",
    );

    await hears(web, MAPPED, `till sees ${HOST}`);
    await hears(till, web.ip, `web sees ${MAPPED}`);
    await hears(web, REAL, `printer sees ${HOST}`);
    await hears(local, MAPPED, `till sees ${HOST}`);
    await closed(local, REAL);
    await hears(shop, REAL, `till sees ${HOST}`);
    for (const host of world.hosts) assert.deepEqual(await host.plan(), []);
  }));
