// needs: root vxlan nft by-name
// uses: d7d01ab6
/** A Docker worker of 0.9.0 with running, stopped and pruned containers is upgraded, goes back, and boots with each program. */
import assert from "node:assert/strict";
import { prints, serve, wget } from "../containers/docker_scene.ts";
import { reboot, startDocker, withRuntimeHosts } from "../containers/runtimes.ts";
import { AGENT, STATE_DIR } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("the containers of d7d01ab6 work through an upgrade, a fallback and reboots", async (t) => {
  const old = await releasedProgram("d7d01ab6");
  await withRuntimeHosts(2, async (lab, [manager, host]) => {
    const step = async (name, work) =>
      assert(await t.step(name, work), "later steps build on this one");
    const cluster = await MixedCluster.form([manager, host], old, 1);
    for (const name of ["shop", "back", "jobs"]) {
      await cluster.must(manager, "network", "create", name);
    }
    await startDocker(host);
    await cluster.must(host, "docker", "enable");
    await serve(host, "web", "--network shop --restart always -p 8080:80");
    await serve(host, "stopped", "--network shop --network-alias spare");
    await serve(host, "pruned", "--network jobs --network-alias nightly");
    await host.sh(`set -e; docker network connect back web; docker restart web
      docker stop stopped pruned; docker network prune -f | grep jobs`);
    await waitFor("the files of 0.9.0", () => host.sh(`grep web ${STATE_DIR}/docker-restarting`));
    const address = "docker inspect -f '{{.NetworkSettings.Networks.shop.IPAddress}}' web";
    const ip = (await host.sh(address)).trim();

    async function allWork() {
      await prints(host, address, ip);
      await host.sh("docker start stopped pruned");
      for (
        const [network, name, page] of [
          ["back", "web", "web"],
          ["shop", "spare", "stopped"],
          ["jobs", "nightly", "pruned"],
        ]
      ) await prints(host, `docker run --rm --network ${network} busybox ${wget(name)}`, page);
      await prints(manager, `curl -sm 2 http://${host.address}:8080/`, "web");
      await host.sh("docker stop stopped pruned; docker network prune -f | grep jobs");
      await waitFor("no problem", async () => {
        const { docker } = JSON.parse(await cluster.must(host, "status", "--json"));
        assert.deepEqual(docker.problems, []);
        return true;
      });
    }
    async function bootWith(program) {
      await host.killAgent("TERM");
      await reboot(lab, host);
      cluster.boot(host, program);
      await host.ready();
      await startDocker(host);
      await allWork();
    }

    await step("an upgrade", () => cluster.install(host, AGENT).then(allWork));
    await step("a fallback", () => cluster.install(host, old).then(allWork));
    await step("a reboot that upgrades", () => bootWith(AGENT));
    await step("a reboot", () => bootWith(AGENT));
    await step("a reboot that falls back", () => bootWith(old));
  });
});
