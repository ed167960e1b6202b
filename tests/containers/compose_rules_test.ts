// needs: root vxlan nft rules
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { endpointsOf } from "./docker_scene.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const composeFile = (address: string) => `
version: "3"
services:
  batch: {image: busybox, command: "ping -c 1 -W 5 ${address}", networks: [shop]}
networks:
  shop: {external: true}
`;

Deno.test("the rules of a Compose service hold for its first packet, and for `compose run`", () =>
  withRuntimeCluster(1, async (cluster) => {
    const host = cluster.host(1);
    await host.createNetwork("shop", { defaultAction: "deny" });
    const db = await host.addWorkload("db", ["shop"], { name: "db" });
    await host.must("rule", "add", "shop", "--from", "batch", "--to", "db");
    await startDocker(host);
    await host.must("docker", "enable");
    await Deno.writeTextFile(host.lab.path("/run/app.yml"), composeFile(db.ip));
    const compose = "docker-compose -p app -f /run/app.yml";
    assert.match(await host.sh(`${compose} up`), /1 packets received/);
    assert.match(await host.sh(`${compose} run --rm -T batch`), /1 packets received/);

    const fixed = `--name batch --network shop --ip 10.64.0.90 busybox ping -c 1 -W 5 ${db.ip}`;
    assert.match(await host.sh(`docker run --rm ${fixed}`), /1 packets received/);

    // Once dockerd has told the aliases, it has the rule still, and does not get the clients of the service.
    await host.sh(`${compose} run -d --name once batch sleep 600`);
    const shortId = (await host.sh("docker ps -q --filter name=once")).trim();
    const aliases = await waitFor("the aliases", async () => {
      const { aliases = [] } = (await endpointsOf(cluster, "shop"))
        .find(({ name }) => name === "once") ?? {};
      return aliases.includes(shortId) && aliases;
    });
    assert.ok(!aliases.includes("batch"), `${aliases}`);
    assert.match(await host.sh(`docker exec once ping -c 1 -W 5 ${db.ip}`), /1 packets received/);
    await host.sh("docker rm -f once");
  }));
