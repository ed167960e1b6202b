import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { range } from "../load/first_replies.ts";
import { type Path, tcpThroughput } from "../load/traffic.ts";
import { median } from "../statistics.ts";
import { type Nebula, NEBULA_NETNS } from "./nebula.ts";
import { nebulaHop, NETWORK, type Scene, settled, startNebula } from "./scene.ts";

const NEAR = "near";

/** Starts a server at the far end, unless one runs there. */
export async function pathTo(
  from: ClusterHost,
  to: ClusterHost,
  netns: string,
  ip: string,
): Promise<Path> {
  to.start(["ip", "netns", "exec", netns, "iperf3", "--server"], { output: "null" });
  await waitFor("iperf3", () => to.sh(`ip netns exec ${netns} ss -Hltn | grep :5201`));
  return { label: "ours", from: from.lab, to: to.lab, netns, ip };
}

/** One TCP stream on each path in turn. The order is reversed from turn to turn. */
export async function measureThroughput(
  scene: Scene,
  nebula: Nebula,
  turns: number,
): Promise<Record<string, number>> {
  const { relays: [cloud, edge], home, office, shop } = scene;
  // A network of its own keeps the larger MTU of one site.
  await cloud.createNetwork(NEAR, { encrypted: true, internal: true });
  const [near, nearPeer] = [
    await cloud.addWorkload(NEAR, [NEAR]),
    await edge.addWorkload(NEAR, [NEAR]),
  ];
  await waitFor("the near pair", () => near.reaches(nearPeer.ip));
  await startNebula(scene, nebula);
  const byNebula = (to: ClusterHost) => pathTo(home.host, to, NEBULA_NETNS, nebula.endOf(to).ip);
  const paths = Object.entries({
    near: await pathTo(cloud, edge, NEAR, nearPeer.ip),
    direct: await pathTo(home.host, office.host, NETWORK, office.ip),
    relay: await pathTo(home.host, shop.host, NETWORK, shop.ip),
    nebula_direct: await byNebula(office.host),
    nebula_relay: await byNebula(shop.host),
  });
  const ways = async () =>
    `ours relayed by ${await settled(scene)}; Nebula sends to the office by way of ` +
    `${await nebulaHop(scene, nebula, office.host)}, to the shop by way of ` +
    await nebulaHop(scene, nebula, shop.host);
  const mtus = [near, home].map((one) => one.sh("cat /sys/class/net/eth0/mtu"));
  const [nearMtu, farMtu] = (await Promise.all(mtus)).map(Number);
  console.log(`\nTCP, Mbit/s; MTU ${nearMtu} near, ${farMtu} far, 1300 with Nebula`);
  console.log(`  before: ${await ways()}`);

  const measured: Record<string, number>[] = [];
  // What is slow the first time (caches, a route, a TCP metric) is no part of the comparison.
  for (let turn = 0; turn <= turns; turn++) {
    const figures: Record<string, number> = {};
    for (const [name, path] of turn % 2 === 0 ? paths : paths.toReversed()) {
      figures[name] = ((await tcpThroughput(1, 1).run(path)).tcp1 ?? Number.NaN) * 1000;
    }
    if (turn === 0) continue;
    measured.push(figures);
    console.log(
      `  turn ${turn}: ${paths.map(([name]) => `${name} ${figures[name]?.toFixed(0)}`).join(", ")}`,
    );
  }
  console.log(`  after: ${await ways()}`);
  await nebula.stop();

  const result: Record<string, number> = {};
  console.log(`${"median (min–max)".padEnd(18)}${"Mbit/s".padEnd(20)}÷ near, turn by turn`);
  for (const [name] of paths) {
    const rates = measured.map((figures) => figures[name] ?? Number.NaN);
    const ratios = measured.map((figures, turn) => (rates[turn] ?? 0) / (figures.near ?? 0));
    console.log(`  ${name.padEnd(16)}${range(rates, 0).padEnd(20)}${range(ratios, 2)}`);
    result[`${name}_mbit_s`] = Math.round(median(rates));
    if (name !== "near") result[`${name}_ratio`] = Number(median(ratios).toFixed(3));
  }
  return result;
}
