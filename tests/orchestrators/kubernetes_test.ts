// needs: root vxlan nft bridge-nf all-cpus
import assert from "node:assert/strict";
import { STATE_DIR } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { isWell } from "../lab/sites/doctor.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { Flow } from "../lab/traffic/flow.ts";
import { nextProgram } from "../upgrade/rolling.ts";
import { PATIENCE_MS, POD_RANGE, SERVICE_RANGE } from "./kubernetes/control_plane.ts";
import { guardPoints, serveLinkLocal } from "./kubernetes/guards.ts";
import { KubeProxy, startKubelet } from "./kubernetes/node.ts";
import { pod } from "./kubernetes/objects.ts";
import { answers, pathPoints, podPoints, type Point } from "./kubernetes/points.ts";
import { deploy, podEnd, type Scene, startKubernetes, WEB_IP } from "./kubernetes/scene.ts";
import { askFromImage, OUTSIDE, reboot, withOrchestratorLab } from "./lab.ts";

// One test with steps, because a control plane takes long to start.
Deno.test("Kubernetes with the agent as its only pod network", (t) =>
  withOrchestratorLab(2, async (lab) => {
    const check = async (points: readonly Point[], prefix = "") => {
      for (const [title, run] of points) await t.step(prefix + title, async () => void await run());
    };
    // As Docker leaves a host.
    await lab.cluster.host(2).sh("iptables -P FORWARD DROP");
    const scene = await startKubernetes(lab);
    const { one, two, plane } = scene;
    await one.createNetwork("shop");
    await one.addWorkload("stranger", ["shop"]);
    await serveLinkLocal(scene);
    await plane.startControllers();

    let proxies: KubeProxy[] = [];
    for (const mode of ["iptables", "nftables"] as const) {
      await Promise.all(proxies.map((proxy) => proxy.remove()));
      const isFirst = proxies.length === 0;
      const nothingWasBare = await watchWire(scene);
      proxies = await Promise.all([one, two].map((node) => KubeProxy.start(node, mode)));
      if (isFirst) await deploy(scene);
      await check([
        ...await pathPoints(scene),
        ...guardPoints(scene, "stranger"),
        ["no packet with the address of a pod or a Service has left a host bare", nothingWasBare],
      ], `${mode}: `);
    }

    const nothingWasBare = await watchWire(scene);
    await check([
      ["the doctor finds nothing on either node", async () => {
        for (const node of [one, two]) await waitFor("all to be well", () => isWell(node));
      }],
      ...podPoints(scene),
      ["pods lose no packet, and new ones start, while the agents are killed", () => kill(scene)],
      ["pods lose no packet while the agents are upgraded", () => upgrade(scene)],
      [
        "after a reboot no pod starts before the guard, and then all return",
        () => rebootNode(scene),
      ],
      ["all this has put no packet of a pod on the wire bare", nothingWasBare],
      ["a node that is removed keeps only the leases of its pods", () => removeNode(scene)],
    ]);
  }));

/** Captures what the nodes send. The function that it returns ends that, and asserts that all was in VXLAN. */
async function watchWire({ lab, one }: Scene): Promise<() => Promise<void>> {
  const { subnet } = await one.socket.get<{ subnet: string }>("/v1/networks/pods");
  const bare = `(net ${subnet} or net ${POD_RANGE} or net ${SERVICE_RANGE})`;
  const filter = `ip and not src ${OUTSIDE} and (${bare} or icmp)`;
  const wire = await Capture.start({ host: lab.underlay, device: "underlay", filter });
  return async () => {
    await one.sh(`ping -c 1 ${OUTSIDE}`);
    await wire.sees(/echo request/);
    assert.deepEqual((await wire.stop(bare)).slice(0, 10), []);
  };
}

async function startFlow({ one, two, plane }: Scene): Promise<Flow> {
  const [far, web] = [await plane.running("far"), await plane.running("web")];
  return await Flow.start([await podEnd(one, far), await podEnd(two, web)]);
}

