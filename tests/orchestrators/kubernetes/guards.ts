/** What must not get through. Each check first shows that the same packet arrives from a place that may send it. */
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { UdpSocket } from "../../lab/traffic/sockets.ts";
import { askFromHost, askFromImage, OUTSIDE } from "../lab.ts";
import { API_IP } from "./control_plane.ts";
import { answers, type Point } from "./points.ts";
import { podEnd, PORTS, type Scene, WEB_IP } from "./scene.ts";

/** The host `outside` serves it. It is no cloud's metadata address. */
const LINK_LOCAL = "169.254.77.7";
/** The UDP port of plain networks. */
const VXLAN_PORT = 19999;
/** A port like any other. */
const OPEN_PORT = 5555;

/** For tcpdump: the packets that begin connections of TCP. */
const FIRST_PACKETS = "tcp[tcpflags] == tcp-syn";

/** Gives the host `outside` its link-local address. */
export async function serveLinkLocal({ outside }: Scene): Promise<void> {
  await outside.sh(`ip address add ${LINK_LOCAL}/32 dev eth0`);
}

/** The guards of a pod network. `workload` is a namespace of the first node, on a different network. */
export function guardPoints(scene: Scene, workload: string): readonly Point[] {
  return [
    ["a pod cannot reach a link-local address that its node reaches", () => linkLocal(scene)],
    ["a pod's datagram reaches the VXLAN port of no host", () => vxlanPort(scene)],
    [
      "a workload of a different network reaches a NodePort, but no ClusterIP and no pod",
      () => otherNetwork(scene, workload),
    ],
    ["a neighbour that routes to a node reaches no ClusterIP and no pod", () => neighbour(scene)],
  ];
}

async function linkLocal(scene: Scene): Promise<void> {
  const { one, outside, plane } = scene;
  await answers(() => one.sh(askFromHost(LINK_LOCAL)), `outside ${one.address}`);
  const filter = `ip and (host ${LINK_LOCAL} or udp port ${OPEN_PORT})`;
  const wire = await Capture.start({ host: outside.lab, device: "eth0", filter });
  await assert.rejects(
    plane.inside("far", askFromImage(LINK_LOCAL)),
    /exit code 143|wget: can.t connect/,
  );
  await sendFromFar(scene, [[OUTSIDE, OPEN_PORT]]);
  await wire.sees(new RegExp(`\\.${OPEN_PORT}: UDP`));
  assert.deepEqual(await wire.stop(FIRST_PACKETS), []);
}

async function vxlanPort(scene: Scene): Promise<void> {
  const { one, two } = scene;
  await two.must("host", "attach", "pods", "--open", `${OPEN_PORT}-${VXLAN_PORT}/udp`);
  for (
    const [host, device] of [[one, "eth0"], [one, "ag-pods"], [one, "cni0"], [two, "eth0"], [
      two,
      "ag-pods",
    ]] as const
  ) {
    const [{ addr_info: [{ local }] }] = JSON.parse(
      await host.sh(`ip -4 -j address show ${device}`),
    );
    await assertOnlyOpenPortArrives(scene, host, local);
  }
}

async function otherNetwork(scene: Scene, workload: string): Promise<void> {
  const { one, two } = scene;
  const inside = `ip netns exec ${workload}`;
  await answers(() => one.sh(`${inside} ${askFromHost(`${two.address}:${PORTS.node}`)}`), /^web /);
  await assertWebHearsNothing(scene, async (web) => {
    for (const address of [WEB_IP, web, `${API_IP}:443`]) {
      await assertUnreached(one, address, inside);
    }
  });
}

function neighbour(scene: Scene): Promise<void> {
  const { one, two, outside } = scene;
  return assertWebHearsNothing(scene, async (web) => {
    for (const ip of [WEB_IP, web]) {
      for (const node of [one, two]) {
        await outside.sh(`ip route replace ${ip} via ${node.address}`);
        await assertUnreached(outside, ip);
      }
      await outside.sh(`ip route delete ${ip}`);
    }
  });
}

/** A failed request proves too little: a different guard may have dropped only the answer. */
async function assertWebHearsNothing(
  scene: Scene,
  attempts: (web: string) => Promise<void>,
): Promise<void> {
  const web = await scene.plane.running("web");
  const filter = `ip and dst host ${web}`;
  const bridge = await Capture.start({ host: scene.two.lab, device: "cni0", filter });
  await attempts(web);
  await sendFromFar(scene, [[web, OPEN_PORT]]);
  await bridge.sees(new RegExp(`\\.${OPEN_PORT}: UDP`));
  assert.deepEqual(await bridge.stop(FIRST_PACKETS), []);
}

/** curl ends with 7 if it is refused, and with 28 if nothing answers. */
async function assertUnreached(host: ClusterHost, address: string, prefix = ""): Promise<void> {
  const line = `${prefix} curl -s -m 2 http://${address}/`;
  const { status } = await host.lab.output(["sh", "-c", line]);
  assert([7, 28].includes(status), `${host.name}: ${line} has ended with ${status}`);
}

/** The length of the pod's datagrams. No frame of VXLAN is so short. */
const PROBE_BYTES = 11;

async function sendFromFar({ one, plane }: Scene, targets: readonly (readonly [string, number])[]) {
  const { netns } = await podEnd(one, await plane.running("far"));
  using socket = UdpSocket.open(netns);
  for (const [ip, port] of targets) socket.send(new Uint8Array(PROBE_BYTES), ip, port);
}

/** Looks behind the guard of pods, and before the filter that drops what is no frame of a member. */
async function assertOnlyOpenPortArrives(
  scene: Scene,
  host: ClusterHost,
  ip: string,
): Promise<void> {
  const ports = [VXLAN_PORT, OPEN_PORT];
  await host.sh(`nft 'table ip arrivals {
    set ports { type inet_service; flags dynamic; }
    chain input {
      type filter hook input priority -100
      udp length ${8 + PROBE_BYTES} add @ports { udp dport }
    }
  }'`);
  try {
    await sendFromFar(scene, ports.map((port) => [ip, port]));
    const arrived = () => host.sh("nft list set ip arrivals ports | grep elements");
    await answers(() => arrived(), `elements = { ${OPEN_PORT} }`);
  } finally {
    await host.sh("nft delete table ip arrivals");
  }
}
