// needs: root netns vxlan nft
import assert from "node:assert/strict";
import { type ClusterHost, withCluster } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { Member } from "./member.ts";

const GROUP = "239.1.2.3";
const SECRET = "for-members-only";
/** After the headers of UDP and VXLAN come the destination of the frame and, 12 bytes on, its type. */
const TO_GROUP = "udp port 19999 and udp[16] & 1 = 1";
const ARP = "udp port 19999 and udp[28:2] = 0x0806";
const NEIGHBOUR_DISCOVERY =
  "udp port 19999 and udp[28:2] = 0x86dd and udp[36] = 58 and udp[70] >= 133 and udp[70] <= 137";

const arriving = ({ lab }: ClusterHost) =>
  Capture.start({ host: lab, device: "eth0", direction: "in", filter: "udp or icmp" });

/** Ends a capture of `to` when it has all that `from` has sent so far. */
async function finish(wire: Capture, from: ClusterHost, to: ClusterHost): Promise<void> {
  await from.sh(`ping -c 1 ${to.address}`);
  await wire.sees(/ICMP echo request/);
  await wire.end();
}

/** Waits until a host copies frames to exactly these. */
function copiesTo(host: ClusterHost, ...others: readonly ClusterHost[]): Promise<boolean> {
  return waitFor(`${host.name} to have its copies`, async () => {
    const entries = await host.sh("bridge -n agent-lab fdb show dev vxlan0");
    const found = [...entries.matchAll(/^00:00:00:00:00:00 dst (\S+)/gm)].map(([, to]) => to);
    assert.deepEqual(found.sort(), others.map(({ address }) => address));
    assert.deepEqual(await host.plan(), []);
    return true;
  });
}

