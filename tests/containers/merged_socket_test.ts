// needs: root vxlan nft by-name
/** One real Traefik serves three applications, each on its own network and on two hosts, and never mixes them up. */
import "./new_runtimes.ts";
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { COMPOSE, serve, wget } from "./docker_scene.ts";
import { answers, request, siteOptions, startTraefik } from "./proxy_scene.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const SITES = ["shop", "blog", "wiki"];

/** Each site's network also has an admin application, which starts together with it. Each host calls the projects differently. */
function projectOf(site, host) {
  const service = (name) => ({
    image: "busybox",
    command: [
      "sh",
      "-c",
      `echo ${name} ${host.name} $$VERSION >/www/index.html; exec httpd -f -h /www`,
    ],
    environment: { VERSION: "${VERSION:-}" },
    stop_signal: "KILL",
    labels: {
      "traefik.enable": "true",
      [`traefik.http.routers.${name}.rule`]: `Host(\`${name}\`)`,
      [`traefik.http.services.${name}.loadbalancer.server.port`]: "80",
    },
  });
  const services = { web: service(site), admin: service(`${site}-admin`) };
  return {
    name: `${site}-${host.name}`,
    services,
    networks: { default: { name: site, external: true } },
  };
}

const compose = (host, command, variables = "") =>
  host.sh(`set -e; export ${variables || "VERSION="}; for site in ${SITES.join(" ")}; do
    ${COMPOSE} --progress quiet -f /opt/$site.json ${command}; done`);

/** The stopped manager could have a proxy. So before Docker 29, the agent refuses one of two containers that start together. */
async function composeOffline(host, command, variables) {
  for (const site of SITES) {
    const run = (words) => host.sh(`${variables} ${COMPOSE} -f /opt/${site}.json ${words}`);
    await run(command).catch(async (error) => {
      assert.match(error.message, /Restart this container while no others are starting/);
      for (const service of ["web", "admin"]) await run(`up -d ${service}`);
    });
  }
}

Deno.test("three applications on three networks answer through one proxy", (t) =>
  withRuntimeCluster(2, async ({ hosts }) => {
    const [manager, edge] = hosts;
    for (const site of SITES) {
      await manager.must("network", "create", site, "--share-labels", "traefik");
    }
    await Promise.all(hosts.map(async (host) => {
      await startDocker(host);
      await host.must("docker", "enable");
      for (const site of SITES) {
        await Deno.writeTextFile(
          host.lab.path(`/opt/${site}.json`),
          JSON.stringify(projectOf(site, host)),
        );
      }
      await compose(host, "up -d");
    }));
    const networks = SITES.map((site) => `--network ${site}`).join(" ");
    await startTraefik(edge, { docker: `${networks} -v /run/agent/proxies/edge:/discovery:ro` });
    const allAnswer = async (...ends) => {
      for (const site of SITES) await answers(edge, site, ...ends.map((end) => `${site} ${end}`));
    };
    await allAnswer("host1", "host2");

    // Each line has the site that was asked for, and the first word of the answer.
    for (const site of SITES) {
      edge.start([
        "sh",
        "-c",
        `${
          request(site)
        }'?[1-9000]' -m 1 --rate 10/s 2>/dev/null | sed -u 's/^/${site} /' >>/run/answers`,
      ]);
    }
    const step = (name, work) =>
      t.step(name, async () => {
        await work();
        const seen = (await edge.sh("cat /run/answers")).matchAll(/^(\S+) (\S+) host\d/gm)
          .toArray();
        assert.notEqual(seen.length, 0);
        assert.deepEqual(seen.filter(([, asked, got]) => asked !== got).map(([line]) => line), []);
        console.log(`${seen.length} answers so far`);
      });

    await step("the applications cannot reach each other", async () => {
      const addressOf = async (name) =>
        (await manager.sh(
          `docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' ${name}-host1-web-1`,
        )).trim();
      for (const [at, site] of SITES.entries()) {
        const fromSite = async (target) =>
          edge.sh(`docker exec ${site}-host2-web-1 ${wget(await addressOf(target))}`);
        assert.equal(await fromSite(site), `${site} host1\n`);
        await assert.rejects(fromSite(SITES[(at + 1) % 3]), /wget|Terminated|143/);
      }
    });

    await step("a network that is added later needs only a docker network connect", async () => {
      await manager.must("network", "create", "late", "--share-labels", "traefik");
      await waitFor(
        "the network",
        () => Promise.all(hosts.map((host) => host.sh("docker network inspect late"))),
      );
      await serve(manager, "late", siteOptions("late").replace("proxy", "late"));
      await edge.sh("docker network connect late traefik");
      await answers(edge, "late", "late");
      await edge.sh("docker network disconnect late traefik");
      await answers(edge, "late", "404 page not found");
      await waitFor(
        "doctor to name the application",
        async () =>
          /No running proxy has joined its network late/.test(
            (await manager.agent("doctor")).stdout,
          ),
      );
      await manager.sh("docker rm -f late");
    });

    await step("restarts and updates", async () => {
      for (const host of hosts) await compose(host, "restart");
      for (const host of hosts) await compose(host, "up -d", "VERSION=2");
      await allAnswer("host1 2", "host2 2");
      assert.doesNotMatch((await manager.agent("doctor")).stdout, /^! workloads/m);
    });

    await step("restarts and updates during an outage of the managers", async () => {
      await manager.killAgent("TERM");
      await waitFor(
        "the outage",
        async () => /has been offline/.test((await edge.agent("doctor")).stdout),
        60_000,
      );
      for (let round = 0; round < 2; round++) await composeOffline(edge, "restart", "VERSION=2");
      await allAnswer("host1 2", "host2 2");
      await composeOffline(edge, "up -d", "VERSION=3");
      await allAnswer("host1 2", "host2 3");
      await manager.restartAgent();
      await edge.ready();
      await allAnswer("host1 2", "host2 3");
    });

    await step("a dead host loses its share, although its projects have other names", async () => {
      await manager.sh("ip link set eth0 down");
      await allAnswer("host2 3");
      await manager.sh("ip link set eth0 up");
      await allAnswer("host1 2", "host2 3");
    });
  }));
