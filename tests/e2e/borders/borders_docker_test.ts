// needs: root vxlan nft bridge-nf by-name
import assert from "node:assert/strict";
import { startDocker, withRuntimeHosts } from "../../containers/runtimes.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Talks } from "../../lab/traffic/talks.ts";
import { holdsOnBridges } from "./bridges.ts";
import { judgesFirstPackets, runContainer } from "./containers.ts";
import { outlastsFlush } from "./flush.ts";
import { keepsPromises } from "./promises.ts";
import { Scene, UDP } from "./scene.ts";

const DELETE_TABLES = "nft 'delete table inet agent_border; delete table bridge agent_border'";

Deno.test("the border of a network holds for Docker's containers", (t) =>
  withRuntimeHosts(3, async (_, hosts) => {
    const scene = await Scene.make(hosts);
    const { host, world } = scene;
    const run = (name: string, options: string) => runContainer(scene, "docker", name, options);
    await startDocker(host);
    await host.must("docker", "enable");
    await t.step("it holds from the first packet", () => judgesFirstPackets(scene, "docker"));
    const { pay, job } = await keepsPromises(
      t,
      scene,
      (name, port) => run(name, `--network shop -p ${port}:80`),
      { reachesHost: true },
    );
    const bystanders = [await run("blogger", "--network blog"), await run("plain", "")];
    const expect = async (pass: typeof bystanders, stop: typeof bystanders) => {
      using talks = new Talks();
      const open = (one: typeof job) => talks.open(one, world, "203.0.113.10", 443, UDP);
      await talks.expect({ pass: [...bystanders, ...pass].map(open), stop: stop.map(open) });
    };

    await t.step(
      "the host's tables can be saved and loaded, and come back after a deletion",
      async () => {
        await host.sh(`set -e
        for family in inet bridge; do nft list table $family agent_border; done >/run/saved.nft
        ${DELETE_TABLES}
        unshare -n nft -f /run/saved.nft`);
        await waitFor("the repair", () => host.sh("nft -t list table inet agent_border"));
        await expect([pay], [job]);
      },
    );

    await t.step(
      "a flush with a dead agent cuts off the guarded containers, and no others",
      () => outlastsFlush(scene, { pay, job }, bystanders),
    );

    await t.step(
      "on a bridge of its project, a container reaches the others and nothing else",
      () => holdsOnBridges(scene),
    );

    await t.step("doctor names a container on a bridge that the network ignores", async () => {
      await scene.change("network update shop --bridges ignore");
      await host.sh("docker network connect bridge job");
      await scene.prints("doctor", /job on host1 can bypass its network's border/);
    });

    await t.step("a port that Docker makes while the agent is stopped passes nothing", async () => {
      await host.sh(`kill -STOP ${host.agentPid()}`);
      // dockerd makes the port, and then waits for its driver.
      const leaving = host.sh("docker network disconnect bridge job");
      try {
        await waitFor(
          "the new way out",
          async () => /via 172\.18\./.test(await host.sh("ip -n job route")),
        );
        await expect([pay], [job]);
      } finally {
        await host.sh(`kill -CONT ${host.agentPid()}`);
        await leaving;
      }
    });

    await t.step("a container whose endpoint is deleted keeps no way out", async () => {
      const { items } = await host.socket.get("/v1/attachments");
      const { id } = items.find(({ name }) => name === "job");
      await host.socket.delete(`/v1/attachments/${id}`);
      await scene.settled();
      await expect([pay], [job]);
      await host.killAgent();
      await host.sh(DELETE_TABLES);
      await host.restartAgent();
      await scene.settled();
      await expect([pay], [job]);
      await host.sh("docker rm -f job; ip netns delete job");
    });

    await t.step("with allow, nothing of the border stays in the kernel", async () => {
      await scene.change("network update shop --egress allow --ingress allow");
      assert.doesNotMatch(
        await host.sh("nft list tables; ip -all netns exec nft list tables"),
        /border/,
      );
      assert.equal(await host.sh("tc filter show dev docker_gwbridge ingress"), "");
      assert.match(await scene.dig(pay, "203-0-113-99.example.org"), /\sA\s+203.0.113.99/);
    });

    await t.step("an agent that finds only its filters of tc takes them away", async () => {
      await scene.change("network update shop --egress deny");
      await host.killAgent();
      await host.sh(DELETE_TABLES);
      await expect([], [pay]);
      await scene.manager.must("network", "update", "shop", "--egress", "allow");
      await host.restartAgent();
      await scene.settled();
      await host.sh("ip -n pay neigh flush all");
      await expect([pay], []);
    });
  }));
