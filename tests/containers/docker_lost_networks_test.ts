// needs: root vxlan nft by-name
/** Docker 29 drops a network from a container whose start fails. With an older one, `docker network disconnect` leaves the same state. */
import "./new_runtimes.ts";
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { prints, serve } from "./docker_scene.ts";
import { startDocker, stopDocker, withRuntimeCluster } from "./runtimes.ts";

Deno.test("no container runs without its network unnoticed", (test) =>
  withRuntimeCluster(1, async ({ manager: host }) => {
    await host.createNetwork("shop");
    await host.createNetwork("back", { internal: true });
    await startDocker(host);
    await host.must("docker", "enable");
    const said = async () => (await host.agent("doctor")).stdout.replaceAll(/\s+/g, " ");
    const says = (pattern) =>
      waitFor(`the doctor to say ${pattern}`, async () => {
        assert.match(await said(), pattern);
        return true;
      });
    const create = (name, options) =>
      host.sh(`docker create --stop-signal KILL --restart always --name ${name} ${options} \
        busybox sleep 600`);
    await serve(host, "old", "--network shop -p 8080:80");
    await create("web", "--network back --network shop -p 8080:80");
    await create("moved", "--network shop --network back");
    await host.sh("docker start moved && docker network disconnect shop moved");

    await test.step("the doctor names the cause, and advises recreating the container", async () => {
      assert.match(await host.sh("docker start web 2>&1 || true"), /already allocated/);
      await says(/container web: .*8080 failed: port is already allocated/);
      await host.sh("docker network disconnect shop web || true");
      await says(/web: failed to start \(Bind for \S+8080 failed.* network shop.* run it again/);
      assert.doesNotMatch(await said(), /docker start|moved/);
    });

    await test.step("it reports the container after a start by hand, also to the next agent", async () => {
      await host.sh("docker rm -f old && docker start web");
      await host.killAgent();
      await host.restartAgent();
      await says(/web: running without the network shop, .*port is already allocated/);
    });

    await test.step("of the containers that waited for the agent, only the complete one is started", async () => {
      await host.sh("docker stop web moved");
      await host.killAgent();
      await host.sh("docker start web & docker start moved & wait");
      await host.restartAgent();
      await prints(host, "docker ps --format '{{.Names}}'", "moved");
      await says(/web: failed to start .* without the network shop/);
    });

    await test.step("it reports the container after dockerd has started it", async () => {
      await stopDocker(host, "TERM");
      await startDocker(host);
      await says(/web: running without the network shop/);
    });

    await test.step("the advice ends the report", async () => {
      await host.sh("docker rm -f web");
      await serve(host, "web", "--network back --network shop -p 8080:80");
      await says(/All is well/);
    });
  }));
