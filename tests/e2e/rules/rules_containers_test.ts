// needs: root vxlan nft rules by-name
import assert from "node:assert/strict";
import { preparePodman, serving } from "../../containers/podman.ts";
import { startDocker, withRuntimeCluster } from "../../containers/runtimes.ts";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { type Party, Talks } from "../../lab/traffic/talks.ts";
import { changing, UDP } from "./closed_shop.ts";

/** Compiling the filter of system calls is slow in the guest. */
const OPTIONS = "--network shop --security-opt seccomp=unconfined";

async function start(
  host: ClusterHost,
  runtime: string,
  name: string,
): Promise<Party & { ip: string }> {
  await host.sh(`${runtime} run -d --name ${name} ${OPTIONS} ${serving(name)}`);
  const format = "{{.State.Pid}} {{.NetworkSettings.Networks.shop.IPAddress}}";
  const [pid, ip] = (await host.sh(`${runtime} inspect -f '${format}' ${name}`)).trim().split(" ");
  return { name, ip, netns: host.lab.path(`/proc/${pid}/ns/net`) };
}

Deno.test(
  "rules follow the names of Docker's and Podman's containers",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withRuntimeCluster(2, async ({ hosts }) => {
      const [one, two] = hosts;
      await one.createNetwork("shop", { defaultAction: "deny" });
      await startDocker(one);
      await one.must("docker", "enable");
      await preparePodman(two, "shop");
      const [web, job] = [await start(one, "docker", "web"), await start(one, "docker", "job")];
      const [db, cache] = [await start(two, "podman", "db"), await start(two, "podman", "cache")];
      for (const [from, to] of [["web", "db"], ["cache", "job"]]) {
        await changing(hosts, () =>
          one.must("rule", "add", "shop", "--from", from, "--to", to, "--port", "80-81"));
      }
      assert.equal(await one.sh("docker exec web wget -qO- db"), "db\n");
      assert.equal(await two.sh("podman exec cache wget -qO- job"), "job\n");

      // Docker gives each container a second interface, on a bridge that they share.
      const second = /inet ([\d.]+)/.exec(await one.sh("docker exec job ip -4 address show eth1"))
        ?.[1];
      assert(second !== undefined);
      using talks = new Talks();
      await talks.expect({
        pass: [talks.open(web, db, db.ip, 81), talks.open(cache, job, job.ip, 81)],
        stop: [
          ...[[job, db], [cache, db], [web, job], [db, web]].map(([from, to]) =>
            talks.open(from, to, to.ip, 81)
          ),
          talks.open(web, job, second, 81, UDP),
        ],
      });
    }),
);
