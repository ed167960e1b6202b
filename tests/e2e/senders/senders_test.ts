// needs: root netns vxlan esp nft rules
import assert from "node:assert/strict";
import type { Workload } from "../../lab/cluster/cluster.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { xfrmChanges } from "../../lab/esp/xfrm_counters.ts";
import { doctorFinds } from "../../lab/sites/doctor.ts";
import { FAR, farAddressOf, withWorldCluster } from "../../lab/sites/world.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { arriving, digits, inject, ipv4, refusedFrames } from "../../lab/traffic/false_frames.ts";
import { isBlamed, isHealthy, planted } from "../trace/traces.ts";
import { framesTo, LAYOUT, populate, reaching, type Scene, wayTo } from "./scene.ts";

const sum = (counts: Record<string, number>) => Object.values(counts).reduce((a, b) => a + b, 0);

async function takesOnlyOwn(scene: Scene, to: Workload): Promise<void> {
  const kinds = Object.keys(framesTo(scene, to));
  const before = sum(await refusedFrames(to.host));
  assert.deepEqual(await reaching(scene, to), kinds.filter((one) => /^(own|free)/.test(one)));
  assert.equal(
    sum(await refusedFrames(to.host)) - before,
    kinds.filter((one) => one.startsWith("false")).length,
    "each false frame is counted",
  );
}