Deno.test("multicast on a plain network", (t) =>
  withCluster(3, async (cluster) => {
    const [one, two, three] = [cluster.host(1), cluster.host(2), cluster.host(3)];
    await one.createNetwork("lab", { subnet: "10.64.0.0/24", ipv6: true, multicast: {} });
    await one.createNetwork("other", { multicast: {} });
    await one.createNetwork("quiet");
    // `lab` is not the sender's first network.
    const a = await one.addWorkload("a", ["quiet", "lab"]);
    const b = await one.addWorkload("b", ["lab"]);
    const c = await two.addWorkload("c", ["lab"]);
    const stranger = await three.addWorkload("stranger", ["other"]);
    const neighbour = await one.addWorkload("neighbour", ["other"]);

    await t.step(
      "each workload of the network gets a datagram once, and no other host or network sees it",
      async () => {
        const wire = await arriving(three);
        const beside = await Capture.start({ host: one.lab, netns: "neighbour", device: "eth0" });
        for (
          const group of [
            GROUP,
            "224.0.0.251",
            "255.255.255.255",
            "10.64.0.255",
            "ff02::fb",
            "ff05::1:3",
          ]
        ) {
          using sender = new Member(a, group),
            near = new Member(b, group),
            far = new Member(c, group);
          await sender.reachesOnce([near, far], SECRET);
          // In fragments.
          await far.reachesOnce([sender, near], SECRET.repeat(250));
        }
        await finish(wire, one, three);
        await waitFor("a packet for the neighbour", () => stranger.reaches(neighbour.ip));
        await beside.sees(/ICMP echo request/);
        await beside.end();
        assert(!await wire.contains(SECRET) && !await beside.contains(SECRET));
      },
    );

    await t.step("ARP, neighbour discovery and unknown unicast stay on their host", async () => {
      const wire = await arriving(two);
      const late = await three.addWorkload("late", ["lab"]);
      await copiesTo(one, two, three);
      await b.sh("ip neigh replace 10.64.0.99 lladdr 02:00:00:00:00:99 dev eth0");
      await b.sh(
        `bash -c 'for to in 10.64.0.98 10.64.0.99 fe80::98%eth0; do echo ${SECRET} >/dev/udp/$to/9; done'`,
      );
      using sender = new Member(b, GROUP),
        far = new Member(c, GROUP),
        third = new Member(late, GROUP);
      await sender.reachesOnce([far, third]);
      await finish(wire, one, two);
      assert.notDeepEqual(await wire.packets(TO_GROUP), []);
      assert.deepEqual(await wire.packets(`(${ARP}) or (${NEIGHBOUR_DISCOVERY})`), []);
      assert(!await wire.contains(SECRET));
      await late.detach();
    });

    await t.step(
      "a host that has left gets no more copies, and changes by hand are undone",
      async () => {
        await copiesTo(one, two);
        const change = (verb: string, { address }: ClusterHost) =>
          one.sh(
            `bridge -n agent-lab fdb ${verb} 00:00:00:00:00:00 dev vxlan0 self dst ${address}`,
          );
        await change("append", three);
        await change("delete", two);
        await b.sh("ip route delete 224.0.0.0/4");
        await copiesTo(one, two);
        const wire = await arriving(three);
        using sender = new Member(b, GROUP), far = new Member(c, GROUP);
        await sender.reachesOnce([far], SECRET);
        await finish(wire, one, three);
        assert(!await wire.contains(SECRET));
      },
    );

    await t.step(
      "a workload above its rate loses its own multicast and nothing else, and doctor names it",
      async () => {
        const rate = 20;
        await one.must("network", "update", "lab", "--multicast-rate", `${rate}`);
        await waitFor("both ports to have the limit", async () => {
          const rules = await one.sh("ip netns exec agent-lab nft list ruleset");
          return rules.split(`limit rate over ${rate}/second`).length === 3;
        });
        assert.doesNotMatch((await one.agent("doctor")).stdout, /multicast/);
        using loud = new Member(b, GROUP),
          modest = new Member(a, GROUP),
          far = new Member(c, GROUP);
        const beganMs = performance.now();
        for (let sent = 0; sent < 2000; sent++) loud.send("noise");
        const allowed = rate * (1 + (performance.now() - beganMs) / 1000) + 1;
        await waitFor("some of them", () => far.count("noise") > 0);
        await modest.reachesOnce([far]);
        assert(
          far.count("noise") <= allowed,
          `${far.count("noise")} of at most ${allowed}`,
        );
        const timer = setInterval(() => loud.send("more"), 1);
        try {
          await b.sh("ip neigh flush dev eth0");
          for (const ip of [c.ip, c.attachment.interfaces[0].ip6]) {
            await b.sh(`ping -c 1 -W 30 ${ip}`);
          }
        } finally {
          clearInterval(timer);
        }
        const said = await waitFor("doctor to name it", async () => {
          const { stdout } = await one.agent("doctor");
          return stdout.includes("too much multicast") && stdout;
        });
        assert.deepEqual(said.match(/\S+ on \S+(?= is sending too much)/g), [`${b.ip} on host1`]);
        assert.match(said, /agent network update lab --multicast-rate 40/);
      },
    );

    await t.step("it can be switched off and on while workloads run", async () => {
      using sender = new Member(a, GROUP), near = new Member(b, GROUP), far = new Member(c, GROUP);
      await one.must("network", "update", "lab", "--no-multicast");
      await Promise.all([copiesTo(one), copiesTo(two)]);
      assert.doesNotMatch(
        await a.sh("ip route; ip -6 route show table local"),
        /224\.0|metric 255/,
      );
      const wire = await arriving(two);
      await a.sh("ip route add 224.0.0.0/4 dev eth1");
      sender.send(SECRET);
      await a.sh("ip route delete 224.0.0.0/4 dev eth1");
      await finish(wire, one, two);
      assert(!await wire.contains(SECRET));
      await one.must("network", "update", "lab", "--multicast");
      // The next step's member joins its group by a route that the second host has to restore.
      await Promise.all([copiesTo(one, two), copiesTo(two, one)]);
      await sender.reachesOnce([near, far]);
      assert.deepEqual([near.count(SECRET), far.count(SECRET)], [0, 0]);
    });

    await t.step("it goes on without the agent, and the next one changes nothing", async () => {
      // The first network with multicast keeps the workload's routes.
      const both = await one.addWorkload("both", ["lab", "other"]);
      await one.killAgent();
      using sender = new Member(both, GROUP), far = new Member(c, GROUP);
      await sender.reachesOnce([far]);
      // Not the kernel's own routes, which come when it has noticed a link's carrier.
      const state = () =>
        one.sh(`ip netns exec agent-lab nft -a -s list ruleset
          ip -n both route show table all | grep -oE '^(224|255|ff00)[^ ]+ dev [^ ]+'`);
      const before = await state();
      await one.restartAgent();
      await copiesTo(one, two);
      assert.equal(await state(), before);
    });
  }));
