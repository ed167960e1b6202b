// needs: root netns vxlan esp nft by-name
/** The causes that need ESP: on an encrypted network in one site, and between sites. */
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";
import { populate } from "../anywhere/scene.ts";
import { isBlamed, isHealthy, nftRule, planted } from "./traces.ts";

Deno.test("a trace on an encrypted network names dropped ESP and flushed SAs", (t) =>
  withHosts(2, async (lab, [one, two]) => {
    await Cluster.form([one, two]);
    await one.createNetwork("vault", { encrypted: true, internal: true });
    const web = await one.addWorkload("web", ["vault"], { name: "web" });
    const db = await two.addWorkload("db", ["vault"], { name: "db" });
    await waitFor("web to reach db", () => web.reaches(db.ip));
    const underlay = { sh: (script: string) => lab.underlay.exec("sh", "-c", script) };
    await underlay.sh(`nft 'table bridge wire { chain seen { type filter hook forward priority -1;
      meta l4proto esp counter; udp dport != 7443 counter; }; }'`);

    await t.step(
      "healthy",
      () => isHealthy(one, "web db", /sent to host2 in ESP$/m, /1416 bytes pass/),
    );
    await t.step(
      "the receiver's firewall drops ESP",
      () =>
        planted(
          two,
          nftRule("input", "meta l4proto esp drop"),
          () =>
            isBlamed(
              one,
              "web db",
              "host-firewall",
              /bad host2: .*chain mine, rule 1/,
              /drops ESP/,
            ),
        ),
    );
    await t.step(
      "the sender's firewall drops ESP",
      () =>
        planted(
          one,
          nftRule("output", "meta l4proto esp drop"),
          () => isBlamed(one, "web db", "host-firewall", /bad host1: dropped/, /drops ESP/),
        ),
    );
    await t.step(
      "the receiver's firewall drops what it has decrypted",
      () =>
        planted(
          two,
          nftRule("input", "udp dport 20000-28191 drop"),
          () => isBlamed(one, "web db", "host-firewall", /drops UDP port 2\d{4}/),
        ),
    );
    await t.step(
      "something between the hosts drops ESP",
      () =>
        planted(
          underlay,
          nftRule("forward", "meta l4proto esp drop", "bridge"),
          () => isBlamed(one, "web db", "underlay", /drops ESP/),
        ),
    );

    await t.step("a program keeps flushing the SAs", async () => {
      // The agent replaces lost SAs at once. So each new one is flushed, too, until the lab ends. The lab has one CPU,
      // on which the flusher comes first. Otherwise a probe could leave between a new SA and its flush.
      const flusher = `ip xfrm monitor SA | while read -r word _; do
        [ "$word" != src ] || { ip xfrm state flush; touch /run/flushed; }
      done`;
      two.start(["chrt", "--fifo", "1", "sh", "-c", flusher], { output: "null" });
      await waitFor(
        "a new SA to be flushed",
        () => two.sh("ip xfrm state flush; test -e /run/flushed && echo yes"),
      );
      await isBlamed(one, "db web", "key", /bad host2: has no key to encrypt/, /× XfrmOut/);
      await isBlamed(one, "web db", "key", /× Xfrm/);
    });

    await t.step("no probe was on the wire in the clear", async () => {
      assert.match(
        await underlay.sh("nft list table bridge wire"),
        /esp counter packets [1-9][^]*7443 counter packets 0 /,
      );
    });
  }));

const layout = {
  cloud: { nat: "one-to-one" },
  hub: { nat: "public" },
  home: { nat: "masquerade" },
  shop: { nat: "random" },
} as const;

Deno.test("a trace between sites names the relay, also when it is dead", (t) =>
  withWorldCluster(layout, async (world) => {
    const { manager } = world;
    const [hub, shop1] = [world.host("hub1"), world.host("shop1")];
    await manager.must("node", "update", "hub1", "--relay");
    await manager.must("node", "update", "cloud1", "--no-relay");
    const [home, shop] = await populate(world, "home1", "shop1");
    await world.takesWay(home.plain, shop.plain, "by hub");
    const pair = `${home.plain.ip} ${shop.plain.ip}`;

    await t.step("healthy: by the relay", async () => {
      await isHealthy(manager, pair, /sent to shop1 in ESP, via the relay hub1/, /ok size/);
      await isHealthy(
        world.host("home1"),
        `${home.vault.ip} ${shop.vault.ip}`,
        /via the relay hub1/,
      );
    });
    await t.step(
      "the receiver's firewall drops the carrier's ESP",
      () =>
        planted(
          shop1,
          nftRule("input", "udp dport 19998 @th,312,8 50 drop"),
          () =>
            isBlamed(manager, pair, "host-firewall", /bad shop1: .*chain mine/, /UDP port 19998/),
        ),
    );
    await t.step("a dead relay", async () => {
      await hub.sh("ip link set eth0 down");
      await isBlamed(manager, pair, "path", /relay/, /agent network check plain/);
    });
  }));
