/** What the tests of Docker have in common. */
import assert from "node:assert/strict";
import type { EndpointView, Page } from "../../src/protocol/schema/mod.ts";
import type { Cluster, ClusterHost } from "../lab/cluster/cluster.ts";
import { RELEASE } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";

/** The program of Compose. Debian 12 has only the first version, as a program of its own. */
export const COMPOSE: string = RELEASE === null ? "docker-compose" : "command docker compose";

/** Starts a container that answers HTTP with its name. */
export async function serve(host: ClusterHost, name: string, options: string): Promise<void> {
  await host.sh(`docker run -d --stop-signal KILL --name ${name} ${options} busybox \
    sh -c 'echo ${name} >/www/index.html; exec httpd -f -h /www'`);
}

/** The address of a container on the network `shop`. */
export async function addressOf(host: ClusterHost, name: string): Promise<string> {
  const format = "{{.NetworkSettings.Networks.shop.IPAddress}}";
  const address = (await host.sh(`docker inspect -f '${format}' ${name}`)).trim();
  assert.match(address, /^10\.64\./);
  return address;
}

/** A command for busybox that prints a page. */
export function wget(server: string): string {
  return `timeout 5 wget -qO- http://${server}/`;
}

/** Waits until a shell command prints this line. */
export async function prints(
  host: Pick<ClusterHost, "sh">,
  script: string,
  line: string,
): Promise<void> {
  await waitFor(`\`${script}\` to print "${line}"`, async () => {
    assert.equal((await host.sh(script)).trim(), line);
    return true;
  });
}

/** The endpoints of a network. */
export async function endpointsOf(
  { manager }: Cluster,
  network: string,
): Promise<readonly EndpointView[]> {
  return (await manager.socket.get<Page<EndpointView>>(`/v1/networks/${network}/endpoints`)).items;
}

/** Waits until the network `shop` has only endpoints of these names, and no host has a spare interface. */
export async function onlyLeft(cluster: Cluster, ...names: readonly string[]): Promise<void> {
  await waitFor(`only the endpoints [${names}] to be left`, async () => {
    assert.deepEqual((await endpointsOf(cluster, "shop")).map(({ name }) => name).sort(), names);
    for (const host of cluster.hosts) {
      assert.doesNotMatch(await host.sh("ip -br link"), /^ag[a-z2-7]{13}/m);
      assert.deepEqual(await host.plan(), []);
    }
    return true;
  });
}