const STEPS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  async "no honest frame is refused"({ world, near, far, trusted, service }) {
    const [{ ip6 }] = trusted.attachment.interfaces;
    await trusted.sh("ip address add 172.20.0.9/32 dev lo; ip link set lo up");
    for (const client of [near, far]) {
      for (const to of [`-s 4000 ${trusted.ip}`, `-s 4000 -t 255 ${ip6}`, "172.20.0.9"]) {
        await client.sh(`ping -c 1 -W 10 ${to}`);
      }
      await client.sh("ping -L -c 1 -W 10 ff02::1%eth0");
      await client.tries(`timeout 1 bash -c ': </dev/tcp/${service.ip}/80'`);
    }
    await world.manager.must("network", "check", "vault");
    for (const host of world.hosts) assert.deepEqual(await refusedFrames(host), {}, host.name);
  },

  async "a workload gets only frames with the addresses of their sender, or with free ones"(scene) {
    const { near, far, nearPlain, farPlain, rogue, vault } = scene;
    for (const to of [near, far, nearPlain, farPlain]) await takesOnlyOwn(scene, to);
    assert(`${rogue.host.address} . ${vault.vni}` in await refusedFrames(near.host));
    assert(`${await farAddressOf(rogue.host)} . ${vault.vni}` in await refusedFrames(far.host));
  },

  async "an echo or a notice arrives only if it names an endpoint of its sender"(scene) {
    const { rogue, trusted, near, far } = scene;
    for (const to of [near, far]) {
      const echo = (kind: number, ...macs: Workload[]) =>
        `${digits(to.mac)}07414750000${kind}88b6${macs.map(({ mac }) => digits(mac)).join("")}`;
      const frames = Object.fromEntries(
        Object.entries({ own: rogue, false: trusted }).flatMap(([word, named]) => [
          [`${word} request`, echo(1, named, to)],
          [`${word} reply`, echo(2, to, named)],
          [`${word} notice`, echo(3, named, to)],
        ]),
      );
      frames["request of a stopped endpoint"] = echo(1, scene.ownKept, to);
      const way = wayTo(scene, to);
      const before = sum(await refusedFrames(to.host));
      assert.deepEqual(
        await arriving(way, { ...way, host: to.host }, frames, framesTo(scene, to)["own IPv4"]),
        ["own request", "own reply", "own notice"],
      );
      assert.equal(sum(await refusedFrames(to.host)) - before, 3, "only false ones are counted");
    }
  },

  async "a member cannot have a peer send a packet on as an echo"(scene) {
    const { rogue, trusted, near } = scene;
    const capture = await Capture.start({
      ...{ host: near.host.lab, netns: "agent-vault", device: "vxlan0" },
      filter: "ether proto 0x0800",
    });
    // An echo goes to the address in the packet's first six bytes.
    const packet = digits(trusted.mac) + ipv4(rogue.ip, near.ip).slice(16);
    const own = framesTo(scene, near)["own IPv4"];
    inject(wayTo(scene, near), [
      `${digits(near.mac)}0741475000010800${packet}`,
      own + "00".repeat(8),
    ]);
    await capture.sees(/\.31337 > /);
    assert.deepEqual(await capture.stop("ether src 07:41:47:50:00:02"), []);
  },

  async "an SA takes no packet with the outer address of a different host"(scene) {
    const { rogue, trusted, near, farPlain } = scene;
    for (
      const [to, kind, prefix, posed, netns] of [
        [near, "false IPv4", "", trusted.host.address, near.host.lab.netns],
        [
          ...[farPlain, "false pod", `ip netns exec ${FAR}`, await farAddressOf(trusted.host)],
          farPlain.host.lab.path(`/run/netns/${FAR}`),
        ],
      ] as const
    ) {
      const frames = framesTo(scene, to);
      // The size tells this packet from the last one, which must arrive. It gets the false address after its encryption.
      const padded = { [kind]: frames[kind] + "00".repeat(700) };
      const pose = `${prefix} nft 'table ip pose { chain out {
        type filter hook postrouting priority 2147483647;
        meta l4proto esp ip length 800-900 ip saddr set ${posed}; }; }'`;
      await planted(rogue.host, [pose, `${prefix} nft delete table ip pose`], async () => {
        const changes = await xfrmChanges(netns, async () => {
          assert.deepEqual(await reaching(scene, to, padded), [], `${kind} to ${to.name}`);
        }, 1);
        assert.deepEqual(Object.keys(changes), ["XfrmInStateMismatch"]);
      });
    }
  },

  async "a trace names the check"({ world: { manager, hosts }, rogue, trusted }) {
    for (const host of hosts) await host.ready();
    const nft = "ip netns exec agent-vault nft";
    const rewrite =
      `${nft} 'table bridge planted { chain out { type filter hook postrouting priority 0;
      ip saddr ${rogue.ip} ip saddr set ${trusted.ip}; }; }'`;
    await planted(rogue.host, [rewrite, `${nft} delete table bridge planted`], async () => {
      for (const [to, host] of [["near", "cloud1"], ["far", "home1"]]) {
        const words = `bad ${host}: refused by the source address check: .* not belong to cloud2`;
        await isBlamed(manager, `rogue ${to}`, "guard", new RegExp(words));
      }
    });
    await isHealthy(manager, "rogue near");
  },

  async "the doctors and the metrics name a host that keeps sending"(scene) {
    const { world: { manager }, far } = scene;
    const forged = framesTo(scene, far)["false IPv4"];
    const timer = setInterval(() => inject(wayTo(scene, far), [forged]), 500);
    try {
      for (const host of [far.host, manager]) {
        await doctorFinds(host, /^cloud2 keeps sending to home1 from addresses on vault /);
      }
    } finally {
      clearInterval(timer);
    }
    assert.match(
      await far.host.must("metrics"),
      /^agent_refused_frames_total\{network="vault",peer="cloud2"\} [1-9]\d/m,
    );
  },

  async "an address that moves is taken from its new host, and no longer from the former"(scene) {
    const { ownKept, trusted, near } = scene;
    const [{ endpointId }] = ownKept.attachment.interfaces;
    await near.host.socket.delete(`/v1/endpoints/${endpointId}`);
    const moved = await trusted.host.addWorkload("moved", ["vault"], { ip: ownKept.ip });
    await waitFor("the new holder to get through", () => moved.reaches(near.ip));
    const { "own kept endpoint": former } = framesTo(scene, near);
    assert.deepEqual(await reaching(scene, near, { former }), []);
  },

  async "the check holds while the receiver's agent is stopped"(scene) {
    const { near, nearPlain, world } = scene;
    const [{ ip }] = (await scene.rogue.host.addWorkload("kept4", ["vault"])).attachment.interfaces;
    await waitFor("the receiver to know it", () => near.reaches(ip));
    await world.manager.killAgent();
    for (const to of [near, nearPlain]) await takesOnlyOwn({ ...scene, ownKept: { ip } }, to);
  },

  async "it holds after a boot without a leader"(scene) {
    const { world, trusted, rogue, near } = scene;
    await powerCycle(world.lab, trusted.host);
    trusted.host.startAgent();
    await trusted.host.sh("ip netns add trusted");
    await waitFor("the rogue to reach it", () => rogue.reaches(trusted.ip));
    const { "own IPv4": own, "false stranger": stranger } = framesTo(scene, trusted);
    const borrowed = own.slice(0, 24) + ipv4(near.ip, trusted.ip);
    assert.deepEqual(await reaching(scene, trusted, { own, stranger, borrowed }), ["own"]);
  },
};

Deno.test("a member sends only as itself", (t) =>
  withWorldCluster(LAYOUT, async (world) => {
    const scene = await populate(world);
    let isWhole = true;
    for (const [name, step] of Object.entries(STEPS)) {
      isWhole = await t.step(name, () => step(scene)) && isWhole;
    }
    // So that the hosts' logs are shown.
    assert(isWhole, "a step has failed");
  }));
