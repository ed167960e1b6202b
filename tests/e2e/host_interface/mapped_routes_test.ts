// needs: root vxlan nft
/**
 * Two LANs are 192.168.1.0/24, and have their routers and tills at the same addresses:
 *
 * ```
 * web ─ host1 ═╦═ host2 (local) ──────────┬─ till7     mapped to 10.200.7.0/24
 *              ╠═ host3 (near, stranger) ─┘
 *              ╚═ host4 ──────────────────── till8     mapped to 10.200.8.0/24
 * ```
 */
import assert from "node:assert/strict";
import { Cluster, ClusterHost, withHosts } from "../../lab/cluster/cluster.ts";
import { assertTablesLoad } from "../../lab/cluster/firewalls.ts";
import { serve } from "../../lab/cluster/greetings.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestLab } from "../../lab/hosts.ts";
import { alone, onDisk } from "../offline/scene.ts";
import { answers, attachHost, closed, type Place } from "./scene.ts";

const REAL = "192.168.1.0/24";
const [ROUTER, STANDBY, TILL] = ["192.168.1.2", "192.168.1.3", "192.168.1.20"];
const [SEVEN, EIGHT] = ["10.200.7.0/24", "10.200.8.0/24"];
const [TILL7, TILL8] = ["10.200.7.20", "10.200.8.20"];

/** Makes a LAN with a machine that is no member. It sends to networks and mapped prefixes by the router. */
async function addTill(lab: TestLab, name: string, bridge: string): Promise<ClusterHost> {
  await lab.underlay.exec("sh", "-c", `ip link add ${bridge} up type bridge forward_delay 0`);
  const routes = [`10.0.0.0/8 via ${ROUTER}`];
  const till = new ClusterHost(await lab.addHost(name, { address: `${TILL}/24`, bridge, routes }));
  await serve(till);
  return till;
}

async function plug(
  lab: TestLab,
  host: ClusterHost,
  bridge: string,
  address: string,
): Promise<void> {
  const link =
    `ip link add name lan-%d master ${bridge} up type veth peer name lan0 netns ${host.lab.netns}`;
  await lab.underlay.exec("sh", "-c", link);
  // A host has the same MAC address after a boot.
  await host.sh(
    `set -e; ip link set lan0 address 02:00:00:00:00:0${
      address.at(-1)
    } up; ip address add ${address}/24 dev lan0`,
  );
}

const hears = (from: Place, address: string, text: string) => answers(from, address, 80, text);

