// needs: root vxlan nft
/** What becomes of real containers when their network is deleted. */
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { prints, serve, wget } from "./docker_scene.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const networksOf = (name) =>
  `docker inspect -f '{{range $name, $_ := .NetworkSettings.Networks}}{{$name}} {{end}}' ${name}`;

Deno.test("a network's end does no harm", (t) =>
  withRuntimeCluster(1, async ({ manager: host }) => {
    const step = async (name, work) =>
      assert(await t.step(name, work), "later steps build on this one");
    const hasFaults = (...codes) =>
      waitFor(`the faults [${codes}]`, async () => {
        const { faults = [] } = JSON.parse((await host.agent("status", "--json")).stdout).docker;
        assert.deepEqual(faults.map(({ code }) => code), codes);
        return true;
      });
    for (const name of ["shop", "pr"]) await host.createNetwork(name);
    await startDocker(host);
    await host.must("docker", "enable");
    await serve(host, "proxy", "--network shop --restart always");
    await serve(host, "edge", "--network pr --restart always");
    await serve(host, "job", "--network pr --network-alias tests");
    await serve(host, "preview", "--network pr");
    await host.sh(`set -e; docker network connect pr proxy; docker network connect shop edge
      docker stop job`);

    await step("containers restart on their other networks, also after a prune", async () => {
      await host.must("network", "rm", "--force", "pr");
      for (const name of ["proxy", "edge"]) await prints(host, networksOf(name), "shop");
      await prints(host, "docker network inspect -f '{{.ConfigOnly}}' pr", "true");
      await host.sh("docker network prune -f && docker restart proxy edge");
      await prints(host, `docker exec proxy ${wget("edge")}`, "edge");
    });

    await step("a container without another network is reported", async () => {
      await hasFaults("container-network-deleted");
      assert.match((await host.agent("doctor")).stdout, /preview: running without the network pr/);
    });

    await step("the name works again at once, and only the stopped container follows", async () => {
      await host.must("network", "create", "pr");
      await host.sh("docker start job && docker restart edge");
      await prints(host, `docker run --rm --network pr busybox ${wget("tests")}`, "job");
      for (const name of ["proxy", "edge"]) await prints(host, networksOf(name), "shop");
      await prints(host, networksOf("preview"), "");
      await host.sh("docker rm -f preview");
      await hasFaults();
    });

    await step(
      "a container without its second interface is reported until it restarts",
      async () => {
        await host.sh(`docker network disconnect -f docker_gwbridge \
        gateway_$(docker inspect -f '{{slice .NetworkSettings.SandboxID 0 12}}' proxy)`);
        await hasFaults("container-no-gateway");
        await host.sh("docker restart proxy");
        await hasFaults();
      },
    );
  }));
