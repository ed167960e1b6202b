/**
 * The data plane with the module `esp4_offload`, which any program may load. All hosts of the guest have one kernel, and
 * so the same modules. These checks come last, and so does their file in the guest: the module stays as long as the kernel has
 * not freed each SA, which it does at a time of its own.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { ClusterHost, Workload } from "../lab/cluster/cluster.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { outboundSas } from "../lab/esp/esp_positions.ts";
import { isWell } from "../lab/sites/doctor.ts";
import { FAR } from "../lab/sites/world.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { readProcNet, TcpPair } from "../lab/traffic/sockets.ts";
import { carriesEveryFlow, opens } from "./flows.ts";
import { tryNonces } from "./nonces.ts";
import { onlyInEsp, type Scene } from "./scene.ts";

const MODULE = "esp4_offload";

/** Only a guest with one of Debian's kernels may load it. */
export const MAY_LOAD_MODULES: boolean = Deno.env.get("AGENT_STOCK_KERNEL") === "1";

const CHUNK = new Uint8Array(64 << 10);
/** What each connection carries under each key. */
const BULK_BYTES = 1 << 20;
/** Maximum number of repeated segments, of about 1,500. TCP repeats a few without a loss, when an acknowledgement is late. */
const FEW_REPEATS = 15;

/** The devices of the manager whose packets pass in ESP. */
const SEALED = [
  "agent-later vxlan0",
  "agent-later vxlan1",
  "agent-plain vxlan1",
  "agent-shop vxlan0",
  "agent-shop vxlan1",
  "agent-vault vxlan0",
  "agent-vault vxlan1",
  "agent_gateway agent_sealed",
  "agent_gateway agent_sites",
];

async function modprobe(...args: readonly string[]): Promise<boolean> {
  return (await new Deno.Command("modprobe", { args: [...args, MODULE] }).output()).success;
}

/** The VXLAN devices in a host's namespaces that take no bursts. */
async function limitedDevices(host: ClusterHost): Promise<readonly string[]> {
  const text = await host.sh(
    `for name in $(ls /run/netns | grep ^agent); do
      ip -n $name -d -o link show type vxlan | sed "s/^/$name /"
    done`,
  );
  return [...text.matchAll(/^(\S+) \d+: (\w+).* gso_max_segs 1\b/gm)]
    .map(([, namespace, device]) => `${namespace} ${device}`).sort();
}

/** The SAs that a host has sent with, on both sides. */
async function sendingSas(
  host: ClusterHost,
): Promise<readonly { readonly spi: string; readonly packets: number; readonly number: number }[]> {
  const text = await host.sh(`ip -s xfrm state; ip -n ${FAR} -s xfrm state`);
  return text.split(/^(?=src )/m).map((block) => ({
    spi: / spi (0x[0-9a-f]+)/.exec(block)?.[1] ?? "",
    packets: Number(/lifetime current:\s+\d+\(bytes\), (\d+)\(packets\)/.exec(block)?.[1]),
    number: Number(/ oseq (0x[0-9a-f]+)/.exec(block)?.[1]),
  })).filter(({ number }) => number > 0);
}

function repeatedSegments({ netns }: Workload): number {
  const [names, values] = readProcNet(netns, "snmp").split("\n")
    .filter((line) => line.startsWith("Tcp:")).map((line) => line.split(" "));
  return Number(values[names.indexOf("RetransSegs")] ?? assert.fail("the kernel counts them"));
}

async function carry(pair: TcpPair, bytes: number): Promise<void> {
  let arrived = 0;
  await waitFor(`${bytes} bytes to arrive`, async () => {
    for (let turn = 0; turn < 100 && arrived < bytes; turn++) {
      arrived += pair.push(CHUNK);
      await pause(1);
    }
    return arrived >= bytes;
  });
}

/** Sends bulk TCP within the site and to the other one: before, during and after a rotation. */
async function carriesBulkAcrossKey({ vault: { first }, world }: Scene, to: readonly Workload[]) {
  const { manager } = world;
  using all = new DisposableStack();
  const pairs = to.map(({ netns, ip }) => all.use(TcpPair.connect(first.netns, netns, ip, 5100)));
  const repeatedBefore = repeatedSegments(first);
  for (const pair of pairs) await carry(pair, BULK_BYTES);
  const before = await sendingSas(manager);
  await manager.socket.post("/v1/networks/vault/rotate", undefined);
  await waitFor("the old SAs of both peers to go", async () => {
    for (const pair of pairs) pair.push(CHUNK);
    const now = (await sendingSas(manager)).map(({ spi }) => spi);
    return before.filter(({ spi }) => !now.includes(spi)).length >= to.length;
  });
  for (const pair of pairs) await carry(pair, BULK_BYTES);

  const repeated = repeatedSegments(first) - repeatedBefore;
  const sas = await sendingSas(manager);
  const fresh = sas.filter(({ spi }) => !before.some((old) => old.spi === spi));
  const said = `${repeated} segments were repeated; the new SAs: ${JSON.stringify(fresh)}`;
  console.log(said);
  assert.equal(fresh.filter(({ number }) => number > BULK_BYTES / 3000).length, to.length, said);
  assert.deepEqual(sas.filter(({ packets, number }) => packets !== number), [], said);
  assert(repeated <= FEW_REPEATS, said);
}