Deno.test("two equal LANs are routed, and each host keeps its own", (test) =>
  withHosts(4, async (lab, hosts) => {
    const [cloud, seven, spare, eight] = hosts;
    const till7 = await addTill(lab, "till7", "seven");
    const till8 = await addTill(lab, "till8", "eight");
    await plug(lab, seven, "seven", ROUTER);
    await plug(lab, spare, "seven", STANDBY);
    await plug(lab, eight, "eight", ROUTER);
    await Cluster.form(hosts);
    await cloud.createNetwork("shop");
    await cloud.createNetwork("other");
    const web = await cloud.addWorkload("web", ["shop"], { name: "web" });
    const local = await seven.addWorkload("local", ["shop"], { name: "local" });
    const near = await spare.addWorkload("near", ["shop"], { name: "near" });
    const stranger = await spare.addWorkload("stranger", ["other"]);
    await Promise.all([serve(web), serve(near)]);
    const { ip } = await attachHost(seven, "shop");
    await attachHost(eight, "shop");
    await hears(near, TILL, `till7 sees ${STANDBY}`);
    const add = (prefix: string, via: string, ...more: string[]) =>
      cloud.must("route", "add", "shop", prefix, "--via", via, ...more);
    await add(SEVEN, seven.name, "--to", REAL);
    await add(EIGHT, eight.name, "--to", REAL);

    await test.step("a workload reaches each till by its mapped address", async () => {
      await hears(web, TILL7, `till7 sees ${ROUTER}`);
      await hears(web, TILL8, `till8 sees ${ROUTER}`);
      await hears(local, TILL7, `till7 sees ${ROUTER}`);
      await web.sh(`ping -c 1 -W 5 -s 4000 ${TILL7}`);
      assert.match(
        await cloud.must("route", "ls"),
        /STATE +TO\n.*10\.200\.7\.0\/24 .* 192\.168\.1\.0\/24\n/,
      );
    });
    await test.step("each till reaches the workload and the other till", async () => {
      await hears(till7, web.ip, `web sees ${TILL7}`);
      await hears(till8, web.ip, `web sees ${TILL8}`);
      await hears(till7, TILL8, `till8 sees ${ROUTER}`);
    });
    await test.step("a router keeps its LAN, and reaches both mapped prefixes", async () => {
      await hears(seven, TILL, `till7 sees ${ROUTER}`);
      await hears(eight, TILL, `till8 sees ${ROUTER}`);
      await hears(seven, TILL7, `till7 sees ${ROUTER}`);
      await hears(seven, TILL8, `till8 sees ${ROUTER}`);
    });
    await test.step("real addresses are closed only to the network's workloads", async () => {
      await hears(near, TILL7, `till7 sees ${ROUTER}`);
      await closed(local, TILL);
      await closed(near, TILL);
      await hears(stranger, TILL, `till7 sees ${STANDBY}`);
      await near.sh(`ip route add ${REAL} via ${ip}`);
      await closed(near, TILL);
      await near.sh(`ip route del ${REAL}`);
    });
    await test.step("a trace names the mapping", async () => {
      const there = await cloud.must("trace", "web", TILL7, "80");
      assert.match(there.replaceAll(/\s+/g, " "), /via host2, which maps it to 192\.168\.1\.20/);
      const { stdout } = await cloud.agent("trace", "near", TILL, "80");
      assert.match(stdout.replaceAll(/\s+/g, " "), /is a real address of a mapped route/);
    });
    await test.step("with --keep-source, a till sees mapped addresses and those of workloads", async () => {
      await add(EIGHT, eight.name, "--to", REAL, "--keep-source");
      await hears(web, TILL8, `till8 sees ${web.ip}`);
      await hears(till7, TILL8, `till8 sees ${TILL7}`);
    });
    await test.step("the mapping outlasts a killed agent, which then changes nothing", async () => {
      await seven.killAgent();
      await hears(web, TILL7, `till7 sees ${ROUTER}`);
      await seven.restartAgent();
      await hears(till7, web.ip, `web sees ${TILL7}`);
      for (const host of hosts) assert.deepEqual(await host.plan(), []);
      await assertTablesLoad(seven, "agent_gateway");
      await waitFor("doctor to find nothing", () => cloud.must("doctor"));
    });
    await test.step("a new real prefix ends the flows to the former one", async () => {
      const flows = () => eight.sh("conntrack -L -p udp --dport 9 2>/dev/null");
      // The flow must not end by itself.
      await eight.sh("echo 600 >/proc/sys/net/netfilter/nf_conntrack_udp_timeout");
      await waitFor("a flow", async () => {
        await web.sh(`bash -c 'echo >/dev/udp/${TILL8}/9'`);
        return (await flows()).includes(`src=${TILL}`);
      });
      await cloud.must("route", "rm", "shop", EIGHT);
      await add(EIGHT, eight.name, "--to", "192.168.2.0/24");
      await waitFor(
        "doctor to miss the LAN",
        async () =>
          /host4 maps 10\.200\.8\.0\/24 to 192\.168\.2\.0\/24, but has no route/.test(
            (await cloud.agent("doctor")).stdout,
          ),
      );
      assert.match(await flows(), /src=192\.168\.1\.20/);
      await till8.sh("ip address add 192.168.2.20/24 dev eth0");
      await eight.sh("ip address add 192.168.2.2/24 dev lan0");
      await hears(web, TILL8, "till8 sees 192.168.2.2");
      await waitFor("the flow to end", async () => await flows() === "");
    });
    await test.step("a standby maps the same prefix, and takes over", async () => {
      await attachHost(spare, "shop");
      await add(SEVEN, spare.name, "--standby");
      await hears(spare, TILL7, `till7 sees ${STANDBY}`);
      await onDisk([seven, spare], REAL, "routers");
      await powerCycle(lab, seven);
      await hears(web, TILL7, `till7 sees ${STANDBY}`);
      await till7.sh(`ip route replace 10.0.0.0/8 via ${STANDBY}`);
      await hears(till7, web.ip, `web sees ${TILL7}`);
    });
    await test.step("a router maps after a boot without a leader", async () => {
      await cloud.killAgent();
      await plug(lab, seven, "seven", ROUTER);
      seven.startAgent();
      await alone(seven);
      await hears(seven, TILL7, `till7 sees ${ROUTER}`);
      await till7.sh(`ip route replace 10.0.0.0/8 via ${ROUTER}`);
      await near.sh(`ip route add ${TILL7} via ${ip}`);
      await hears(near, TILL7, `till7 sees ${ROUTER}`);
      await hears(till7, near.ip, `near sees ${TILL7}`);
    });
  }));
