// needs: root vxlan nft rules all-cpus
// uses: etcd-image
import "../containers/new_runtimes.ts";
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { importImage } from "./images.ts";
import {
  inProject,
  onEach,
  untilWorkloadsAreWell,
  withScene,
  workloadNotices,
  writeToProject,
} from "./scene.ts";

/** Two members whose health check needs a quorum. Each publishes its client port, as 12379 and 22379. */
function composeFile({ prefix = "", mode = "ingress" }) {
  const peerUrl = (number) => `http://${prefix}etcd${number}:2380`;
  const member = (number) => ({
    image: "etcd",
    command: `etcd --name etcd${number} --data-dir /data/etcd ` +
      "--listen-peer-urls http://0.0.0.0:2380 --listen-client-urls http://0.0.0.0:2379 " +
      `--advertise-client-urls http://etcd${number}:2379 ` +
      `--initial-advertise-peer-urls ${peerUrl(number)} ` +
      `--initial-cluster etcd1=${peerUrl(1)},etcd2=${peerUrl(2)}`,
    stop_signal: "KILL",
    volumes: [`etcd${number}:/data`],
    ports: [{ target: 2379, published: `${number}2379`, mode }],
    healthcheck: { test: "etcdctl endpoint health", interval: "3s", start_period: "5m" },
  });
  return JSON.stringify({
    services: { etcd1: member(1), etcd2: member(2) },
    volumes: { etcd1: {}, etcd2: {} },
  });
}

Deno.test("etcd with a health check that needs its peers", (t) =>
  withScene(2, async ({ hosts, outside }) => {
    const [first] = hosts;
    await importImage(hosts, "etcd");
    await onEach(hosts, (host) => host.must("docker", "enable"));
    /** Returns what `apply` has printed. */
    const deploy = async (options) => {
      writeToProject(hosts, "compose.yaml", composeFile(options));
      const said = await inProject(
        first,
        "agent apply compose.yaml --services --write-override 2>&1",
      );
      const override = await inProject(first, "cat compose.override.yaml");
      writeToProject(hosts, "compose.override.yaml", `${override}\n`);
      await onEach(
        hosts,
        (host, index) => inProject(host, `docker compose up -d etcd${index + 1}`),
      );
      return said;
    };
    const untilHealthyAt = (host, port) =>
      waitFor(
        `a quorum behind port ${port}`,
        async () =>
          JSON.parse(await outside.sh(`curl -fsS -m 10 http://${host.address}:${port}/health`))
            .health === "true",
      );

    await t.step("apply warns, and doctor explains the deadlock", async () => {
      assert.match(await deploy({}), /If etcd1, etcd2 form a cluster and their health checks/);
      await waitFor("doctor to explain", async () => {
        assert.match(
          await workloadNotices(first),
          /etcd1 and etcd2 are still starting.*each other/,
        );
        return true;
      });
      await assert.rejects(
        first.sh("docker exec app-etcd1-1 etcdctl endpoint health"),
        /unhealthy/,
      );
    });

    await t.step("the cluster forms when the services are removed, as doctor advises", async () => {
      const [, remove] = /`(agent service rm [^`]+)`/.exec(await workloadNotices(first));
      await inProject(first, `${remove} etcd2`);
      await waitFor("a quorum", () => first.sh("docker exec app-etcd1-1 etcdctl endpoint health"));
      assert.doesNotMatch(await deploy({ mode: "host" }), /health check/);
      await untilHealthyAt(first, 12379);
      await untilWorkloadsAreWell(first);
    });

    await t.step("members that use tasks.NAME form a cluster behind their services", async () => {
      await onEach(hosts, (host) => inProject(host, "docker compose down --volumes"));
      assert.doesNotMatch(await deploy({ prefix: "tasks." }), /health check/);
      await untilHealthyAt(first, 22379);
      await untilWorkloadsAreWell(first);
    });
  }));
