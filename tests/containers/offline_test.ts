// needs: root vxlan nft bridge-nf by-name
/** Docker, Podman and pods while no leader answers. */
import assert from "node:assert/strict";
import { alone, onDisk } from "../e2e/offline/scene.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { addressOf, endpointsOf, prints, serve, wget } from "./docker_scene.ts";
import { preparePodman, serving } from "./podman.ts";
import { addPod, loadBridgeNetfilter } from "./pods.ts";
import { reboot, startDocker, withRuntimeCluster } from "./runtimes.ts";

const PODS = "/etc/cni/net.d/10-agent.conflist";
const CONTAINERS = ["stock", "prices", "fixed"];

Deno.test("containers come back without a leader", (t) =>
  withRuntimeCluster(3, async (cluster, lab) => {
    const [cloud, docker, podman] = [cluster.host(1), cluster.host(2), cluster.host(3)];
    const step = async (name: string, work: () => Promise<void>) =>
      assert(await t.step(name, work), "later steps build on this one");
    await cloud.createNetwork("shop", { spare: 2 });
    await cloud.must("network", "create", "pods", "--kubernetes");
    loadBridgeNetfilter();
    await Promise.all([startDocker(docker), preparePodman(podman, "shop")]);
    await docker.must("docker", "enable", "shop");
    for (const name of CONTAINERS) {
      const ip = name === "fixed" ? "--ip 10.64.0.80" : "";
      await serve(docker, name, `--network shop --restart always ${ip}`);
    }
    const runTill = () =>
      podman.sh(`podman run -d --stop-signal KILL --name till --network shop -p 8080:80 \\
        --network-alias till.example ${serving("till")}`);
    await runTill();
    await docker.sh("mkdir -p /etc/cni/net.d");
    await docker.agent("kubernetes", "enable", "pods");
    const pod = await addPod(docker, "pod", PODS);
    const addresses = () => Promise.all(CONTAINERS.map((name) => addressOf(docker, name)));
    const sells = async () => {
      for (const name of CONTAINERS) await prints(podman, `podman exec till ${wget(name)}`, name);
      await prints(docker, `docker exec stock ${wget("till.example")}`, "till");
      await prints(docker, `curl -sm 2 http://${podman.address}:8080/`, "till");
    };
    await sells();
    await waitFor("the spares", async () => (await endpointsOf(cluster, "shop")).length === 8);
    const [before, endpoints] = [await addresses(), await endpointsOf(cluster, "shop")];
    await onDisk([docker, podman], "till", ...CONTAINERS, ...endpoints.map(({ id }) => id));
    await onDisk([docker], "pods");
    await step(
      "the doctor names the containers that an older Docker does not tell apart",
      async () => {
        const isOlder = parseInt(await docker.sh("docker version -f '{{.Server.Version}}'")) < 29;
        const said = (await docker.agent("doctor", "--offline")).stdout.replace(/\s+/g, " ");
        assert.equal(
          /reachable, prices and stock would change addresses/.test(said),
          isOlder,
          said,
        );
      },
    );
    await cloud.killAgent();
    await alone(docker, podman);

    await step("a container restarts, or is made anew with its name", async () => {
      await docker.sh("docker restart stock fixed");
      await podman.sh("podman restart till && podman rm -f till");
      await runTill();
      await sells();
      assert.deepEqual(await addresses(), before);
    });

    await step("after a power cut, each container has its own address again", async () => {
      for (const host of [docker, podman]) await reboot(lab, host);
      for (const host of [docker, podman]) host.startAgent();
      await waitFor("the plugin", () => docker.sh("ls /run/docker/plugins/agent.sock"));
      await Promise.all([startDocker(docker), podman.sh("podman start till")]);
      await sells();
      assert.deepEqual(await addresses(), before);
    });

    await step("a node's pods have their prefix again", async () => {
      assert.equal((await addPod(docker, "pod", PODS)).ip, pod.ip);
    });

    const meets = async () => {
      await prints(podman, `podman exec scale ${wget("labels.example")}`, "labels");
      await prints(docker, `docker exec labels ${wget("scale")}`, "scale");
    };
    await step("new containers take spares, and find each other by name and alias", async () => {
      await serve(docker, "labels", "--network shop --network-alias labels.example");
      await podman.sh(
        `podman run -d --stop-signal KILL --name scale --network shop ${serving("scale")}`,
      );
      await meets();
    });

    await step("the leader's return changes no endpoint", async () => {
      await cloud.restartAgent();
      for (const host of [docker, podman]) await host.ready();
      await sells();
      const now = await waitFor("new spares", async () => {
        const all = await endpointsOf(cluster, "shop");
        return all.length === 10 && all;
      });
      const old = now.filter(({ id }) => endpoints.some((one) => one.id === id));
      assert.deepEqual(
        old.flatMap(({ name }) => name ?? []).sort(),
        [...CONTAINERS, "labels", "scale", "till"].sort(),
      );
      await meets();
    });
  }));
