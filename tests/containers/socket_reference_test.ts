// needs: root vxlan nft by-name
/** Docker's own socket is the reference: both sockets get the same containers. docs/attach/proxies.md lists the differences. */
import "./new_runtimes.ts";
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { COMPOSE } from "./docker_scene.ts";
import { DISCOVERY, request, startTraefik } from "./proxy_scene.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const CLIENTS = ["docker", `docker -H unix://${DISCOVERY}/docker.sock`];
const PORTS = [8100, 8000];
const PROJECT = "-f label=com.docker.compose.project=site";

const app = (name, more = {}, labels = {}) => ({
  image: "busybox",
  command: ["sh", "-c", `echo ${name} >/www/index.html; touch /ok; exec httpd -f -h /www`],
  stop_signal: "KILL",
  expose: ["80"],
  labels: {
    "traefik.enable": "true",
    [`traefik.http.routers.${name}.rule`]: `Host(\`${name}\`)`,
    ...labels,
  },
  ...more,
});
const check = (command, more = {}) => ({
  healthcheck: { test: command, interval: "2s", retries: 1, ...more },
});
const port = (name) => ({ [`traefik.http.services.${name}.loadbalancer.server.port`]: "80" });
const SERVICES = {
  front: app("front", {}, {
    "traefik.http.routers.front.rule": "PathPrefix(`/`)",
    "traefik.http.routers.front.priority": "1",
  }),
  plain: app("plain", { hostname: "chosen", networks: ["default", "back"] }, {
    "traefik.docker.network": "proxy",
  }),
  healthy: app("healthy", check("test -f /ok")),
  failing: app("failing", check("test -f /ok")),
  starting: app("starting", check("false", { start_period: "1h" })),
  never: app("never", check("false")),
  stopped: app("stopped", {}, { "traefik.docker.allownonrunning": "true" }),
  disabled: app("disabled", {}, { "traefik.enable": "false" }),
  vpn: { image: "busybox", command: "sleep 9999", stop_signal: "KILL" },
  sidecar: app("sidecar", { expose: undefined, network_mode: "service:vpn" }, port("sidecar")),
};

Deno.test("the discovery socket shows what Docker's socket shows", (t) =>
  withRuntimeCluster(1, async ({ hosts: [host] }) => {
    await host.must("network", "create", "proxy", "--share-labels", "traefik");
    await startDocker(host);
    await host.must("docker", "enable");
    const flags = "--providers.docker.allowemptyservices=true";
    await startTraefik(host, { flags });
    const docker = "--user 0 --network proxy -v /run/docker.sock:/discovery/docker.sock";
    await startTraefik(host, { name: "reference", port: PORTS[0], docker, flags });
    const file = {
      name: "site",
      services: SERVICES,
      networks: { default: { name: "proxy", external: true }, back: {} },
    };
    await Deno.writeTextFile(host.lab.path("/opt/site.json"), JSON.stringify(file));
    const compose = (command) =>
      host.sh(`${COMPOSE} --progress quiet -f /opt/site.json ${command}`);
    /** Waits until both give the same, and returns that. @param allow rewrites Docker's answer by the documented differences */
    const same = (pair, ask, allow = (text) => text) =>
      waitFor("the same answer from both", async () => {
        const [reference, own] = [await ask(pair[0]), await ask(pair[1])];
        assert.deepEqual(own, allow(reference));
        return own;
      });
    const prints = (command, allow) =>
      same(CLIENTS, (client) => host.sh(command.replace("docker", client)), allow);
    await compose("up -d");
    await waitFor("health", () => host.sh(`${request("failing")} | grep -x failing`));
    await compose("exec failing rm /ok");
    await compose("stop stopped");
    await waitFor(
      "the failure",
      () => host.sh(`${request("failing", PORTS[0])} | grep "no available"`),
    );

    await t.step("Traefik has the same routers, services and answers", async () => {
      const { routers } = await same(PORTS, async (port) => {
        const text = await host.sh(
          `curl -fsS --noproxy '*' http://127.0.0.1:${port + 1}/api/rawdata`,
        );
        return JSON.parse(text);
      });
      assert.equal(Object.keys(routers).filter((name) => name.endsWith("@docker")).length, 8);
      const seen = await same(
        PORTS,
        (port) => host.sh(Object.keys(SERVICES).map((site) => request(site, port)).join("; ")),
      );
      const none = "no available server";
      assert.deepEqual(seen.trim().split("\n"), [
        "front",
        "plain",
        "healthy",
        none,
        none,
        none,
        none,
        "front",
        "front",
        "sidecar",
      ]);
    });

    await t.step("docker ps lists the same containers", async () => {
      const format =
        `--format '{{.Names}} {{.ID}} {{.Image}} {{.State}} {{.CreatedAt}} {{.Label "traefik.enable"}}'`;
      assert.equal(
        (await prints(`docker ps -a ${PROJECT} ${format} | sort`)).trim().split("\n").length,
        10,
      );
      const withoutStarting = (text) => text.replace(/^site-(starting|never).*\n/gm, "");
      await prints(`docker ps ${PROJECT} ${format} | sort`, withoutStarting);
      for (
        const filter of [
          "health=healthy",
          "health=unhealthy",
          "status=exited",
          "expose=80",
          "name=^site-s",
          "ancestor=busybox",
        ]
      ) {
        assert.notEqual(
          await prints(
            `docker ps ${PROJECT} -f ${filter} --format '{{.Names}}' | sort`,
            withoutStarting,
          ),
          "",
        );
      }
      await prints(`docker ps ${PROJECT} -f health=none --format '{{.Names}}' | sort`);
    });

    await t.step("docker inspect shows the same fields", async () => {
      for (const name of Object.keys(SERVICES)) {
        await same(CLIENTS, async (client) => {
          const [{ Id, Name, Image, Created, State, Config, NetworkSettings }] = JSON.parse(
            await host.sh(`${client} inspect site-${name}-1`),
          );
          const { IPAddress, IPPrefixLen = 0, MacAddress = "" } = NetworkSettings.Networks.proxy ??
            {};
          return {
            ...{ Id, Name, Image, hostname: Config.Hostname, image: Config.Image },
            times: [Created, State.StartedAt].map(Date.parse),
            state: [State.Status, State.Running, State.Paused],
            health: name === "never" || State.Health?.Status,
            labels: Object.entries(Config.Labels).filter(([key]) => key.startsWith("traefik"))
              .sort(),
            ports: Object.keys(Config.ExposedPorts ?? {}).map((port) => parseInt(port)),
            address: name === "sidecar" || [IPAddress, IPPrefixLen, MacAddress],
          };
        });
      }
      await prints(
        "docker network inspect -f '{{range .Containers}}{{.Name}} {{.IPv4Address}}{{println}}{{end}}' proxy | grep -v -e starting -e never -e sidecar | sort",
      );
    });

    await t.step("docker events reports each container, also afterwards", async () => {
      const since = (await host.sh("date +%s.%N")).trim();
      await compose("start stopped");
      await waitFor("the start", () => host.sh(`${request("stopped")} | grep -x stopped`));
      await compose("down");
      const filters = ["start", "die", "destroy"].map((event) => `-f event=${event}`).join(" ");
      const events = await prints(
        `docker events --since ${since} --until $(date +%s.%N) -f type=container ${filters} \
        --format '{{.Actor.Attributes.name}} {{.Action}} {{.Actor.ID}}' | sort`,
      );
      assert.equal(events.trim().split("\n").length, 21);
    });
  }));
