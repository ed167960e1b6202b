// needs: root vxlan nft bridge-nf by-name
/** The daily commands of Docker while no leader answers. The network has no spares. */
import assert from "node:assert/strict";
import { alone } from "../e2e/offline/scene.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { addressOf, prints, serve, wget } from "./docker_scene.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const SERVICES = ["stock", "prices", "labels"];
const COMPOSE = "docker-compose -p pos -f /run/pos.yml";

Deno.test("Compose and a prune need no leader", (t) =>
  withRuntimeCluster(2, async (cluster) => {
    const [cloud, host] = [cluster.host(1), cluster.host(2)];
    const step = async (name: string, work: () => Promise<void>) =>
      assert(await t.step(name, work), "later steps build on this one");
    const up = (version: string) => {
      const services = Object.fromEntries(SERVICES.map((name) => [name, {
        image: "busybox",
        networks: ["shop"],
        stop_signal: "SIGKILL",
        command: ["sh", "-c", `echo ${name} ${version} >/www/index.html; exec httpd -f -h /www`],
      }]));
      const file = JSON.stringify({
        version: "3",
        services,
        networks: { shop: { external: true } },
      });
      return host.sh(`echo '${file}' >/run/pos.yml && ${COMPOSE} up -d`);
    };
    const sells = async (version: string) => {
      for (const name of SERVICES) {
        await prints(host, `docker exec pos.till ${wget(name)}`, `${name} ${version}`);
      }
    };
    const kept = async () => (await cloud.socket.get("/v1/endpoints?kept=true")).items.length;
    await cloud.createNetwork("shop");
    await startDocker(host);
    await host.must("docker", "enable", "shop");
    // Its endpoint cannot have this name.
    await serve(host, "pos.till", "--network shop");
    const address = await addressOf(host, "pos.till");
    await up("v1");
    await sells("v1");
    await cloud.killAgent();
    await alone(host);

    await step("after `down` and a prune, all start again", async () => {
      await host.sh(`${COMPOSE} down && docker rm -f pos.till && docker network prune -f`);
      await serve(host, "pos.till", "--network shop");
      assert.equal(await addressOf(host, "pos.till"), address);
      await up("v1");
      await sells("v1");
    });

    await step("an update replaces all services", async () => {
      await up("v2");
      await sells("v2");
    });

    await step("the leader learns where each service runs", async () => {
      await cloud.restartAgent();
      await host.ready();
      const client = await cloud.addWorkload("client", ["shop"]);
      await waitFor("the names", async () => {
        const { items } = await cloud.socket.get("/v1/endpoints");
        for (const name of SERVICES) {
          const { ip } = items.find(({ aliases }) => aliases.includes(name));
          assert.equal(await client.sh(`curl -sm 2 http://${ip}/`), `${name} v2\n`);
        }
        return true;
      });
    });

    await step("with a leader, a stop keeps a place, and `docker rm` ends it", async () => {
      await host.sh("docker kill pos.till");
      await waitFor("the place", async () => await kept() === 1);
      await host.sh("docker rm pos.till");
      await waitFor("its end", async () => await kept() === 0);
    });
  }));
