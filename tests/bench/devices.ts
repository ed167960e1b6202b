// needs: root netns vxlan nft wireguard
/**
 * TCP from a device to a workload on its device host, vs. WireGuard by hand with a routed veth and the same MTU.
 * Then the CPU time that the leader and the device host spend on adding device 10 and device 1,000.
 *
 * Usage: scripts/bench devices [--runs N]
 *
 * @module
 */
import { parseArgs } from "node:util";
import { DEVICES } from "../../src/protocol/mod.ts";
import { enrol, reaches, run } from "../e2e/devices/scene.ts";
import { Cluster, ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Laptop, WG } from "../lab/sites/laptop.ts";
import { withCpuMs } from "./agent_process.ts";
import { median, ratioSpread } from "./statistics.ts";

const { values } = parseArgs({ options: { runs: { type: "string", default: "7" } } });
const PATH = "/v1/networks/pos/devices";
/** Number of additions in a figure. The kernel counts CPU time in steps of 10 ms. */
const SAMPLES = 60;
const BY_HAND = "10.9.1.2";

async function connectByHand(laptop, server) {
  const [laptopKey, serverKey] = await Promise.all(
    [laptop, server].map(async (host, at) =>
      (await host.sh(`set -e; umask 077; ${WG} genkey >/run/key
      ip link add hand mtu ${DEVICES.mtuBytes} up type wireguard; ip address add 10.9.0.${
        at + 1
      }/24 dev hand
      ${WG} set hand listen-port 51000 private-key /run/key; ${WG} show hand public-key`)).trim()
    ),
  );
  await laptop.sh(`set -e; ip route add ${BY_HAND} dev hand
    ${WG} set hand peer ${serverKey} endpoint ${server.address}:51000 allowed-ips ${BY_HAND}`);
  await server.sh(`set -e; ${WG} set hand peer ${laptopKey} allowed-ips 10.9.0.1
    sysctl -qw net.ipv4.ip_forward=1; ip netns add api
    ip link add inner up type veth peer name eth0 netns api; ip address add 10.9.1.1/24 dev inner
    ip -n api link set eth0 up; ip -n api address add ${BY_HAND}/24 dev eth0
    ip -n api route add default via 10.9.1.1`);
}

async function measureThroughput(laptop, targets) {
  for (const [, host, ip] of targets) {
    host.start(["ip", "netns", "exec", "api", "iperf3", "--server"], { output: "null" });
    await waitFor("iperf3", () => host.sh("ip netns exec api ss -Hltn | grep :5201"));
    await reaches(laptop, ip);
  }
  const pairs = [];
  for (let turn = 0; turn < Number(values.runs); turn++) {
    const pair = {};
    for (const [name, , ip] of turn % 2 === 0 ? targets : targets.toReversed()) {
      const { end } = JSON.parse(await laptop.sh(`iperf3 --client ${ip} --time 2 --json`));
      pair[name] = Math.round(end.sum_received.bits_per_second / 1e6);
    }
    console.log(`TCP: ${pair.ours} Mbit/s, by hand ${pair.byHand}`);
    pairs.push(pair);
  }
  return {
    mbit_s: median(pairs.map(({ ours }) => ours)),
    by_hand_mbit_s: median(pairs.map(({ byHand }) => byHand)),
    ratio: ratioSpread(pairs),
  };
}

async function add(manager, number) {
  const pair = await crypto.subtle.generateKey("X25519", true, ["deriveBits"]);
  const publicKey = new Uint8Array(await crypto.subtle.exportKey("raw", pair.publicKey)).toBase64();
  await manager.socket.post(PATH, {
    name: `d${number}`,
    group: `g${Math.ceil(number / 200)}`,
    publicKey,
  });
}

/** Adds and removes the same device. The request returns once the device host has confirmed it. */
async function measureAddition(manager, gate, number) {
  const total = { leader: 0, host: 0 };
  for (let sample = 0; sample < SAMPLES; sample++) {
    const [[, hostMs], leaderMs] = await withCpuMs(
      [manager],
      () => withCpuMs([gate], () => add(manager, number)),
    );
    total.leader += leaderMs;
    total.host += hostMs;
    await manager.socket.delete(`${PATH}?name=d${number}`);
  }
  const [leader, host] = Object.values(total).map((ms) => Number((ms / SAMPLES).toFixed(1)));
  console.log(`device ${number}: ${leader} ms of CPU on the leader, ${host} ms on the device host`);
  return { leader, host };
}

await withHosts(2, async (lab, hosts) => {
  const [manager, gate] = hosts;
  await Cluster.form(hosts);
  await manager.createNetwork("pos");
  const api = await gate.addWorkload("api", ["pos"]);
  await run(manager, `device enable pos --node ${gate.name} --public ${gate.address}`);
  const server = new ClusterHost(await lab.addHost("server", { address: "192.0.2.9/24" }));
  const laptop = await Laptop.start(lab, "laptop", {
    address: "192.0.2.10/24",
    nameServer: server.address,
  });
  await enrol(manager, laptop, "--no-dns");
  await connectByHand(laptop, server);
  const tcp = await measureThroughput(laptop, [["ours", gate, api.ip], [
    "byHand",
    server,
    BY_HAND,
  ]]);

  for (let number = 2; number < 10; number++) await add(manager, number);
  // Cold code would make device 10 look expensive.
  await measureAddition(manager, gate, 10);
  const few = await measureAddition(manager, gate, 10);
  for (let first = 10; first < 1000; first += 10) {
    await Promise.all(Array.from({ length: 10 }, (_, at) => add(manager, first + at)));
  }
  const many = await measureAddition(manager, gate, 1000);
  const ratio = (many.leader + many.host) / (few.leader + few.host);
  console.log(
    JSON.stringify({ benchmark: "devices", tcp, cpu_ms: { 10: few, 1000: many, ratio } }),
  );
});