async function kill(scene: Scene): Promise<void> {
  const { one, two, plane } = scene;
  const flow = await startFlow(scene);
  try {
    for (const node of [one, two]) await node.killAgent("KILL");
    await plane.create(pod("orphan", two));
    const orphan = await plane.running("orphan");
    await answers(() => plane.inside("far", askFromImage(orphan)), /^orphan /);
    for (const node of [one, two]) await node.restartAgent();
    await flow.lostNothing();
  } finally {
    flow.end();
  }
  for (const node of [one, two]) assert.deepEqual(await node.plan(), []);
}

/** No release has pod networks, so the upgrade is to the present program with one more format level. */
async function upgrade(scene: Scene): Promise<void> {
  const { one, two } = scene;
  const level = async () => (await one.socket.get<{ level: number }>("/v1/cluster")).level;
  const before = await level();
  const directory = Deno.makeTempDirSync();
  const program = await nextProgram(directory);
  const flow = await startFlow(scene);
  try {
    for (const node of [two, one]) {
      await node.killAgent("TERM");
      const run = `exec "$0" run >>${STATE_DIR}/agent.log 2>&1 </dev/null`;
      node.start(["sh", "-c", run, program], { output: "null" });
      await node.ready();
    }
    await waitFor("the level to rise", async () => await level() > before);
    await two.ready();
    await flow.lostNothing();
  } finally {
    flow.end();
    Deno.removeSync(directory, { recursive: true });
  }
}

async function rebootNode({ lab, two, plane }: Scene): Promise<void> {
  const prefix = async () => JSON.parse(await two.must("kubernetes", "status", "--json")).prefix;
  const before = await prefix();
  // As Podman's package leaves one. The runtime must not turn to it.
  await two.sh(`cd /etc/cni/net.d
    sed 's/cni0/other0/; s/agent-ready/other-leases/' 10-agent.conflist >87-other.conflist`);
  await reboot(lab, two);
  await startKubelet(two);
  const isRefused = () => two.sh("grep -q 'agent-ready: file exists' /var/log/kubelet.log");
  await waitFor("a pod to be refused its address", isRefused, PATIENCE_MS);
  assert.equal(await two.sh("ip -o -4 address show to 10.244.0.0/16"), "");
  await assert.rejects(two.sh("ip link show other0"), /"other0" does not exist/);

  await two.restartAgent();
  await KubeProxy.start(two, "nftables");
  await plane.ready(two);
  assert.equal(await prefix(), before);
  const ask = () => plane.inside("far", askFromImage(WEB_IP));
  assert.match(await waitFor("the Service to answer", ask, PATIENCE_MS), /^web /);
  await two.sh("rm /etc/cni/net.d/87-other.conflist");
}

async function removeNode({ one, two, plane }: Scene): Promise<void> {
  const { prefix } = JSON.parse(await two.must("kubernetes", "status", "--json"));
  const routeToIt = () => one.sh(`ip route show ${prefix} dev ag-pods`);
  assert.notEqual(await routeToIt(), "");
  const pid = two.agentPid();
  await one.must("node", "rm", two.name);
  await waitFor("its agent to end", () => !two.processRuns(pid));
  assert.equal(await two.sh("ls -A /etc/cni/net.d"), "");
  assert.equal(await two.sh("ls -A /run/agent/kubernetes"), "cut-off\nleases\n");
  assert.equal(await two.sh("ls /sys/class/net | grep -E '^(cni|veth|ag)'; true"), "");
  await waitFor("the route to go", async () => await routeToIt() === "");
  const isNotReady = async () => (await plane.readiness(two)).status === "False";
  await waitFor("Kubernetes to notice", isNotReady, PATIENCE_MS);
  await answers(() => plane.inside("far", askFromImage(OUTSIDE)), `outside ${one.address}`);
}
