// needs: root vxlan
import assert from "node:assert/strict";
import {
  Cluster,
  type ClusterHost,
  STATE_DIR,
  withCluster,
  withHosts,
  type Workload,
} from "../lab/cluster/cluster.ts";
import { KernelMonitor, kernelState, sandboxState } from "../lab/cluster/kernel.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import type { TestLab } from "../lab/hosts.ts";
import { Pinger } from "../lab/traffic/pinger.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };
/**
 * Maximum time of a repair. The agent checks everything only every 30 seconds, so a faster repair shows that it has
 * reacted to a notification of the kernel. Only the name of a sandbox is checked every second. `bench reconcile`
 * measures the real time: here one look at the state takes longer than a repair.
 */
const REPAIR_MS = 5000;

Deno.test(
  "no packet is lost and nothing changes in the kernel when agents are killed and restarted",
  sanitized,
  () =>
    withCluster(3, async ({ hosts, manager }) => {
      await manager.createNetwork("red");
      const workloads: Workload[] = [];
      for (const host of hosts) workloads.push(await host.addWorkload(`of-${host.name}`, ["red"]));
      const pingers: Pinger[] = [];
      for (const [index, from] of workloads.entries()) {
        const to = workloads[(index + 1) % workloads.length];
        assert(to !== undefined);
        pingers.push(await Pinger.start(from, to.ip));
      }
      const monitors: KernelMonitor[] = [];
      for (const { host, name } of workloads) {
        monitors.push(await KernelMonitor.start(host.lab, "agent-red"));
        monitors.push(await KernelMonitor.start(host.lab, name));
      }
      for (const host of hosts) {
        await host.killAgent();
        await host.restartAgent();
      }
      await Promise.all(hosts.map((host) => host.killAgent()));
      for (const pinger of pingers) await pinger.goesOn();
      await Promise.all(hosts.map((host) => host.restartAgent()));
      for (const host of hosts) assert.deepEqual(await host.plan(), []);
      for (const pinger of pingers) assert.deepEqual((await pinger.stop()).lost, []);
      for (const monitor of monitors) {
        // A workload's own stack finds and forgets neighbours.
        const changes = (await monitor.changes()).filter((line) =>
          !/(REACHABLE|STALE|DELAY|PROBE)\s*$/.test(line)
        );
        assert.deepEqual(changes, []);
      }
    }),
);

/** Manual changes in the sandbox or the workload. `port` is the bridge port. */
const DAMAGES: readonly (readonly [string, string])[] = [
  ["the bridge's FDB entry is deleted", "bridge fdb del $mac dev vxlan0 master"],
  ["the VXLAN device's FDB entry is deleted", "bridge fdb del $mac dev vxlan0 self"],
  [
    "the FDB entry has a wrong host",
    "bridge fdb replace $mac dev vxlan0 self dst 192.0.2.77 permanent; " +
    "bridge fdb append $mac dev vxlan0 self dst 192.0.2.77; " +
    "bridge fdb del $mac dev vxlan0 self dst 192.0.2.2 || :",
  ],
  ["the local workload's FDB entry is deleted", "bridge fdb del $local dev $port master"],
  ["the neighbour is deleted", "ip neigh del $ip dev vxlan0"],
  [
    "the neighbour has a wrong address",
    "ip neigh replace $ip lladdr 02:00:00:00:00:77 dev vxlan0 nud permanent",
  ],
  ["the VXLAN device is down", "ip link set vxlan0 down"],
  ["the bridge is down", "ip link set bridge0 down"],
  ["the port is down", "ip link set $port down"],
  ["the port is removed from the bridge", "ip link set $port nomaster"],
  ["the port learns and floods", "bridge link set dev $port learning on flood on"],
  ["the MTU is changed", "ip link set vxlan0 mtu 1000"],
  ["the VXLAN device is deleted", "ip link del vxlan0"],
  ["the bridge is deleted", "ip link del bridge0"],
  ["the port is deleted, and the workload's interface with it", "ip link del $port"],
];

Deno.test(
  "manual changes are repaired within seconds",
  sanitized,
  (t) =>
    withCluster(2, async ({ hosts }) => {
      const [one, two] = hosts;
      assert(one !== undefined && two !== undefined);
      await one.createNetwork("red");
      const near = await one.addWorkload("near", ["red"]);
      const far = await two.addWorkload("far", ["red"]);
      assert(await near.reaches(far.ip));
      const port = (await one.sh("ip netns exec agent-red ls /sys/class/net | grep ^ep")).trim();
      const variables = `mac=${far.mac} ip=${far.ip} local=${near.mac} port=${port}`;
      for (const [what, command] of DAMAGES) {
        await t.step(what, () => repaired(one, near, far, `${variables}; ${command}`, "agent-red"));
      }
      await t.step(
        "the sandbox's namespace is deleted",
        () => repaired(one, near, far, "ip netns delete agent-red", null),
      );
      await t.step(
        "the workload's interface is down",
        () => repaired(one, near, far, "ip link set eth0 down", near.name),
      );
      await t.step(
        "the workload's address is deleted",
        () => repaired(one, near, far, "ip address flush dev eth0", near.name),
      );
    }),
);

/**
 * Makes a manual change while the agent is stopped, to check that it has an effect. Then continues the agent, which
 * must repair it in time.
 */
