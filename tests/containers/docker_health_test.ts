// needs: root vxlan by-name
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { hasState } from "../lab/services/replicas.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

Deno.test("what Docker says of a container decides whether its alias leads to it", (t) =>
  withRuntimeCluster(1, async ({ manager: host }) => {
    await host.createNetwork("shop");
    const client = await host.addWorkload("client", ["shop"]);
    await host.addWorkload("other", ["shop"], { aliases: ["web"] });
    await startDocker(host);
    await host.must("docker", "enable");
    // The service only shows the container's state. As the first process, `sleep` ignores all signals but KILL.
    await host.must("service", "add", "shop", "shown", "--port", "80");
    await host.sh(
      `docker run -d --name box --network shop --network-alias web --network-alias shown --stop-signal QUIT \
      --health-cmd 'test -e /well' --health-interval 1s --health-retries 1 busybox sleep 600`,
    );
    const count = async (name: string) =>
      Number(await client.sh(`dig +short @10.64.0.1 ${name} | wc -l`));
    for (
      const [command, state] of [
        ["true", "starting"],
        ["docker exec box touch /well", "ready"],
        ["docker kill -s HUP box; docker exec box rm /well", "unhealthy"],
        ["docker exec box touch /well", "ready"],
        ["docker pause box", "paused"],
        ["docker unpause box", "ready"],
        ["docker kill -s QUIT box", "stopping"],
        ["docker restart -t 0 box", "ready"],
      ]
    ) {
      assert(
        await t.step(`after \`${command}\` it is ${state}`, async () => {
          await host.sh(command);
          await hasState(host, "box", state);
          await waitFor(
            "the answers",
            async () =>
              await count("web") === (state === "ready" ? 2 : 1) && await count("tasks.web") === 2,
          );
          assert.equal(await count("box"), 1);
        }),
      );
    }
  }));
