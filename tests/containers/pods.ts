/** Pods without Kubernetes: namespaces that the standard plugin `bridge` has set up, as a runtime has it do. */
import { execFileSync } from "node:child_process";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { unpackedTree } from "../lab/cluster/programs.ts";
import type { PathEnd } from "../lab/traffic/udp_pair.ts";

/** The directory with Debian's CNI plugins. */
export async function standardPlugins(): Promise<string> {
  return `${await unpackedTree("--host-programs")}/usr/lib/cni`;
}

/** The guest has the module, and does not load it. The machine's kernel is left as it is: see `bridge-nf` in `// needs:`. */
export function loadBridgeNetfilter(): void {
  if (Deno.env.get("AGENT_LAB") === "guest") execFileSync("modprobe", ["br_netfilter"]);
}

/** Makes the namespace `name`, and gives it to the first plugin of the configuration at `path`. */
export async function addPod(host: ClusterHost, name: string, path: string): Promise<PathEnd> {
  await host.sh(`ip netns add ${name} && ip -n ${name} link set lo up`);
  const { ips: [{ address }] } = JSON.parse(await callBridge(host, "ADD", name, path));
  return { netns: host.lab.path(`/run/netns/${name}`), ip: address.replace(/\/.*/, "") };
}

/** Undoes {@linkcode addPod}. */
export async function deletePod(host: ClusterHost, name: string, path: string): Promise<void> {
  await callBridge(host, "DEL", name, path);
  await host.sh(`ip netns delete ${name}`);
}

async function callBridge(host: ClusterHost, command: string, name: string, path: string) {
  const { plugins: [first], ...list } = JSON.parse(await host.lab.exec("cat", path));
  const directory = await standardPlugins();
  return await host.sh(`
    export CNI_COMMAND=${command} CNI_CONTAINERID=${name} CNI_NETNS=/run/netns/${name} CNI_IFNAME=eth0
    echo '${JSON.stringify({ ...list, ...first })}' | CNI_PATH=${directory} ${directory}/bridge`);
}
