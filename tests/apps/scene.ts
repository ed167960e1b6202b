/**
 * Hosts with Docker that run other people's servers, and lose their power. The machine `outside` is no member. It is the hosts' name
 * server, which knows no name, and the client of published ports.
 *
 * @module
 */
import assert from "node:assert/strict";
import { COMPOSE } from "../containers/docker_scene.ts";
import { reboot, startDocker, withRuntimeHosts } from "../containers/runtimes.ts";
import { AGENT, Cluster, ClusterHost } from "../lab/cluster/cluster.ts";
import { ROOT } from "../lab/cluster/examples.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import type { TestLab } from "../lab/hosts.ts";

const OUTSIDE = "192.0.2.53";
/** The directory of the Compose project. It survives a power cut. */
const PROJECT = "/opt/app";

export interface Scene {
  readonly lab: TestLab;
  readonly hosts: readonly ClusterHost[];
  readonly outside: ClusterHost;
}

/** Runs a test on hosts whose Docker runs. Three hosts are all managers, so that any one may fail. */
export function withScene(count: number, test: (scene: Scene) => Promise<void>): Promise<void> {
  return withRuntimeHosts(count, async (lab, hosts) => {
    const outside = new ClusterHost(await lab.addHost("outside", { address: `${OUTSIDE}/24` }));
    await outside.sh("dnsmasq --conf-file= --pid-file= --no-resolv --no-hosts --address=/#/");
    await onEach(
      hosts,
      (host) =>
        host.sh(`set -e; rm -f /etc/resolv.conf; echo nameserver ${OUTSIDE} >/etc/resolv.conf
        mkdir -p ${PROJECT} /usr/local/bin; ln -sf ${AGENT} /usr/local/bin/agent`),
    );
    await Cluster.form(hosts, { managers: count < 3 ? 1 : 3 });
    await onEach(hosts, (host) => startDocker(host));
    try {
      await test({ lab, hosts, outside });
    } catch (error) {
      for (const host of hosts) console.error(await containerLogs(host));
      throw error;
    }
  });
}

/** Acts on all these hosts at the same time. */
export function onEach<Result>(
  hosts: readonly ClusterHost[],
  act: (host: ClusterHost, index: number) => Promise<Result>,
): Promise<Result[]> {
  return Promise.all(hosts.map(act));
}

/** Runs a script in the project's directory. `docker compose` also works with Compose 1. */
export async function inProject(host: ClusterHost, script: string): Promise<string> {
  const output = await host.sh(`set -e; cd ${PROJECT}
    docker() { if [ "$1" = compose ]; then shift; ${COMPOSE} "$@"; else command docker "$@"; fi; }
    ${script}`);
  return output.trim();
}

/** Makes a folder of `examples` the project of these hosts. */
export async function useExample(hosts: readonly ClusterHost[], name: string): Promise<void> {
  await onEach(hosts, (host) => host.sh(`cp -r ${ROOT}examples/${name}/. ${PROJECT}`));
}

/** Writes a file into the project of these hosts. */
export function writeToProject(hosts: readonly ClusterHost[], name: string, text: string): void {
  for (const host of hosts) Deno.writeTextFileSync(host.lab.path(`${PROJECT}/${name}`), text);
}

/** Cuts the power of these hosts at the same time. They answer nothing until {@linkcode powerOn}. */
export async function powerOff(lab: TestLab, hosts: readonly ClusterHost[]): Promise<void> {
  await onEach(hosts, async (host) => {
    await reboot(lab, host);
    await lab.underlay.exec("ip", "link", "set", host.lab.port, "down");
  });
}

/** Boots these hosts. As under systemd, Docker does not wait until the agent has a leader. */
export async function powerOn(lab: TestLab, hosts: readonly ClusterHost[]): Promise<void> {
  await onEach(hosts, async (host) => {
    await lab.underlay.exec("ip", "link", "set", host.lab.port, "up");
    host.startAgent();
    await waitFor("the agent's socket", () => host.socket.get("/v1/self"));
    await startDocker(host);
    await host.ready();
  });
}

/** What `agent doctor` says about workloads, as one text. */
export async function workloadNotices(host: ClusterHost): Promise<string> {
  const { items } = JSON.parse((await host.agent("doctor", "--json")).stdout);
  return items.find(({ subject }) => subject === "workloads").notices
    .map(({ title, text }) => `${title}. ${text}`).join("\n");
}

/** Waits until `agent doctor` has nothing to say about workloads. */
export async function untilWorkloadsAreWell(host: ClusterHost): Promise<void> {
  await waitFor("doctor to find no problem with a workload", async () => {
    assert.equal(await workloadNotices(host), "");
    return true;
  });
}

async function containerLogs(host: ClusterHost): Promise<string> {
  const script = `for name in $(docker ps -a --format '{{.Names}}'); do
    echo "--- $name on ${host.name}"; docker logs --tail 40 $name 2>&1; done`;
  return (await host.lab.output(["sh", "-c", script])).stdout;
}
