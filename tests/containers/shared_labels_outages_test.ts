// needs: root vxlan nft by-name
/** A real Traefik keeps its routes while hosts and managers are away. */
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
} from "./proxy_scene.ts";
import { reboot, startDocker, withRuntimeCluster } from "./runtimes.ts";

const LISTED = `curl -fsS --unix-socket ${DISCOVERY}/docker.sock http://docker/containers/json |
  grep -o '"Names":[^]]*]' | cut -d'"' -f4 | sort | xargs`;
const ALL = "/lone /site-web-1 /site-web-1 /traefik";

Deno.test("Traefik keeps its routes through outages", (t) =>
  withRuntimeCluster(2, async ({ hosts }, lab) => {
    const [manager, edge] = hosts;
    await manager.createNetwork("proxy");
    await Promise.all(hosts.map(async (host) => {
      await startDocker(host);
      await host.must("docker", "enable");
    }));
    await startTraefik(edge);
    await Promise.all(hosts.map((host) => startReplica(host, 0)));
    await serve(manager, "lone", siteOptions("lone"));
    await manager.must("network", "update", "proxy", "--share-labels", "traefik");
    await answers(edge, "web", "host1", "host2");
    await answers(edge, "lone", "lone");

    await t.step("a dead host's replica leaves, and its only container stays", async () => {
      await manager.sh("ip link set eth0 down");
      await prints(edge, LISTED, "/lone /site-web-1 /traefik");
    });

    await t.step("the replica returns with its host", async () => {
      await answers(edge, "web", "host2");
      await manager.sh("ip link set eth0 up");
      await answers(edge, "web", "host1", "host2");
    });

    await t.step("the proxy's host boots without a manager, and has all routes", async () => {
      await waitFor(
        "the copy on the disk",
        () => edge.sh("grep -qs routers.lone /var/lib/agent/projection*"),
      );
      await manager.killAgent("TERM");
      await reboot(lab, edge);
      edge.startAgent();
      await startDocker(edge);
      await answers(edge, "web", "host1", "host2");
      await answers(edge, "lone", "lone");
      await prints(edge, LISTED, ALL);
    });

    await t.step("the manager's return takes no container off the list", async () => {
      const events = `curl -sN --unix-socket ${DISCOVERY}/docker.sock http://docker/events`;
      edge.start(["sh", "-c", `exec ${events} >/run/events`]);
      const statuses = await underLoad(edge, async () => {
        await manager.restartAgent();
        await edge.ready();
        await serve(manager, "late", siteOptions("late"));
        await answers(edge, "late", "late");
      });
      assert.deepEqual(Object.keys(statuses), ["200"], JSON.stringify(statuses));
      const seen = await edge.sh("cat /run/events");
      assert.match(seen, /"start".*"late"/);
      assert.doesNotMatch(seen, /"die"/);
    });
  }));
