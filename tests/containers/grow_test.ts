// needs: root vxlan nft rules by-name
import assert from "node:assert/strict";
import { Workload } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { serveEcho, Stream } from "../lab/traffic/stream.ts";
import { preparePodman } from "./podman.ts";
import { startDocker, stopDocker, withRuntimeCluster } from "./runtimes.ts";

const MORE = 100;

Deno.test("a full /28 of containers grows", (t) =>
  withRuntimeCluster(2, async ({ hosts, hosts: [one, two] }) => {
    await one.createNetwork("shop", { subnet: "10.64.0.0/28", internal: true, ipv6: true });
    await one.createNetwork("neighbour", { subnet: "10.64.0.16/28" });
    for (const host of hosts) {
      await startDocker(host, "--live-restore");
      await host.must("docker", "enable");
    }
    await preparePodman(two, "shop");
    const run = (host, name, command = "sleep 1500") =>
      host.sh(
        `docker run -d --name ${name} --network shop --security-opt seccomp=unconfined busybox ${command}`,
      );
    const pings = (host, from, names, flag = "-4") =>
      waitFor(
        `${from} to reach ${names[0]}`,
        () =>
          host.sh(
            `docker exec ${from} sh -ec 'for to in ${
              names.join(" ")
            }; do ping ${flag} -c 1 -W 1 $to; done'`,
          ),
      );
    const namesOf = (stem, length) => Array.from({ length }, (_, at) => `${stem}${at}`);
    const [old, added] = [namesOf("old", 12), namesOf("new", MORE)];
    const server = await two.addWorkload("server", ["shop"]);
    await serveEcho(server);
    for (const [at, name] of old.entries()) await run(hosts[at % 2], name);
    await one.sh("ip netns attach old0 $(docker inspect -f '{{.State.Pid}}' old0)");
    const stream = await Stream.start(new Workload(one, "old0", null), server.ip);
    await assert.rejects(run(one, "late"), /agent network update shop --grow/);
    await one.must("network", "update", "shop", "--grow");

    await t.step(`${MORE} more start, and old and new ones reach each other by name`, async () => {
      for (const [at, name] of added.entries()) await run(hosts[at % 2], name);
      for (const flag of ["-4", "-6"]) {
        await pings(one, "old0", added, flag);
        await pings(two, "new1", old, flag);
      }
    });
    await t.step(
      "a container has its routes before its first packet, in Docker and in Podman",
      async () => {
        for (const runtime of ["docker", "podman"]) {
          await two.sh(
            `${runtime} run --rm --cap-add NET_RAW --network shop busybox ping -c 1 -W 2 ${server.ip}`,
          );
        }
      },
    );
    await t.step(
      "they outlast a restart of dockerd with live restore, of the agent, and their own",
      async () => {
        await stopDocker(two, "TERM");
        await startDocker(two, "--live-restore");
        await two.killAgent();
        await two.restartAgent();
        await pings(two, "new1", old);
        await two.sh("docker restart -t 0 new1 && docker rm -f new3");
        await pings(one, "old0", ["new1", "new5"]);
        assert.deepEqual(await two.plan(), []);
      },
    );
    await stream.stop();
  }));
