// needs: root vxlan nft by-name
// uses: d7d01ab6
/** Hosts of 0.9.0 and of this release list each other's containers, and running workloads get their IDs with the upgrade. */
import assert from "node:assert/strict";
import { prints, serve } from "../containers/docker_scene.ts";
import { startDocker, withRuntimeHosts } from "../containers/runtimes.ts";
import { AGENT } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

const LISTED =
  `curl -fsS --unix-socket /run/agent/discovery/proxy/docker.sock http://docker/containers/json |
  grep -o '"Names":[^]]*]' | cut -d'"' -f4 | sort | xargs`;

Deno.test("shared labels and workload IDs through an upgrade from d7d01ab6, and a fallback", async () => {
  const old = await releasedProgram("d7d01ab6");
  await withRuntimeHosts(2, async (_, hosts) => {
    const [manager, worker] = hosts;
    const cluster = await MixedCluster.form(hosts, old, 1);
    await cluster.must(manager, "network", "create", "proxy", "--share-labels", "traefik");
    for (const host of hosts) {
      await startDocker(host);
      await cluster.must(host, "docker", "enable");
      await serve(host, `on-${host.name}`, "--network proxy -l traefik.enable=true");
    }
    await worker.sh(
      "docker run -d --name sidecar --network container:on-host2 --stop-signal KILL busybox sleep 9999",
    );
    await cluster.must(worker, "netns", "add", "job", "proxy", "--name", "job");
    const containerId = (await worker.sh("docker inspect -f '{{.Id}}' on-host2")).trim();
    const both = "/on-host1 /on-host2";
    const expect = async (onManager, onWorker, identified) => {
      await prints(manager, LISTED, onManager);
      await prints(worker, LISTED, onWorker);
      return await waitFor("the workload IDs", async () => {
        const { items: endpoints } = JSON.parse(
          await cluster.must(manager, "endpoint", "ls", "--json"),
        );
        const ids = new Map(
          endpoints.flatMap(({ name, workloadId }) => workloadId ? [[name, workloadId]] : []),
        );
        assert.deepEqual([...ids.keys()].sort(), identified);
        return ids;
      });
    };
    await expect(both, both, []);
    await cluster.install(manager, AGENT);
    await expect(both, both, ["on-host1"]);
    await cluster.install(worker, AGENT);
    const all = `${both} /sidecar`;
    assert.equal(
      (await expect(all, all, ["job", "on-host1", "on-host2"])).get("on-host2"),
      containerId,
    );
    await cluster.install(worker, old);
    await worker.sh("docker restart on-host2");
    await expect(both, both, ["job", "on-host1"]);
  });
});