/** The checks, in their order. */
export function offloadChecks(scene: Scene): Readonly<Record<string, () => Promise<void>>> {
  const { vault: { first, near }, world } = scene;
  const { manager } = world;
  const peers = [near];
  /** A plan makes the agent read everything again, as it does every 30 seconds. */
  const comesTo = async (devices: readonly string[]) => {
    await manager.plan();
    await waitFor(
      `bursts to be limited on [${devices}]`,
      async () => `${await limitedDevices(manager)}` === `${devices}`,
    );
  };
  return {
    async "bulk TCP passes a new key without the module for offload, and no device is limited"() {
      const far = await world.host("home1").addWorkload("vault-bulk", ["vault"], { name: "bulk" });
      peers.push(far);
      for (const to of peers) await opens({ from: first, to, ip: to.ip, port: 5000 });
      await carriesBulkAcrossKey(scene, peers);
      assert.deepEqual(await limitedDevices(manager), []);
    },

    async "without the module, an SA repeats no nonce, and has no hard limit"() {
      assert.deepEqual(await tryNonces(scene), { repeats: false, hasHardLimit: false });
    },

    async "an SA gets no offload later, and the limit on bursts comes and goes with the module"() {
      assert(await modprobe());
      await comesTo(SEALED);
      const unload = () => waitFor("no SA to have the module", () => modprobe("--remove"));
      assert.deepEqual(await tryNonces(scene, unload), { repeats: false, hasHardLimit: false });
      await comesTo([]);
    },

    async "an SA that is made while the module loads has a hard limit, or repeats no nonce"() {
      const place = [manager.lab.netns, manager.address] as const;
      const before = outboundSas(...place).map(({ spi }) => spi);
      const [isLoaded] = await Promise.all([
        modprobe(),
        manager.socket.post("/v1/networks/vault/rotate", undefined),
      ]);
      assert(isLoaded);
      await waitFor("the old SA to go", () => {
        const now = outboundSas(...place).map(({ spi }) => spi);
        return before.some((spi) => !now.includes(spi));
      });
      const { repeats, hasHardLimit } = await tryNonces(scene);
      assert(hasHardLimit || !repeats);
    },

    async "with the module, a new SA has a hard limit"() {
      assert((await tryNonces(scene)).hasHardLimit);
    },

    async "with the module, bulk TCP passes a new key, and each counted packet takes one sequence number"() {
      assert(await modprobe());
      await carriesBulkAcrossKey(scene, peers);
      assert(!await modprobe("--remove"), "the new SAs have the module");
    },

    async "with the module, every flow is only in ESP, and a mirror gets nothing else"() {
      await manager.sh(`ip link add mirror0 up type dummy; tc qdisc add dev eth0 clsact
        tc filter add dev eth0 egress matchall action mirred egress mirror dev mirror0`);
      const mirror = await Capture.start({ host: manager.lab, device: "mirror0" });
      await onlyInEsp(scene, async () => {
        for (const from of peers) {
          await carriesEveryFlow({ from, to: first, ip: first.ip, port: 5000 });
        }
        using pair = TcpPair.connect(first.netns, near.netns, near.ip, 5101);
        await carry(pair, BULK_BYTES / 4);
      });
      assert.deepEqual(await mirror.stop("udp portrange 20000-28191"), []);
      assert((await mirror.packets("esp")).length > 100);
      await manager.sh("tc qdisc delete dev eth0 clsact; ip link delete mirror0");
    },

    async "without the limit, a check fails exactly if the kernel drops bursts"() {
      const unlimited = "ip -n agent-vault link set vxlan0 gso_max_segs 65535";
      await manager.must("network", "check", "vault");
      using pair = TcpPair.connect(first.netns, near.netns, near.ip, 5102);
      const repeatedBefore = repeatedSegments(first);
      // The agent repairs the limit every 30 seconds, and has just done that.
      await comesTo(SEALED);
      await manager.sh(unlimited);
      const { status, stdout } = await manager.agent("network", "check", "vault");
      await manager.sh(unlimited);
      await carry(pair, BULK_BYTES / 4);
      const stalls = repeatedSegments(first) - repeatedBefore > FEW_REPEATS;
      console.log(`bulk TCP ${stalls ? "stalls" : "passes"} without the limit`);
      assert.deepEqual(
        [status, /cloud1 reach cloud2, but GSO\s+bursts/.test(stdout)],
        stalls ? [5, true] : [0, false],
        stdout,
      );
      await comesTo(SEALED);
      await manager.must("network", "check", "vault");
    },

    async "a new device has the limit, the agent has nothing to change, and the doctor names the module"() {
      await manager.createNetwork("young", { encrypted: true });
      await manager.addWorkload("young-first", ["young"]);
      assert.deepEqual(await limitedDevices(manager), [...SEALED, "agent-young vxlan0"].sort());
      assert.deepEqual(await manager.plan(), []);
      assert.match((await manager.agent("doctor")).stdout, /ESP offload is enabled on cloud1/);
      await waitFor(
        "the doctor",
        () => isWell(manager, /have refused connections|ESP offload/),
      );
    },
  };
}
