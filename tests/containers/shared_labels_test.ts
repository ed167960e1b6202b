// needs: root vxlan nft by-name
/** A real Traefik on a worker finds the containers of two hosts through the discovery socket. */
import "./new_runtimes.ts";
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { prints, serve } from "./docker_scene.ts";
import {
  answers,
  DISCOVERY,
  siteOptions,
  startReplica,
  startTraefik,
  underLoad,
  updateReplica,
} from "./proxy_scene.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const DOCKER = `docker -H unix://${DISCOVERY}/docker.sock`;

Deno.test("Traefik routes to the containers of all hosts", (t) =>
  withRuntimeCluster(2, async ({ hosts }) => {
    const [manager, edge] = hosts;
    const run = (line) => manager.must(...line.split(" "));
    const doctor = async () => (await manager.agent("doctor")).stdout.replace(/\s+/g, " ");
    await run("network create proxy --share-labels traefik --label-readers role=edge");
    await run("node update host2 --label role=edge");
    await Promise.all(hosts.map(async (host) => {
      await startDocker(host);
      await host.must("docker", "enable");
    }));
    await startTraefik(edge);
    await Promise.all(hosts.map((host) => startReplica(host, 6)));
    await answers(edge, "web", "host1", "host2");

    await t.step("docker lists and inspects both replicas, and changes nothing", async () => {
      const format = `--format '{{.Names}} {{.Label "agent.node"}} {{.Ports}}'`;
      assert.equal(
        await edge.sh(`${DOCKER} ps -f label=traefik.enable ${format} | sort`),
        "site-web-1 host1 80/tcp\nsite-web-1 host2 80/tcp\n",
      );
      const id = (await manager.sh("docker inspect -f '{{.Id}}' site-web-1")).trim();
      assert.deepEqual((await edge.sh(`${DOCKER} inspect ${id}`)).match(/secret-\w+/g), [
        "secret-shared",
      ]);
      await assert.rejects(edge.sh(`${DOCKER} stop ${id}`), /read-only/);
    });

    await t.step("only the reader has the labels, and no log or event does", async () => {
      const holders = (host) =>
        host.sh("grep -rls secret-shared /run/agent /var/lib/agent/agent.log || true");
      assert.equal(await holders(manager), "");
      assert.match(await holders(edge), /^(\/run\/agent\/projection\S+\n)+$/);
      assert.doesNotMatch(await run("events --json"), /secret-/);
    });

    await t.step("a new container answers, and docker events reports it", async () => {
      edge.start(["sh", "-c", `exec ${DOCKER} events >/run/events`]);
      await serve(manager, "late", siteOptions("late"));
      await answers(edge, "late", "late");
      await manager.sh("docker restart late");
      await waitFor("the event", () => edge.sh("grep 'container start .*name=late' /run/events"));
      await answers(edge, "late", "late");
    });

    await t.step("a container follows docker network disconnect and connect", async () => {
      await manager.sh("docker network disconnect proxy late");
      await answers(edge, "late", "404 page not found");
      await manager.sh("docker network connect proxy late");
      await answers(edge, "late", "late");
    });

    await t.step("an unhealthy replica gets no requests", async () => {
      await manager.sh("docker exec site-web-1 rm /ok");
      await answers(edge, "web", "host2");
      await manager.sh("docker exec site-web-1 touch /ok");
      await answers(edge, "web", "host1", "host2");
    });

    await t.step("doctor reports oversized labels and a mounted socket file", async () => {
      await serve(manager, "large", `${siteOptions("large")} -l traefik.x=${"x".repeat(17_000)}`);
      await serve(edge, "file", `--network proxy -v ${DISCOVERY}/docker.sock:/docker.sock`);
      await waitFor("both notices", async () => {
        const text = await doctor();
        assert.match(text, /do not see the container large on host1/);
        assert.match(text, /container file on host2 mounts the discovery socket as a file/);
        return true;
      });
      await prints(edge, `${DOCKER} ps --format '{{.Names}}' -f name=large -f name=file`, "file");
      await Promise.all([manager.sh("docker rm -f large"), edge.sh("docker rm -f file")]);
    });

    await t.step("four rolling updates lose no request", async () => {
      const statuses = await underLoad(edge, async () => {
        for (const host of [...hosts, ...hosts]) await updateReplica(host);
      });
      assert.deepEqual(Object.keys(statuses), ["200"], JSON.stringify(statuses));
    });

    await t.step("no request fails in ten restarts of the proxy's agent", async () => {
      const names = Array.from({ length: 10 }, (_, at) => `new${at}`);
      const statuses = await underLoad(edge, async () => {
        for (const name of names) {
          await Promise.all([
            serve(manager, name, siteOptions(name)),
            edge.killAgent("TERM").then(() => edge.restartAgent()),
          ]);
        }
        for (const name of names) await answers(edge, name, name);
      });
      assert.deepEqual(Object.keys(statuses), ["200"], JSON.stringify(statuses));
    });
  }));
