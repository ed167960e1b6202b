// needs: root vxlan nft bridge-nf by-name
import assert from "node:assert/strict";
import { startDocker, withRuntimeHosts } from "../../containers/runtimes.ts";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Talks } from "../../lab/traffic/talks.ts";
import { runContainer } from "./containers.ts";
import { type Guest, Scene, UDP } from "./scene.ts";

Deno.test("Docker's containers stay behind their border when their endpoint or their host is removed", (t) =>
  withRuntimeHosts(3, async (_, hosts) => {
    const scene = await Scene.make(hosts);
    const { host, manager, world } = scene;
    const step = async (name: string, work: () => Promise<void>) =>
      assert(await t.step(name, work), "later steps build on this one");
    const run = (name: string, options: string) => runContainer(scene, "docker", name, options);
    const expect = async (pass: readonly Guest[], stop: readonly Guest[]) => {
      using talks = new Talks();
      const open = (one: Guest) => talks.open(one, world, "203.0.113.10", 443, UDP);
      await talks.expect({ pass: pass.map(open), stop: stop.map(open) });
    };
    const assertNoRemains = async (one: ClusterHost) => {
      assert.doesNotMatch(await one.sh("nft list tables"), /agent/);
      assert.equal(await one.sh("tc filter show dev docker_gwbridge ingress"), "");
    };
    await scene.change("network create vault --egress deny", "network create back --internal");
    await startDocker(host);
    await host.must("docker", "enable");
    const bystanders = [await run("blogger", "--network blog -p 8081:80"), await run("plain", "")];
    const pay = await run("pay", "--network shop -p 8080:80");
    const job = await run("job", "--network vault");
    await host.sh("docker network connect back job");

    await step(
      "an internal network opens nothing for a container that has lost a different one",
      async () => {
        await expect(bystanders, [pay, job]);
        const { items } = await manager.socket.get("/v1/networks/vault/endpoints");
        await scene.change(`endpoint rm --force ${items[0].id}`);
        await expect(bystanders, [job]);
        assert.match(await host.sh("ip netns exec job nft list tables"), /ip agent_border/);
      },
    );

    await step(
      "nor do a narrower --allow-node, the network's deletion and a new agent",
      async () => {
        await scene.change(`network update vault --allow-node ${manager.name}`);
        await expect(bystanders, [job]);
        await scene.change("network rm vault");
        await host.killAgent();
        await host.restartAgent();
        await scene.settled();
        await expect(bystanders, [job]);
      },
    );

    await step("a removed host cuts its guarded containers off, and no others", async () => {
      const pid = host.agentPid();
      await manager.must("node", "rm", host.name);
      await waitFor("the agent to end", () => !host.processRuns(pid));
      const lastWords = host.log(10);
      let hasEnded = false;
      host.startAgent().status.then(() => hasEnded = true);
      await waitFor("a new agent to end, too", () => hasEnded);
      await assertNoRemains(host);
      await expect([...bystanders, await run("late", "")], [pay, job]);
      using talks = new Talks();
      const enter = (one: Guest, port: number) =>
        talks.open(world, one, host.address, port, { server: { ip: "0.0.0.0", port: 80 } });
      await talks.expect({ pass: [enter(bystanders[0], 8081)], stop: [enter(pay, 8080)] });
      assert.match(lastWords, /remain disconnected/);
    });

    await step("they stay so when that host is cleaned up, and when they restart", async () => {
      await host.must("leave", "--force");
      await expect([bystanders[1]], [pay, job]);
      assert.equal(await host.sh("ip -o link show master docker_gwbridge"), "");
      await host.sh("docker restart pay; true");
      assert.doesNotMatch(await host.sh("docker exec pay ip route; true"), /default/);
    });

    const runOnManager = (name: string) =>
      runContainer({ host: manager }, "docker", name, "--network shop");

    await step(
      "docker disable opens nothing for a container that has lost its endpoint",
      async () => {
        await startDocker(manager);
        await manager.must("docker", "enable");
        const old = await runOnManager("old");
        assert.match((await manager.agent("docker", "disable")).stderr, /Remove them first/);
        const { items } = await manager.socket.get("/v1/attachments");
        await manager.socket.delete(`/v1/attachments/${items[0].id}`);
        await manager.must("docker", "disable");
        await expect([bystanders[1]], [old]);
      },
    );

    await step(
      "a host that leaves without dockerd cuts them off, and says how to clean up",
      async () => {
        await manager.must("docker", "enable");
        const till = await runOnManager("till");
        await manager.killAgent();
        await manager.sh("mv /run/docker.pid /run/docker.hidden");
        const { status, stderr } = await manager.agent("leave", "--force");
        await manager.sh("mv /run/docker.hidden /run/docker.pid");
        await assertNoRemains(manager);
        await expect([bystanders[1]], [till]);
        assert.equal(status, 0);
        assert.match(
          stderr.replace(/\s+/g, " "),
          /remain disconnected.* \(veth\w+\).*docker rm -f/,
        );
        await manager.sh("docker rm -f till");
        assert.equal(await manager.sh("ip -o link show master docker_gwbridge"), "");
      },
    );
  }));
