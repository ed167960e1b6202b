// needs: root netns vxlan esp nft bridge-nf
/** Nodes in a cloud and behind the NAT of a shop. The standard plugins set the pods up, and a rule stands for kube-proxy. */
import assert from "node:assert/strict";
import { addPod, loadBridgeNetfilter, standardPlugins } from "../containers/pods.ts";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { greeter } from "../lab/greeter.ts";
import { isWell } from "../lab/sites/doctor.ts";
import { withWorldCluster } from "../lab/sites/world.ts";
import { MARKER_HEX } from "../lab/traffic/pinger.ts";

const DIRECTORY = "/run/net.d";
const SERVICE = "10.96.0.20";

const layout = { cloud: { nat: "one-to-one" }, shop: { nat: "masquerade" } } as const;

const inPod = (node: ClusterHost, script: string) => node.sh(`ip netns exec pod ${script}`);

/** That of a network between sites. */
const MTU_BYTES = 1308;

async function enable(node: ClusterHost): Promise<void> {
  await node.must(
    ...["kubernetes", "enable", "pods", "--config-directory", DIRECTORY],
    ...["--plugin-directory", await standardPlugins()],
  );
}

/** Starts a pod that tells each client whom it sees, and returns its address. */
async function startPod(node: ClusterHost): Promise<string> {
  const configured = `grep -q '"mtu": ${MTU_BYTES}' ${DIRECTORY}/10-agent.conflist`;
  await waitFor("the MTU of sites", () => node.sh(configured));
  const { ip } = await addPod(node, "pod", `${DIRECTORY}/10-agent.conflist`);
  const server = greeter("serve", node.name, 80, "0.0.0.0");
  node.start(["ip", "netns", "exec", "pod", ...server], { output: "null" });
  return ip;
}

Deno.test("pods in two sites", (t) =>
  withWorldCluster(layout, async (world) => {
    const [cloud, shop] = [world.manager, world.host("shop1")];
    loadBridgeNetfilter();
    await using wire = await world.watch();
    await cloud.must("network", "create", "pods", "--kubernetes");
    for (const node of [cloud, shop]) await enable(node);
    const [inCloud, inShop] = [await startPod(cloud), await startPod(shop)];
    const curl = (ip: string) => `curl -sS -m 2 telnet://${ip}:80 </dev/null`;
    const ask = (from: ClusterHost, ip: string) =>
      waitFor(`an answer of ${ip}`, () => inPod(from, curl(ip)));
    const ping = `ping -c 1 -W 5 -p ${MARKER_HEX}`;

    await t.step("pods reach each other with their own addresses", async () => {
      assert.equal(await ask(cloud, inShop), `shop1 sees ${inCloud}`);
      assert.equal(await ask(shop, inCloud), `cloud1 sees ${inShop}`);
    });

    await t.step("a node and a Service reach the pod behind the NAT", async () => {
      assert.match(await cloud.sh(curl(inShop)), /^shop1 sees 10\.64\./);
      await cloud.sh(`nft 'table ip proxy { chain in { type nat hook prerouting priority -100;
        ip daddr ${SERVICE} dnat to ${inShop}; }; }'`);
      assert.equal(await ask(cloud, SERVICE), `shop1 sees ${inCloud}`);
    });

    await t.step("pods have the MTU of sites, and packets of full size pass", async () => {
      for (const [node, peer] of [[cloud, inShop], [shop, inCloud]] as const) {
        await inPod(node, `${ping} -M do -s ${MTU_BYTES - 28} ${peer}`);
      }
    });

    await t.step("the doctor finds nothing, and the internet has seen only ESP", async () => {
      for (const node of [cloud, shop]) await waitFor("all to be well", () => isWell(node));
      await wire.assertSealed({ atLeast: 10 });
    });
  }));
