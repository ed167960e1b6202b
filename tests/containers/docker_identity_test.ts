// needs: root vxlan nft rules by-name
/** What a container's program finds out about itself and its peers. */
import "./new_runtimes.ts";
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { addressOf, endpointsOf, prints } from "./docker_scene.ts";
import { startDocker, stopDocker, withRuntimeCluster } from "./runtimes.ts";

const DATA_ROOT = ["--data-root", "/var/lib/docker/elsewhere"];

Deno.test("a container is what its application expects", (test) =>
  withRuntimeCluster(1, async (cluster) => {
    const host = cluster.manager;
    await host.createNetwork("shop");
    await host.createNetwork("mail");
    await startDocker(host, ...DATA_ROOT);
    await host.must("docker", "enable");
    const run = (name, options, script = "true") =>
      host.sh(`docker run -d --stop-signal KILL --name ${name} --network shop ${options} busybox \
        sh -c '${script}; exec sleep 600'`);

    await test.step("its hosts file has its plain IPv4 address from the start, also at boot", async () => {
      await run("own", "--restart always --hostname own", "grep own /etc/hosts");
      await prints(host, "docker logs own", `${await addressOf(host, "own")}\town`);
      await stopDocker(host, "TERM");
      await startDocker(host, ...DATA_ROOT);
      const line = `${await addressOf(host, "own")}\town`;
      await prints(host, "docker logs own", `${line}\n${line}`);
    });

    await test.step("the line of a further network comes and goes with it", async () => {
      const lines = () => host.sh("docker exec own grep own /etc/hosts");
      const before = await lines();
      await host.sh("docker network connect mail own");
      assert.match(await lines(), /^(10\.64\.\d+\.\d+\town\n){2}$/);
      await host.sh("docker network disconnect mail own");
      assert.equal(await lines(), before);
    });

    await test.step("a replica's address leads back to its hostname", async () => {
      await run("rabbit-1", "--network-alias rabbit --hostname mq1");
      await run("rabbit-2", "--network-alias rabbit");
      for (const [container, name] of [["rabbit-1", "mq1.shop"], ["rabbit-2", "rabbit-2.shop"]]) {
        const lookup = `docker exec own nslookup ${await addressOf(host, container)}`;
        await prints(host, `${lookup} | sed -n 's/.*name = //p'`, name);
      }
    });

    await test.step("a pre_start hook gets none of its service's clients", async () => {
      const labels = "-l com.docker.compose.service=rabbit -l com.docker.compose.hook=pre_start";
      await run("hook", `--network-alias rabbit ${labels}`);
      const id = (await host.sh("docker ps -q --filter name=hook")).trim();
      await waitFor(
        "the hook's aliases",
        async () =>
          (await endpointsOf(cluster, "shop")).some(({ aliases }) => aliases.includes(id)),
      );
      const lookup = "docker exec own nslookup -type=a rabbit.shop";
      await prints(host, `${lookup} | grep -c '^Address.* 10.64.'`, "2");
    });
  }));