async function repaired(
  host: ClusterHost,
  near: Workload,
  far: Workload,
  damage: string,
  netns: string | null,
): Promise<void> {
  const state = async () =>
    await sandboxState(host.lab, "red") + await near.sh("ip -o address show dev eth0 || :");
  const where = netns === null ? [] : ["ip", "netns", "exec", netns];
  const stable = (text: string) =>
    text.replaceAll(/^\d+: /gm, "").split("\n").filter((line) => !line.includes("inet6"));
  const before = stable(await state());
  const pid = `${host.agentPid()}`;
  await host.lab.exec("kill", "-STOP", pid);
  try {
    await host.lab.exec(...where, "sh", "-ec", damage);
    assert.notDeepEqual(stable(await state()), before, "the change has an effect");
  } finally {
    await host.lab.exec("kill", "-CONT", pid);
  }
  await waitFor("the repair", async () => {
    const now = stable(await state());
    const missing = before.filter((line) => !now.includes(line));
    const surplus = now.filter((line) => !before.includes(line));
    if (missing.length + surplus.length === 0) return true;
    throw new Error(["missing:", ...missing, "surplus:", ...surplus].join("\n"));
  }, REPAIR_MS);
  assert(await near.reaches(far.ip));
}

Deno.test(
  "leaving leaves a host's kernel as it was before init",
  sanitized,
  () =>
    withHosts(2, async (_lab, hosts) => {
      const [one, two] = hosts;
      assert(one !== undefined && two !== undefined);
      await two.sh("ip netns add mine; ip netns exec mine ip link set lo up");
      const before = await waitFor("the underlay's addresses to be ready", async () => {
        const state = await kernelState(two.lab);
        return state.includes("tentative") ? null : state;
      });
      const mine = await two.sh("ip netns exec mine ip -o address; ip netns exec mine ip route");
      const cluster = await Cluster.form(hosts);
      for (const network of ["red", "blue"]) await one.createNetwork(network);
      const far = await one.addWorkload("far", ["red", "blue"]);
      await two.socket.post("/v1/attachments", {
        netns: "/run/netns/mine",
        networks: [{ network: "red" }, { network: "blue" }],
      });
      assert(await far.reaches("10.64.0.3"));
      assert.notEqual(await kernelState(two.lab), before);
      await two.must("leave");
      assert.equal(await kernelState(two.lab), before);
      assert.equal(
        await two.sh("ip netns exec mine ip -o address; ip netns exec mine ip route"),
        mine,
      );
      assert.equal(await two.sh(`find ${STATE_DIR} -mindepth 1 -not -path '*/runtime*'`), "");
      assert.equal(await two.sh("ls -d /run/agent* 2>/dev/null || :"), "");
      await cluster.manager.killAgent("TERM");
    }),
);

Deno.test(
  "after a reboot a host is the same node, and its workloads are attached when their namespaces are back",
  sanitized,
  () =>
    withHosts(2, async (lab, hosts) => {
      const [one, two] = hosts;
      assert(one !== undefined && two !== undefined);
      await Cluster.form(hosts);
      await one.createNetwork("red");
      const near = await one.addWorkload("near", ["red"]);
      const far = await two.addWorkload("far", ["red"]);
      assert(await near.reaches(far.ip));
      const nodeId = (await two.ready()).nodeId;
      await reboot(lab, two);
      assert.equal((await two.ready()).nodeId, nodeId);
      await two.lab.exec("ip", "netns", "add", "far");
      await waitFor("the workload to be attached again", () => near.reaches(far.ip));
      await waitFor("nothing to be left to do", async () => (await two.plan()).length === 0);
    }),
);

Deno.test(
  "after a boot, a host closes the subnets although no manager answers",
  sanitized,
  () =>
    withHosts(2, async (lab, [one, two]) => {
      assert(one !== undefined && two !== undefined);
      await Cluster.form([one, two]);
      await one.createNetwork("red", { subnet: "172.30.0.0/24" });
      await waitFor("the file", () => two.sh(`grep 172.30 ${STATE_DIR}/subnets.json`));
      await one.killAgent();
      await powerCycle(lab, two);
      await two.sh(`ip route replace default via ${one.address}`);
      const routeTo = (ip: string) => two.sh(`ip route get ${ip} 2>&1 || true`);
      assert.match(await routeTo("172.30.0.9"), / via /);
      two.startAgent();
      await waitFor("the guard", async () => /No route to host/.test(await routeTo("172.30.0.9")));
      assert.match(await routeTo("172.30.1.9"), / via /);
    }),
);

Deno.test(
  "after a boot, a manager behind the default route stays open although a subnet has its address",
  sanitized,
  () =>
    withHosts(2, async (lab, [one, two]) => {
      assert(one !== undefined && two !== undefined);
      await Cluster.form([one, two]);
      await one.killAgent();
      await powerCycle(lab, two);
      await two.sh(`set -e
        echo '{"v":1,"prefixes":["192.0.2.0/24"],"memberAddresses":[]}' >${STATE_DIR}/subnets.json
        ip route delete 192.0.2.0/24
        ip route replace default via 192.0.2.200 dev eth0 onlink`);
      const routeTo = (ip: string) => two.sh(`ip route get ${ip} 2>&1 || true`);
      two.startAgent();
      await waitFor("the guard", async () => /No route to host/.test(await routeTo("192.0.2.77")));
      assert.match(await routeTo(one.address), / via /);
    }),
);

/** Switches the host off and on. It keeps only its disk. */
async function reboot(lab: TestLab, host: ClusterHost): Promise<void> {
  await powerCycle(lab, host);
  host.startAgent();
}

Deno.test("a running agent needs no file of its program, which later versions remove", () =>
  withCluster(1, async ({ manager }) => {
    await manager.sh(`mount -t tmpfs none ${STATE_DIR}/runtime.shared`);
    // The code for this route is loaded at its first use.
    assert.equal((await manager.socket.request("GET", "/openapi.json")).status, 200);
  }));
