// needs: root vxlan nft
/**
 * The source ports of the agent's VXLAN devices, on this machine's own kernel. It need not have ESP: the test stops the
 * agent, takes the policies and guards away, and captures the bare packets.
 */
import assert from "node:assert/strict";
import { forgedUdp } from "../../lab/traffic/forged_frame.ts";
import { FrameSocket } from "../../lab/traffic/sockets.ts";
import { farOf, networksOf, projectionOf, type Scene } from "./anywhere_lab.ts";
import { FIRST_PORT, type Lab, nodeOf, overlayTest, run } from "./overlay_lab.ts";

const SCENE: Scene = { sites: ["cloud", "cloud", "home"], epochs: [1] };
const FLOWS = 64;
const TARGET_MAC = "02:00:00:00:99:99";
const [BANK, TRANSIT, CARRIER] = [FIRST_PORT + 1, FIRST_PORT + 7, 19_998];

/** Host 1 gets all kinds of devices. Without ESP it has problems with its SAs, and with nothing else. */
async function setUp(lab: Lab): Promise<void> {
  const port = (hostPort: number, isEncrypted: boolean) => ({
    protocol: "tcp",
    hostPort,
    isEncrypted,
    vtepAddresses: [],
    standby: [],
    nodeIds: { serving: [nodeOf(2), nodeOf(3)], standby: [] },
  });
  const { sites, transit, installed } = projectionOf(lab, 1, SCENE);
  const ingressHosts = lab.hosts.map((host) => (
    { nodeId: nodeOf(host), vtepAddress: `192.0.2.${host}`, mtuBytes: 1450 }
  ));
  const ingress = [port(8080, false), port(8443, true)];
  const more = { sites, transit, installed, ingress, ingressHosts };
  const reconciler = lab.start(1);
  reconciler.setDesired(lab.desired(1, networksOf(lab, SCENE), more));
  await reconciler.settled();
  assert.deepEqual((await reconciler.plan()).filter((line) => /link|sysctl/.test(line)), []);
  await reconciler.close();
}

/** Each device: its namespace, its name, and the port from which it must send. Null: many. */
function devicesOf(lab: Lab): readonly (readonly [string, string, number | null])[] {
  const gateway = `${lab.prefix}-1-agent_gateway`;
  return [
    [lab.sandbox(1, "bank"), "vxlan0", BANK],
    [lab.sandbox(1, "bank"), "vxlan1", BANK],
    [lab.sandbox(1, "shop"), "vxlan0", null],
    [lab.sandbox(1, "shop"), "vxlan1", TRANSIT],
    [gateway, "agent_tunnel", null],
    [gateway, "agent_sealed", TRANSIT],
    [gateway, "agent_sites", TRANSIT],
    [farOf(lab, 1), "carrier0", CARRIER],
  ];
}

/** The source ports of the flows through one device. A far device's packets are seen inside the carrier's. */
async function sourcePortsOf(lab: Lab, namespace: string, device: string): Promise<number[]> {
  const isFar = ["vxlan1", "agent_sites"].includes(device);
  const peer = isFar ? "240.65.0.3" : "192.0.2.2";
  await run(`bridge -n ${namespace} fdb replace ${TARGET_MAC} dev ${device} dst ${peer} self`);
  const seen = await lab.capture(1, "udp", / > 198\.51\.100\.9\./, () => {
    using socket = FrameSocket.open(`/run/netns/${namespace}`, device);
    for (let flow = 1; flow <= FLOWS + 1; flow++) {
      const toIp = flow > FLOWS ? "198.51.100.9" : "198.51.100.2";
      const path = {
        fromMac: "02:00:00:00:99:01",
        toMac: TARGET_MAC,
        fromIp: "198.51.100.1",
        toIp,
      };
      assert(socket.send(forgedUdp({ ...path, fromPort: flow, toPort: 9 }, new Uint8Array(8))));
    }
    return Promise.resolve();
  });
  const sender = isFar ? /IP 240\.65\.0\.1\.(\d+) >/g : /IP 192\.0\.2\.1\.(\d+) >/g;
  return [...seen.matchAll(sender)].map(([, port]) => Number(port));
}

async function assertSourcePorts(lab: Lab): Promise<void> {
  const far = farOf(lab, 1);
  await run(`
    for namespace in ${lab.host(1)} ${far}; do
      ip -n $namespace xfrm policy flush
      ip netns exec $namespace nft flush ruleset
    done
    bridge -n ${far} fdb replace 02:00:00:00:99:03 dev carrier0 dst 192.0.2.3
    ip -n ${far} neigh replace 240.65.0.3 dev carrier0 lladdr 02:00:00:00:99:03
    ip netns exec ${lab.host(1)} sh -c 'ping -c 1 192.0.2.2 && ping -c 1 192.0.2.3'`);
  for (const [namespace, device, port] of devicesOf(lab)) {
    const ports = await sourcePortsOf(lab, namespace, device);
    const what = `${device} of ${namespace}`;
    assert(ports.length >= FLOWS, `${what}: ${ports.length} flows were seen`);
    if (port !== null) assert.deepEqual([...new Set(ports)], [port], what);
    else assert(new Set(ports).size > FLOWS / 2 && Math.min(...ports) >= 32_768, what);
  }
}

async function start(lab: Lab): Promise<void> {
  for (const name of ["bank1", "shop1"]) await lab.addWorkload(name);
  await setUp(lab);
}

overlayTest(
  "encrypted devices and the carrier send from one port, plain ones from many",
  3,
  async (lab) => {
    await start(lab);
    await assertSourcePorts(lab);
  },
);

overlayTest(
  "that holds again after the namespaces' ranges of ports were changed",
  3,
  async (lab) => {
    await start(lab);
    for (const namespace of new Set(devicesOf(lab).map(([namespace]) => namespace))) {
      await lab.in(namespace, "sysctl -qw net.ipv4.ip_local_port_range='1024 2047'");
    }
    await setUp(lab);
    await assertSourcePorts(lab);
  },
);
