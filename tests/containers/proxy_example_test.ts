// needs: root vxlan nft by-name
// uses: prometheus traefik pebble openssl jq
import assert from "node:assert/strict";
import { blocksOf, copyExample } from "../lab/cluster/examples.ts";
import { unpackedTree } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { COMPOSE } from "./docker_scene.ts";
import { importImage, importTraefik } from "./proxy_scene.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const DOMAIN = "shop.test";
const CLIENT = "192.0.2.9";

/** Starts an ACME server with its own name server, which resolves every name to `address`. Resolves with the certificate of its API. */
async function startPebble(host, address) {
  const program = await unpackedTree("--program", "pebble", "usr/bin/pebble");
  await host.exec(
    "sh",
    "-c",
    `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
    -subj /CN=pebble -addext subjectAltName=IP:${CLIENT} -keyout /run/key.pem -out /run/api.pem`,
  );
  const pebble = {
    listenAddress: `${CLIENT}:14000`,
    managementListenAddress: `${CLIENT}:15000`,
    certificate: "/run/api.pem",
    privateKey: "/run/key.pem",
    httpPort: 80,
    tlsPort: 443,
  };
  await Deno.writeTextFile(host.path("/run/pebble.json"), JSON.stringify({ pebble }));
  const start = (line) => host.spawn(["sh", "-c", `exec ${line} >>/run/pebble.log 2>&1`]);
  start(`${program}-challtestsrv -dns01 ${CLIENT}:8053 -management ${CLIENT}:8055 \
    -defaultIPv4 ${address} -defaultIPv6 '' -http01 '' -https01 '' -tlsalpn01 ''`);
  start(`env PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 ${program} -config /run/pebble.json \
    -dnsserver ${CLIENT}:8053`);
  await waitFor(
    "the ACME server's root",
    () =>
      host.exec(
        "sh",
        "-c",
        `curl -fsS --noproxy '*' --cacert /run/api.pem -o /run/root.pem https://${CLIENT}:15000/roots/0`,
      ),
  );
  return Deno.readTextFile(host.path("/run/api.pem"));
}

Deno.test("in the example, Traefik serves the replicas of two hosts by HTTPS, and Prometheus finds them", () =>
  withRuntimeCluster(2, async ({ hosts }, lab) => {
    const [first, second] = hosts;
    const client = await lab.addHost("client", { address: `${CLIENT}/24` });
    await Deno.writeTextFile(
      first.lab.path("/run/roots.pem"),
      await startPebble(client, first.address),
    );
    for (const host of hosts) await startDocker(host);
    await importTraefik(first);
    await importImage(
      first,
      "prom/prometheus",
      await unpackedTree("--program", "prometheus", "usr/bin/prometheus"),
      "--config.file=/etc/prometheus/prometheus.yml",
      "--storage.tsdb.path=/tmp",
    );
    const shell = `export DOMAIN=${DOMAIN} ACME_SERVER=https://${CLIENT}:14000/dir
      docker() { shift; ${COMPOSE} "$@"; }\n`;
    const [onFirst, onSecond, byManager] = blocksOf("examples/proxy/README.md");
    const prelude = await copyExample(first, "proxy");
    await first.sh(`${prelude}${shell}${onFirst}`);
    await second.sh(`${await copyExample(second, "proxy")}${shell}${onSecond}`);
    const curl = `curl -fsSL --noproxy '*' -m 5 --cacert /run/root.pem \
      --resolve ${DOMAIN}:80:${first.address} --resolve ${DOMAIN}:443:${first.address} http://${DOMAIN}/`;
    const seen = new Set();
    await waitFor(
      "answers of both replicas, with a certificate of the ACME server",
      async () =>
        seen.add(await client.exec("sh", "-c", `${curl} || { tail /run/pebble.log >&2; false; }`))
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
    const promtool = await unpackedTree("--program", "prometheus", "usr/bin/promtool");
    await first.sh(`${prelude}MANAGER=${first.address}\n${byManager}`);
    await waitFor("Prometheus to get both replicas from the manager", async () => {
      const found = await first.sh(
        `${prelude}${promtool} check service-discovery targets.yml web --timeout 3s`,
      );
      return JSON.parse(found).map(({ labels }) => labels.node).sort().join() === "host1,host2";
    });
    await second.sh(`cd /run/example; ${shell}docker compose -p site down`);
    await scrapes(["host1 up"]);
  }));
