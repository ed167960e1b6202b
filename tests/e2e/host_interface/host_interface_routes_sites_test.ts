// needs: root netns vxlan esp nft by-name
/** A shop has one LAN behind its NAT router. Its host has one interface, and routes that LAN for a workload in a cloud. */
import assert from "node:assert/strict";
import { ClusterHost } from "../../lab/cluster/cluster.ts";
import { ask, serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";
import { MARKER_HEX } from "../../lab/traffic/pinger.ts";

const LAN = "192.168.7.0/24";
const PRINTER = "192.168.7.50";

const layout = {
  cloud: { nat: "one-to-one" },
  shop: { nat: "masquerade", lan: "192.168.7" },
} as const;

Deno.test("a host behind NAT routes the LAN on which it stands", (test) =>
  withWorldCluster(layout, async (world) => {
    const [cloud, shop, site] = [world.manager, world.host("shop1"), world.site("shop")];
    const printer = new ClusterHost(
      await world.lab.addHost("printer", {
        address: `${PRINTER}/24`,
        bridge: site.bridge,
        routes: [`default via ${site.gateway}`],
      }),
    );
    await using wire = await world.watch();
    const { subnet } = await cloud.createNetwork("tills", { encrypted: true });
    const web = await cloud.addWorkload("web", ["tills"]);
    await Promise.all([serve(web), serve(printer)]);
    await shop.must("host", "attach", "tills");
    await cloud.must("route", "add", "tills", LAN, "--via", "shop1");
    const ping = `ping -c 1 -W 5 -p ${MARKER_HEX}`;
    const tells = (from: Parameters<typeof ask>[0], address: string) =>
      waitFor(`an answer of ${address}`, () => ask(from, address));

    await test.step("the workload reaches the printer, which knows nothing of the network", async () => {
      await waitFor("the printer to answer", () => web.sh(`${ping} ${PRINTER}`));
      assert.equal(await tells(web, PRINTER), `printer sees ${shop.address}`);
    });
    await test.step("packets of full size pass", async () => {
      const mtu = Number(await web.sh("cat /sys/class/net/eth0/mtu"));
      await web.sh(`${ping} -M do -s ${mtu - 28} ${PRINTER} && ${ping} -s 4000 ${PRINTER}`);
    });
    await test.step("with a route to the network, the printer reaches the workload", async () => {
      await printer.sh(`ip route add ${subnet} via ${shop.address}`);
      assert.equal(await tells(printer, web.ip), `web sees ${PRINTER}`);
    });
    await test.step("the host keeps its LAN and its way to the cluster", async () => {
      await shop.sh(`ping -c 1 -W 5 ${site.gateway}`);
      await shop.killAgent();
      await shop.restartAgent();
      await waitFor("the printer to answer", () => web.sh(`${ping} ${PRINTER}`));
      for (const host of world.hosts) assert.deepEqual(await host.plan(), []);
      await waitFor("doctor to find nothing", () => cloud.must("doctor"));
    });
    await test.step("the internet has seen nothing of it in the clear", async () => {
      await wire.assertSealed({ atLeast: 10 });
      const isOfLan = (address: string) => address.startsWith("192.168.7.");
      // The search for a path tries the private address of a peer, too.
      const strays = (await wire.packets())
        .filter(({ kind, from, to }) => kind !== "discovery" && [from, to].some(isOfLan));
      assert.deepEqual(strays.map(({ kind, from, to }) => `${kind} from ${from} to ${to}`), []);
    });
  }));
