/** A plain network `shop` on three hosts, with a service, ingress ports, an attached host, IPv6 and multicast. */
import assert from "node:assert/strict";
import { Cluster } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { MARKER } from "../../lab/traffic/frames.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";
import { serveEcho, Stream } from "../../lab/traffic/stream.ts";

const CLIENT = "192.0.2.254";

/** The first two hosts share a site. */
export async function formTwoSites(lab, [one, two, three], role = "worker") {
  const founded = () => one.must("settings", "set", "manager-timing=wide-area");
  await Cluster.form([one, two], role === "manager" ? { managers: 2, founded } : {});
  await three.must(
    "join",
    one.address,
    "--token",
    (await one.createToken({ role })).token,
    "--new-site",
    "home",
  );
  await createShop(lab, one);
}

/** Three managers. Every step waits for each of them, whereas it would skip a silent host that is alone in its site. */
export async function formOneSite(lab, hosts) {
  const founded = () => hosts[0].must("settings", "set", "manager-timing=wide-area");
  await Cluster.form(hosts, { managers: 3, founded });
  await createShop(lab, hosts[0]);
}

async function createShop(lab, one) {
  await lab.underlay.exec("ip", "address", "add", `${CLIENT}/24`, "dev", "underlay");
  await one.createNetwork("shop", { ipv6: true, multicast: {} });
}

/** Starts a server on the first host, and traffic of each kind from the others. */
export async function startTraffic(lab, [one, ...others]) {
  const publish = [{ hostPort: 7001, port: 7, mode: "ingress" }];
  const server = await one.addWorkload("server", ["shop"], { aliases: ["echo"], publish });
  await serveEcho(server);
  const service = JSON.parse(
    await one.must(..."service add shop echo --port 7 --publish 7002:7 --json".split(" ")),
  );
  await server.sh("sysctl -qw net.ipv4.icmp_echo_ignore_broadcasts=0");
  const outside = { spawn: (script) => lab.underlay.spawn(["sh", "-c", `exec ${script}`]) };
  const traffic = new Traffic(lab);
  for (const host of others) {
    const client = await host.addWorkload("client", ["shop"]);
    for (const ip of [server.ip, server.attachment.interfaces[0].ip6, "224.0.0.1"]) {
      await traffic.ping(client, ip);
    }
    traffic.streams.push(await Stream.start(client, service.ip));
    for (const port of [7001, 7002]) {
      traffic.streams.push(await Stream.start(outside, host.address, port));
    }
  }
  return { server, traffic };
}

/** Waits until each host has removed the detour, and has nothing left to do. */
export async function withoutDetour(hosts) {
  for (const host of hosts) {
    await waitFor("the detour to go", () => host.sh("! ip -n agent-shop link | grep 'vxlan[23]'"));
    await host.ready();
    await waitFor("an empty plan", async () => (await host.plan()).length === 0);
  }
}

export class Traffic {
  readonly pingers = new Map();
  readonly streams = [];

  constructor(lab) {
    this.lab = lab;
  }

  async ping(from, ip) {
    await waitFor(`${from.host.name} to reach ${ip}`, () => from.reaches(ip));
    this.pingers.set(`${from.host.name} to ${ip}`, await Pinger.start(from, ip, { perSecond: 20 }));
  }

  /** Whether the switch sees the marker between the hosts, while all traffic goes on. */
  async isReadable(meanwhile = () => {}) {
    const wire = await Capture.start({
      host: this.lab.underlay,
      device: "underlay",
      filter: `not host ${CLIENT}`,
    });
    await meanwhile();
    for (const one of [...this.pingers.values(), ...this.streams]) await one.goesOn();
    await wire.end();
    return await wire.contains(MARKER) ||
      (await wire.packets("udp portrange 19999-28191")).length > 0;
  }

  async lostNothing() {
    for (const stream of this.streams) await stream.stop();
    const results = [];
    for (const [name, pinger] of this.pingers) results.push({ name, ...await pinger.stop() });
    assert.deepEqual(results.filter(({ lost }) => lost.length > 0), []);
    console.log(
      `${
        results.reduce((sum, { answered }) => sum + answered, 0)
      } pings and ${this.streams.length} streams lost nothing`,
    );
  }
}
