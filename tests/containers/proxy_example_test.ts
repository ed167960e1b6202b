// needs: root vxlan nft by-name
// uses: prometheus traefik jq
import assert from "node:assert/strict";
import { blocksOf, copyExample } from "../lab/cluster/examples.ts";
import { unpackedTree } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { COMPOSE } from "./docker_scene.ts";
import { IMAGE_ROOT, startDocker, withRuntimeCluster } from "./runtimes.ts";

/** Hosts reach no registry. The image starts its program as the official one does. */
function importImage(host, image, program, ...command) {
  return host.sh(`set -e; cp -a ${IMAGE_ROOT} /var/lib/image; cd /var/lib/image
    cp ${program} bin/program
    cp -L --parents /etc/passwd /etc/group $({ ldd ${program}; ldd /usr/bin/env; } | grep -o '/[^ ]*' | sort -u) .
    tar -c . | docker import --change 'ENTRYPOINT ${
    JSON.stringify(["/bin/program", ...command])
  }' - ${image}
    rm -r /var/lib/image`);
}

Deno.test("in the example, Traefik and Prometheus find the replicas of two hosts", () =>
  withRuntimeCluster(2, async ({ hosts }, lab) => {
    const [first, second] = hosts;
    for (const host of hosts) await startDocker(host);
    await importImage(first, "traefik", `${await unpackedTree("--traefik")}/traefik`);
    await importImage(
      first,
      "prom/prometheus",
      await unpackedTree("--program", "prometheus", "usr/bin/prometheus"),
      "--config.file=/etc/prometheus/prometheus.yml",
      "--storage.tsdb.path=/tmp",
    );
    const docker = `docker() { shift; ${COMPOSE} "$@"; }\n`;
    for (const [at, block] of blocksOf("examples/proxy/README.md").entries()) {
      await hosts[at].sh(
        `${await copyExample(hosts[at], "proxy")}MANAGER=${first.address}\n${docker}${block}`,
      );
    }
    const client = await lab.addHost("client", { address: "192.0.2.9/24" });
    const seen = new Set();
    await waitFor(
      "answers of both replicas",
      async () =>
        seen.add(await client.exec("curl", "-fsS", "-m", "5", `http://${first.address}:8080/`))
          .size === 2,
    );
    const scrapes = (nodes) =>
      waitFor(`Prometheus to scrape ${nodes}`, async () => {
        const { data } = JSON.parse(
          await first.sh("curl -fsS --noproxy '*' http://127.0.0.1:9090/api/v1/targets"),
        );
        assert.deepEqual(
          data.activeTargets.map(({ labels, health }) => `${labels.node} ${health}`).sort(),
          nodes,
        );
        return true;
      });
    await scrapes(["host1 up", "host2 up"]);
    await second.sh(`cd /run/example; ${docker}docker compose -p site down`);
    await scrapes(["host1 up"]);
  }));
