// needs: root netns vxlan esp nft by-name
/** Hosts of different sites after a boot without a leader. */
import assert from "node:assert/strict";
import { powerCycle } from "../../lab/cluster/power.ts";
import { leaksIn } from "../../lab/sites/wire.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { MARKER } from "../../lab/traffic/frames.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";
import { addNamed, alone, leaderKnowsAll, onDisk, reaches } from "./scene.ts";

const layout = {
  cloud: { nat: "one-to-one" },
  depot: { nat: "public" },
  shop: { nat: "masquerade", hosts: 2 },
} as const;

Deno.test("sites find each other after a boot, on one LAN and by a public address", () =>
  withWorldCluster(layout, async (world) => {
    const hosts = ["depot1", "shop1", "shop2"].map((name) => world.host(name));
    const [cloud, depot, back, front] = [world.manager, ...hosts];
    await cloud.must("node", "update", front.name, "--new-site", "counter");
    await cloud.createNetwork("vault", { encrypted: true, internal: true });
    await cloud.createNetwork("plain", { internal: true });
    const open = async () => {
      const all = [
        await addNamed(depot, "archive", "vault"),
        await addNamed(back, "books", "vault"),
        await addNamed(back, "stock", "plain"),
        await addNamed(front, "till", "plain"),
      ];
      // The public host begins, although only the shop can open its NAT.
      await reaches(all[0], "books");
      await reaches(all[3], "stock");
      return all;
    };
    const first = await open();
    await onDisk([depot], first[1].ip);
    await onDisk([back, front], first[3].ip);
    await cloud.killAgent();
    for (const host of hosts) await powerCycle(world.lab, host);
    await using wire = await world.watch();
    const own = await Capture.start({ host: back.lab, device: "eth0" });
    for (const host of hosts) host.startAgent();
    await alone(...hosts);
    const [archive, books, stock, till] = await open();
    assert(await own.contains("agent-statement/1"));
    for (const text of [MARKER, "archive", '"books', '"stock']) {
      assert(!await own.contains(text), text);
    }
    await own.stop();
    assert.deepEqual(leaksIn(await wire.packets()), []);
    const pingers = [await Pinger.start(books, archive.ip), await Pinger.start(till, stock.ip)];
    await cloud.restartAgent();
    await leaderKnowsAll(...hosts);
    for (const pinger of pingers) assert.deepEqual((await pinger.stop()).lost, []);
  }));
