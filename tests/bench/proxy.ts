// needs: root vxlan nft
/**
 * A real Traefik reads the discovery socket on one host, and Docker runs its backends on both hosts.
 *
 * Usage: scripts/bench proxy [--runs N]
 *
 * @module
 */
import "../containers/new_runtimes.ts";
import { parseArgs } from "node:util";
import { serve } from "../containers/docker_scene.ts";
import {
  answers,
  DISCOVERY,
  request,
  siteOptions,
  startReplica,
  startTraefik,
  underLoad,
  updateReplica,
} from "../containers/proxy_scene.ts";
import { startDocker, withRuntimeCluster } from "../containers/runtimes.ts";
import { pause } from "../lab/cluster/wait.ts";
import { spread } from "./statistics.ts";

/** How long the program serves after its stop signal. */
const DRAIN_S = 3;
/** How long Traefik holds a change back after the one before, and a little more. */
const THROTTLE_MS = 3_000;

const { values } = parseArgs({
  args: Deno.args,
  options: { runs: { type: "string", default: "3" } },
});

await withRuntimeCluster(2, async ({ hosts }) => {
  const [manager, edge] = hosts;
  await manager.createNetwork("proxy", { shareLabels: ["traefik"] });
  for (const host of hosts) {
    await startDocker(host);
    await host.must("docker", "enable");
  }
  await startTraefik(edge);
  for (const host of hosts) await startReplica(host, DRAIN_S);
  await answers(edge, "web", "host1", "host2");

  /** When a command first succeeds on the proxy's host. */
  const when = async (line: string): Promise<number> => {
    await edge.lab.exec("timeout", "60", "sh", "-c", `until ${line}; do sleep 0.05; done`);
    return performance.now();
  };
  const [fromCommand, fromStart, dead]: number[][] = [[], [], []];
  for (let run = 0; run < Number(values.runs); run++) {
    await pause(THROTTLE_MS);
    const [name, beganMs] = [`new${run}`, performance.now()];
    const answered = when(`${request(name)} -f`);
    await serve(manager, name, siteOptions(name));
    const startedMs = performance.now();
    fromCommand.push(await answered - beganMs);
    fromStart.push(await answered - startedMs);
  }
  const statuses = await underLoad(edge, async () => {
    for (const host of [...hosts, ...hosts]) await updateReplica(host);
  });
  const list = `curl -fsS --unix-socket ${DISCOVERY}/docker.sock http://docker/containers/json`;
  for (let run = 0; run < Number(values.runs); run++) {
    await answers(edge, "web", "host1", "host2");
    await pause(THROTTLE_MS);
    await manager.sh("ip link set eth0 down");
    const beganMs = performance.now();
    dead.push(await when(`[ $(${list} | grep -o '"/site-web' | wc -l) = 1 ]`) - beganMs);
    await manager.sh("ip link set eth0 up");
  }
  console.log(JSON.stringify({
    firstAnswerMs: { fromCommand: spread(fromCommand), fromStart: spread(fromStart) },
    deadHostMs: spread(dead),
    rollingUpdates: statuses,
  }));
});
