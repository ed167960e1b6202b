// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { STATE_DIR } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { COMPOSE, endpointsOf } from "./docker_scene.ts";
import { startDocker, stopDocker, withRuntimeCluster } from "./runtimes.ts";

const composeFile = (subnet, more = "") => `
services:
  db: { image: busybox, stop_signal: KILL, command: sleep 600, restart: unless-stopped }
networks:
  default: { driver: agent, ipam: { driver: agent, config: [{ subnet: ${subnet} }] }${more} }
`;
const SUBNET = "10.42.0.0/24";

Deno.test("a Compose project with a reused subnet", (t) =>
  withRuntimeCluster(1, async (cluster) => {
    const host = cluster.host(1);
    const write = (project, text) =>
      Deno.writeTextFileSync(host.lab.path(`/run/${project}/compose.yaml`), text);
    const compose = (project, args) => host.sh(`cd /run/${project}; ${COMPOSE} ${args} 2>&1`);
    const refusal = () => host.sh(`cd /run/blog; ! ${COMPOSE} up -d 2>&1`);
    const hasMembers = (count) =>
      waitFor(
        `${count} endpoints`,
        async () => (await endpointsOf(cluster, "crm_default")).length === count,
      );
    await startDocker(host);
    await host.must("docker", "enable");
    await host.sh("mkdir /run/blog /run/crm");
    for (const project of ["blog", "crm"]) write(project, composeFile(SUBNET));
    await host.must("apply", "/run/crm/compose.yaml");
    await compose("crm", "up -d");

    await t.step("does not join the network that has the subnet now", async () => {
      assert.match(await refusal(), /blog_default has the subnet 10.42.0.0\/24, .* crm_default/);
      await hasMembers(1);
    });

    await t.step("stays refused after a restart, while the owner comes back", async () => {
      await stopDocker(host, "TERM");
      await host.killAgent();
      host.startAgent();
      await host.ready();
      await startDocker(host);
      assert.match(await refusal(), /its containers cannot start/);
      assert.match(await host.sh("docker ps --format '{{.Names}}'"), /^crm.db.1\s*$/);
    });

    await t.step("keeps a Docker network of an earlier release, also over a prune", async () => {
      // Earlier releases kept no record.
      await host.killAgent();
      await host.sh(`rm ${STATE_DIR}/docker-subnet-matches`);
      host.startAgent();
      await host.ready();
      await compose("blog", "up -d");
      await hasMembers(2);
      for (const project of ["blog", "crm"]) await compose(project, "stop");
      assert.match(await host.sh("docker network prune -f"), /blog_default/);
      for (const project of ["blog", "crm"]) await compose(project, "start");
      await hasMembers(2);
    });

    await t.step("can share the network by naming it", async () => {
      await compose("blog", "down");
      await hasMembers(1);
      write("blog", composeFile(SUBNET, ", name: crm_default"));
      await compose("blog", "up -d");
      await hasMembers(2);
    });
  }));
