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

/** Gives the host `outside` its link-local address. */
export async function serveLinkLocal({ outside }: Scene): Promise<void> {
  await outside.sh(`ip address add ${LINK_LOCAL}/32 dev eth0`);
}

/** The guards of a pod network. `workload` is a namespace of the first node, on a different network. */
export function guardPoints(scene: Scene, workload: string): readonly Point[] {
  const { one, two, outside, plane } = scene;
  return [
    ["a pod cannot reach a link-local address that its node reaches", async () => {
      await answers(() => one.sh(askFromHost(LINK_LOCAL)), `outside ${one.address}`);
      const filter = `host ${LINK_LOCAL} or udp port ${OPEN_PORT}`;
      const wire = await Capture.start({
        host: outside.lab,
        device: "eth0",
        filter: `ip and (${filter})`,
      });
      await assert.rejects(plane.inside("far", askFromImage(LINK_LOCAL)));
      await sendFromFar(scene, [[OUTSIDE, OPEN_PORT]]);
      await wire.sees(new RegExp(`\\.${OPEN_PORT}: UDP`));
      assert.deepEqual(await wire.stop(`host ${LINK_LOCAL} and tcp[tcpflags] == tcp-syn`), []);
    }],
    ["a pod's datagram reaches the VXLAN port of no host", async () => {
      const [own] = (await one.sh("ip -4 -o address show ag-pods")).match(/[\d.]+(?=\/)/) ?? [];
      const [other] = (await two.sh("ip -4 -o address show ag-pods")).match(/[\d.]+(?=\/)/) ?? [];
      const [bridge] = (await one.sh("ip -4 -o address show cni0")).match(/[\d.]+(?=\/)/) ?? [];
      const targets = [[one, one.address], [one, own], [one, bridge], [two, two.address], [
        two,
        other,
      ]] as const;
      for (const [host, ip] of targets) await assertOnlyOpenPortArrives(scene, host, `${ip}`);
    }],
    [
      "a workload of a different network reaches a NodePort, but no ClusterIP and no pod",
      async () => {
        const ask = (address: string) =>
          one.sh(`ip netns exec ${workload} ${askFromHost(address)}`);
        await answers(() => ask(`${two.address}:${PORTS.node}`), /^web /);
        for (
          const ip of [
            WEB_IP,
            `${API_IP}:443`,
            await plane.running("web"),
            await plane.running("far"),
          ]
        ) {
          await assertUnreached(one, ip, `ip netns exec ${workload}`);
        }
      },
    ],
    ["a neighbour that routes to a node reaches no ClusterIP and no pod", async () => {
      for (const ip of [WEB_IP, await plane.running("web")]) {
        for (const node of [one, two]) {
          await outside.sh(`ip route replace ${ip} via ${node.address}`);
          await assertUnreached(outside, ip);
        }
        await outside.sh(`ip route delete ${ip}`);
      }
    }],
  ];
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

/** A counter behind all other rules of the host's input sees what its sockets get. */
async function assertOnlyOpenPortArrives(
  scene: Scene,
  host: ClusterHost,
  ip: string,
): Promise<void> {
  const ports = [VXLAN_PORT, OPEN_PORT];
  await host.sh(`nft 'table ip arrivals {
    set ports { type inet_service; flags dynamic; }
    chain input {
      type filter hook input priority 2147483647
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
