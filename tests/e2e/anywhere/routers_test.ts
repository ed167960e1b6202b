// needs: root netns nft netem by-name
/** The lab's own routers and internet, without any agent. The other tests here prove nothing if these lie. */
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { withWorld } from "../../lab/sites/world.ts";
import { UdpSocket } from "../../lab/traffic/sockets.ts";

const PORT = 4000;
const layout = {
  open: { nat: "public", hosts: 2 },
  cloud: { nat: "one-to-one" },
  home: { nat: "masquerade" },
  shop: { nat: "random" },
  deep: { nat: "double" },
  mobile: { nat: "random", hosts: 0, lan: "192.168.8" },
} as const;

async function pings(host: ClusterHost, target: string, flags = ""): Promise<boolean> {
  return (await host.lab.output(["sh", "-c", `ping -c 1 -W 1 ${flags} ${target}`])).status === 0;
}

Deno.test("the lab's sites behave like real ones", (t) =>
  withWorld(layout, async (world) => {
    const { internet } = world;
    const [open, home] = [world.site("open"), world.site("home")];
    const target = open.host(1).address;
    await using wire = await world.watch();

    /** The sources that the internet sees of two datagrams from one socket to two hosts. */
    const sources = async (host: ClusterHost) => {
      const mark = await wire.mark();
      using socket = UdpSocket.open(host.lab.netns, { ip: "0.0.0.0", port: PORT });
      for (const { lab, address } of open.hosts) {
        using receiver = UdpSocket.open(lab.netns, { ip: address, port: PORT });
        socket.send(Uint8Array.of(1), address, PORT);
        assert.equal(receiver.count(1), 1);
      }
      return (await wire.packets(mark)).filter(({ toPort }) => toPort === PORT)
        .map(({ from, fromPort }) => `${from}:${fromPort}`);
    };

    await t.step("each kind of NAT translates in its way, also with a new address", async () => {
      for (const site of ["cloud", "home", "deep"].map((name) => world.site(name))) {
        assert.equal(site.host().address, "192.168.1.2");
        const first = `${site.publicAddressOf()}:${PORT}`;
        assert.deepEqual(await sources(site.host()), [first, first]);
        await site.renumber();
        const second = `${site.publicAddressOf()}:${PORT}`;
        assert.notEqual(first, second);
        assert.deepEqual(await sources(site.host()), [second, second]);
      }
      assert.equal(new Set(await sources(world.host("shop1"))).size, 2);
    });

    await t.step("only a 1:1 NAT and an opened port let strangers in", async () => {
      const entered = (name: string) => {
        const site = world.site(name);
        using receiver = UdpSocket.open(site.host().lab.netns, { ip: "0.0.0.0", port: PORT + 1 });
        using sender = UdpSocket.open(open.host().lab.netns);
        sender.send(Uint8Array.of(1), site.publicAddressOf(), PORT + 1);
        return receiver.count();
      };
      assert.deepEqual(["cloud", "home", "shop", "deep"].map(entered), [1, 0, 0, 0]);
      await home.forwardPort(home.host(), "udp", PORT + 1);
      assert.equal(entered("home"), 1);
    });

    await t.step("names resolve, and faults come and go", async () => {
      await internet.setName("open.example.com", target);
      assert(await pings(home.host(), "open.example.com"));
      await assert.rejects(
        home.host().sh("getent hosts nobody.example.com"),
        /ended with status 2: $/,
      );
      const mend = await internet.cut(home, open);
      assert(!await pings(home.host(), target));
      assert(await pings(world.host("shop1"), target));
      await mend();
      const widen = await internet.narrow(home, { mtuBytes: 1400, icmp: false, fragments: false });
      assert(await pings(home.host(), target, "-M do -s 1372"));
      assert(!await pings(home.host(), target, "-M do -s 1373"));
      await widen();
      assert(await pings(home.host(), target, "-M do -s 1472"));
      await home.setUdpTimeout(30);
      await home.setDelay(50);
      const [, ms] = /time=([\d.]+)/.exec(await home.host().sh(`ping -c 1 ${target}`)) ?? [];
      assert(Number(ms) >= 50);
    });

    await t.step("a host changes its address, and its uplink", async () => {
      await home.renumberHost();
      await world.site("mobile").addUplink(home.host());
      const seenIn = async () => {
        const [source = ""] = await sources(home.host());
        return world.sites.find((site) => site.owns(source.replace(/:.*/, "")))?.name;
      };
      assert.equal(await seenIn(), "home");
      await home.setCable(home.host(), "out");
      assert.equal(await seenIn(), "mobile");
      await home.setCable(home.host(), "in");
      assert.equal(await seenIn(), "home");
    });
  }));
