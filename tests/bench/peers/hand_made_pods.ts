/**
 * Pods of two nodes with the agent, and of two hosts without one that have the same bridges and VXLAN by hand.
 *
 * @module
 */
import { addPod, standardPlugins } from "../../containers/pods.ts";
import { Cluster, type ClusterHost } from "../../lab/cluster/cluster.ts";
import type { Path } from "../load/traffic.ts";
import { HAND_MADE_WORKLOAD, handMadeAddress, setUpByHand } from "./hand_made.ts";

const POD = "pod";
const DIRECTORY = "/run/net.d";
const CONFIGURATION = `${DIRECTORY}/10-agent.conflist`;

/** The first two hosts get the agent. The others get none, so their packets pass none of its rules. */
export async function makePodPaths(hosts: readonly ClusterHost[]): Promise<readonly [Path, Path]> {
  const [one, two, three, four] = hosts;
  await Cluster.form([one, two]);
  await one.must("network", "create", "pods", "--kubernetes");
  const request = {
    network: "pods",
    configDirectory: DIRECTORY,
    pluginDirectory: await standardPlugins(),
  };
  for (const node of [one, two]) await node.socket.post("/v1/self/kubernetes", request);
  await addPod(one, POD, CONFIGURATION);
  const ours = await addPod(two, POD, CONFIGURATION);

  const list = JSON.parse(await one.lab.exec("cat", CONFIGURATION));
  const [left, right] = [{ host: three.lab, number: 1 }, { host: four.lab, number: 2 }];
  await setUpByHand(left, right, list.plugins[0].mtu);
  for (const [own, other] of [[left, right], [right, left]]) {
    list.plugins[0].ipam.ranges = [[{ subnet: `10.244.${own.number}.0/24` }]];
    Deno.writeTextFileSync(own.host.path("/run/pods.conflist"), JSON.stringify(list));
    // The workload's end of the veth becomes the host's. Every pod network masquerades its way out.
    await own.host.exec(
      "sh",
      "-ec",
      `ip -n ${HAND_MADE_WORKLOAD} link set eth0 down
      ip -n ${HAND_MADE_WORKLOAD} link set eth0 name link0 netns 1
      ip address add ${handMadeAddress(own)}/24 dev link0
      ip link set link0 up
      ip route add 10.244.${other.number}.0/24 via ${handMadeAddress(other)}
      nft 'table ip pods { chain out { type nat hook postrouting priority 100;
        ip saddr 10.244.0.0/16 ip daddr != 10.244.0.0/16 masquerade; }; }'`,
    );
  }
  await addPod(three, POD, "/run/pods.conflist");
  const byHand = await addPod(four, POD, "/run/pods.conflist");
  return [
    { label: "ours", from: one.lab, to: two.lab, netns: POD, ip: ours.ip },
    { label: "by hand", from: three.lab, to: four.lab, netns: POD, ip: byHand.ip },
  ];
}
