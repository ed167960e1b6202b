/** The Docker commands that give a host the model's containers, and what dockerd then says of them. */
import { Socket } from "../../lab/cluster/socket.ts";
import { words } from "../walk.ts";
import { BACK, type Container, EDGE, LOCAL, PROXY } from "./model.ts";
import type { ComposeWalk } from "./walk.ts";

export const PROBE = "/usr/bin/python3 -S /opt/walk/probe.py";
export const DISCOVERY = `/run/agent/discovery/${EDGE}`;
/** The image has nothing but links into these. */
const VOLUMES = ["/usr:/usr:ro", "/opt/walk:/opt/walk"];

export const portOf = ({ owner }: Container): number => owner === undefined ? 80 : 81;
export const namesOf = (containers: readonly Container[]): string =>
  containers.map(({ name }) => name).join(" ");

/** Writes the Compose file of the model's services, on both hosts. */
export function saveProject({ model, manager, host }: ComposeWalk): void {
  const keyOf = (network: string): string => network === BACK ? "back" : network;
  const serviceOf = (container: Container) => ({
    image: "probe",
    command: `${PROBE} serve ${container.name} ${portOf(container)}`,
    volumes: VOLUMES,
    stop_signal: "KILL",
    restart: container.restart,
    ports: container.port ? [`${container.port}:80`] : [],
    ...container.owner ? { network_mode: `service:${model.container(container.owner).service}` } : {
      labels: { "walk.site": container.name },
      sysctls: { "net.ipv4.ip_forward": 0 },
      networks: Object.fromEntries(
        container.networks.entries().map(([name, { aliases }]) => [keyOf(name), { aliases }]),
      ),
    },
  });
  const ipam = { driver: "agent", config: [{ subnet: `${model.networks.get(BACK).prefix}.0/24` }] };
  const file = JSON.stringify({
    name: "app",
    services: Object.fromEntries(model.services.map((one) => [one.service, serviceOf(one)])),
    networks: {
      back: { driver: "agent", ipam, ...model.backOptions },
      [EDGE]: { external: true },
      [LOCAL]: { external: true },
    },
  });
  for (const { lab } of [manager, host]) {
    Deno.writeTextFileSync(lab.path("/opt/walk/compose.yaml"), file);
  }
}

/** The command that runs a container which is not Compose's. */
export function runLine({ variants }: ComposeWalk, container: Container): string {
  const { name, networks, port, restart } = container;
  const discovery = variants.usesMount
    ? `--mount type=bind,src=${DISCOVERY},dst=/discovery,readonly`
    : `-v ${DISCOVERY}:/discovery:ro`;
  return words(
    `docker run -d --name ${name} --restart ${restart}`,
    [...networks].map(([network, { aliases, ip }]) =>
      [`--network name=${network}`, ...aliases.map((one) => `alias=${one}`), ip ? `ip=${ip}` : []]
        .flat().join()
    ),
    port && `-p ${port}:80`,
    `-l walk.site=${name} --stop-signal KILL --sysctl net.ipv4.ip_forward=0`,
    VOLUMES.map((volume) => `-v ${volume}`),
    name === PROXY
      ? `${discovery} probe ${PROBE} proxy ${name} /discovery`
      : `probe ${PROBE} serve ${name} 80`,
  );
}

/** The command that replaces a container by a new one. */
export function recreateLine(walk: ComposeWalk, container: Container): string {
  return container.service === undefined
    ? `docker rm -f ${container.name}; ${runLine(walk, container)}`
    : `docker compose up -d --no-deps --force-recreate ${container.service}`;
}

/** Dockerd's networks, and the inspection of each container by its name. */
export async function observeDocker({ host }: ComposeWalk) {
  const socket = new Socket(() => host.lab.path("/run/docker.sock"));
  try {
    const containers = new Map();
    for (const { Id } of await socket.get("/containers/json?all=1")) {
      const container = await socket.get(`/containers/${Id}/json`);
      containers.set(container.Name.slice(1), container);
    }
    // A configuration-only network just holds the name of a deleted one.
    const networks = (await socket.get("/networks")).filter(({ ConfigOnly }) => !ConfigOnly);
    return { containers, networks };
  } finally {
    socket.close();
  }
}
