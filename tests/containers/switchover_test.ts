// needs: root vxlan esp nft rules by-name
import assert from "node:assert/strict";
import { SWITCHOVER_STEPS } from "../../src/protocol/mod.ts";
import { formOneSite, formTwoSites, startTraffic } from "../e2e/switchover/scene.ts";
import { Workload } from "../lab/cluster/cluster.ts";
import { leaderOf, managerOf } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Stream } from "../lab/traffic/stream.ts";
import { reboot, startDocker, withRuntimeHosts } from "./runtimes.ts";

const FAULTS = {
  "a kill of the leader": async (_lab, hosts) => {
    const leader = await leaderOf(hosts);
    await leader.killAgent();
    return leader;
  },
  "a power cut of a host": async (lab, [, two]) => {
    await reboot(lab, two);
    return two;
  },
};

for (const [name, strike] of Object.entries(FAULTS)) {
  Deno.test(`a network with containers becomes encrypted in spite of ${name} in each step`, () =>
    withRuntimeHosts(3, async (lab, hosts) => {
      const [one, two, three] = hosts;
      if (name.includes("power")) await formTwoSites(lab, hosts, "manager");
      else await formOneSite(lab, hosts);
      await two.must("host", "attach", "shop");
      const spared = name.includes("power") ? [one, three] : hosts;
      const { server, traffic } = await startTraffic(lab, spared);
      const docker = spared[1];
      await startDocker(docker, "--bridge=none", "--iptables=false");
      await docker.must("docker", "enable");
      await docker.sh(
        `docker run -d --name till --network shop --security-opt seccomp=unconfined busybox sleep 1500 &&
        ip netns attach till $(docker inspect -f '{{.State.Pid}}' till)`,
      );
      const till = new Workload(docker, "till", null);
      await traffic.ping(
        server,
        (await docker.sh("docker inspect -f '{{.NetworkSettings.Networks.shop.IPAddress}}' till"))
          .trim(),
      );
      traffic.streams.push(await Stream.start(till, server.ip));

      const waiting = three.must("network", "update", "shop", "--encrypted", "--wait");
      let struck = two;
      for (const step of SWITCHOVER_STEPS.slice(0, -1)) {
        await waitFor(
          `the step ${step}`,
          async () =>
            await managerOf(struck) &&
            (await one.socket.get("/v1/networks/shop")).switchover?.step === step,
          180_000,
        );
        struck = await strike(lab, hosts);
        struck.startAgent();
      }
      await waiting;
      assert(
        !await traffic.isReadable(() =>
          waitFor("the attached host", () => two.sh(`ping -c 1 -W 1 ${server.ip}`))
        ),
      );
      await traffic.lostNothing();
    }));
}
