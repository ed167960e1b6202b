// needs: root netns vxlan esp nft by-name
/** What the agent does to keep the carrier's entries right. The manager is behind a 1:1 NAT, and has no public address. */
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { FAR, withWorld } from "../../lab/sites/world.ts";
import { losingNothing, populate, talk } from "./scene.ts";

const layout = {
  cloud: { nat: "one-to-one" },
  home: { nat: "masquerade" },
  office: { nat: "masquerade" },
} as const;

/** How long a pair may take to rest: it is busy for 30 s after its last packet. */
const REST_MS = 120_000;

const DAMAGES = {
  "its neighbours are flushed": `ip -n ${FAR} neigh flush dev carrier0 nud all`,
  "its forwarding entries are wrong":
    `bridge -n ${FAR} fdb show dev carrier0 | while read -r mac rest; do
    bridge -n ${FAR} fdb replace $mac dev carrier0 self permanent dst 192.168.1.99; done`,
  "the carrier is deleted": `ip -n ${FAR} link delete carrier0`,
  "the far namespace is deleted": `ip netns delete ${FAR}`,
};

/** The entries of the carrier that the agent has written. */
async function entriesOf(host: ClusterHost): Promise<readonly string[]> {
  const text = await host.sh(
    `bridge -n ${FAR} fdb show dev carrier0; ip -n ${FAR} neigh show nud permanent`,
  );
  return text.split("\n").filter((line) => line !== "").sort();
}

/** Whether a raw socket for UDP is open. */
async function hasSocket(host: ClusterHost): Promise<boolean> {
  return (await host.sh("cat /proc/net/raw")).includes(":0011 ");
}

Deno.test("the paths of a host", (t) =>
  withWorld(layout, async (world) => {
    const [host, peer] = [world.host("home1"), world.host("office1")];
    await world.manager.must("init");
    for (const one of [host, peer]) {
      const { token } = await world.manager.createToken();
      await one.must("join", world.site("cloud").publicAddressOf(), "--token", token);
    }
    await waitFor("the relay's socket", () => hasSocket(world.manager));
    assert.equal(await hasSocket(host), false);
    const [home, office] = await populate(world, "home1", "office1");
    const takes = (way: "direct" | "by cloud") => world.takesWay(home.vault, office.vault, way);

    await t.step("the relay is found at the address that the hosts have joined by", () =>
      takes("direct"));

    await t.step("no packet is lost while each agent is killed and started again", () =>
      losingNothing(home, office, async () => {
        for (const one of world.hosts) {
          await one.restartAgent();
        }
        await takes("direct");
      }));

    await t.step(
      "an idle pair rests on the relay, and its traffic makes it direct again without a loss",
      async () => {
        await waitFor("both ends to send to the relay's MAC address only", async () => {
          const tables = await Promise.all([host, peer].map(entriesOf));
          return tables.every((lines) =>
            new Set(lines.join().match(/lladdr \S+/g)).size === 1
          );
        }, REST_MS);
        await losingNothing(home, office, () =>
          takes("direct"));
      },
    );

    for (const [damage, script] of Object.entries(DAMAGES)) {
      await t.step(`they come back after ${damage}`, async () => {
        await takes("direct");
        const before = await entriesOf(host);
        await host.sh(script);
        await talk(home, office);
        await waitFor(
          "the same entries",
          async () => (assert.deepEqual(await entriesOf(host), before), true),
        );
      });
    }

    await t.step("without a far peer the host has no entries and no socket", async () => {
      for (const workload of [office.vault, office.plain]) {
        await workload.leave();
      }
      await waitFor("the socket to close", async () =>
        !await hasSocket(host));
      assert.deepEqual(await entriesOf(host), []);
    });
  }));
