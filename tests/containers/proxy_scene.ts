// uses: traefik
/** What the tests and the benchmark with a real Traefik have in common. */
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { unpackedTree } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { COMPOSE } from "./docker_scene.ts";
import { IMAGE_ROOT } from "./runtimes.ts";

/** The directory of the network `proxy`. */
export const DISCOVERY = "/run/agent/discovery/proxy";

/** Hosts reach no registry. The image starts its program as the official one does, and trusts `/run/roots.pem` if the host has that. */
export function importImage(host, image, program, ...command) {
  const entrypoint = JSON.stringify(["/bin/program", ...command]);
  return host.sh(`set -e; cp -a ${IMAGE_ROOT} /var/lib/image; cd /var/lib/image
    cp ${program} bin/program
    cp -L --parents /etc/passwd /etc/group $({ ldd ${program}; ldd /usr/bin/env; } | grep -o '/[^ ]*' | sort -u) .
    [ ! -f /run/roots.pem ] || install -D /run/roots.pem etc/ssl/certs/ca-certificates.crt
    tar -c . | docker import --change 'ENTRYPOINT ${entrypoint}' - ${image}
    rm -r /var/lib/image`);
}

/** Gives a host the image `traefik`. */
export async function importTraefik(host: ClusterHost): Promise<void> {
  await importImage(host, "traefik", `${await unpackedTree("--traefik")}/traefik`);
}

/**
 * Starts Traefik without root. Its API is at the port after `port`.
 *
 * @param options.docker options of `docker run`, which must mount `/discovery`
 */
export async function startTraefik(
  host: ClusterHost,
  {
    name = "traefik",
    port = 8000,
    docker = `--network proxy -v ${DISCOVERY}:/discovery:ro`,
    flags = "",
  } = {},
): Promise<void> {
  // The program has 266 MB, so a mount is much faster than an image.
  const program = `${await unpackedTree("--traefik")}/traefik`;
  const mounts = `-v ${program}:/traefik:ro -v /usr/lib:/lib:ro -v /usr/lib64:/lib64:ro`;
  await host.sh(`docker run -d --name ${name} --restart always --user 65534 ${docker} \
    -p 127.0.0.1:${port}:8000 -p 127.0.0.1:${
    port + 1
  }:8080 --stop-signal KILL ${mounts} busybox /traefik \
    --global.checknewversion=false --entrypoints.web.address=:8000 --api.insecure ${flags} \
    --providers.docker.exposedbydefault=false --providers.docker.endpoint=unix:///discovery/docker.sock`);
  await waitFor(
    "Traefik",
    () => host.sh(`${request("none", port)} || { docker logs ${name} >&2; false; }`),
  );
}

/** A command that asks Traefik for a site. */
export function request(site: string, port: number = 8000): string {
  return `curl -sS --noproxy '*' -m 10 -H 'Host: ${site}' http://127.0.0.1:${port}/`;
}

/** Waits until Traefik answers for a site with each of these lines, and with no other. */
export async function answers(host: ClusterHost, site: string, ...lines: string[]): Promise<void> {
  await waitFor(`${site} to answer with ${lines}`, async () => {
    const text = await host.sh(`${request(site)}'?[1-${2 * lines.length}]' -m 1`);
    const seen = [...new Set(text.trim().split("\n"))].sort();
    if (seen.join() === lines.join()) return true;
    throw new Error(seen.join());
  }, 150_000);
}

/** The options of `docker run` for a container that serves the site of its name. */
export function siteOptions(name: string): string {
  return `--network proxy --expose 80 -l traefik.enable=true -l 'traefik.http.routers.${name}.rule=Host(\`${name}\`)'`;
}

/** Starts the Compose service `web`, which answers with its host's name, and drains for `drainS` seconds after TERM. */
export async function startReplica(host: ClusterHost, drainS: number): Promise<void> {
  const web = {
    image: "busybox",
    command: [
      "sh",
      "-c",
      `trap 'sleep ${drainS}; exit' TERM; echo ${host.name} >/www/index.html; touch /ok; httpd -f -h /www & wait`,
    ],
    restart: "always",
    stop_grace_period: "30s",
    expose: ["80"],
    environment: { PASSWORD: "secret-environment" },
    healthcheck: { test: ["CMD", "test", "-f", "/ok"], interval: "2s", retries: 1 },
    labels: {
      "traefik.enable": "true",
      "traefik.http.routers.web.rule": "Host(`web`)",
      "traefik.http.middlewares.auth.basicauth.users": "admin:secret-shared",
      "backup.password": "secret-unshared",
    },
  };
  const file = { services: { web }, networks: { default: { name: "proxy", external: true } } };
  await Deno.writeTextFile(host.lab.path("/opt/site.yaml"), JSON.stringify(file));
  await host.sh(`${SITE} up -d --wait`);
}

/** Compose, for that project. */
const SITE = `${COMPOSE} -p site -f /opt/site.yaml`;

/** Replaces a host's replica, as the manual shows it. */
export function updateReplica(host: ClusterHost): Promise<string> {
  return host.sh(`set -e; old=$(${SITE} ps -q web)
    ${SITE} up -d --no-deps --no-recreate --scale web=2 --wait web
    docker stop $old; docker rm $old`);
}

/** Asks for the site `web` ten times a second while `work` runs. Resolves with the number of answers for each status. */
export async function underLoad(
  host: ClusterHost,
  work: () => Promise<unknown>,
): Promise<Record<string, number>> {
  const statuses = () =>
    Deno.readTextFileSync(host.lab.path("/run/statuses")).match(/^\d{3}$/gm) ?? [];
  await host.sh(": >/run/statuses");
  const load = host.start([
    "sh",
    "-c",
    `echo $$ >/run/load.pid; exec ${request("web")}'?[1-6000]' --rate 10/s \
      -w '%{stderr}%{http_code}\\n' >/dev/null 2>>/run/statuses`,
  ]);
  await waitFor("the first answer", () => statuses().length > 0);
  await work();
  // Traefik may hold a new configuration back for 2 s.
  const count = statuses().length;
  await waitFor("30 more answers", () => statuses().length > count + 30);
  await host.sh("kill $(cat /run/load.pid)");
  await load.status;
  const groups = Object.groupBy(statuses(), (status) => status);
  return Object.fromEntries(Object.entries(groups).map(([status, all]) => [status, all.length]));
}
