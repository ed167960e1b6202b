/** What a user does to single containers. */
import assert from "node:assert/strict";
import { words } from "../../walk.ts";
import { namesOf, observeDocker, recreateLine, runLine } from "../docker.ts";
import { BACK, CACHE, type Container, EDGE, JOBS, LOCAL, PROXY, SIDECAR } from "../model.ts";
import type { ComposeWalk, Step } from "../walk.ts";

/** The networks for containers that are run by hand. Compose deletes its own whenever it likes. */
const openNetworks = ({ model }: ComposeWalk): string[] =>
  [...model.networks.keys()].filter((name) => name !== BACK);

/** The containers that steps start and stop. A sidecar follows its owner. */
const owners = ({ model }: ComposeWalk): Container[] =>
  model.containers.filter(({ name, owner }) => name !== CACHE && owner === undefined);
const runningOwners = (walk: ComposeWalk): Container[] =>
  owners(walk).filter(({ state }) => state === "running");

/** A container that starts again leaves its sidecar in the old namespace. */
const sidecarsOf = ({ model }: ComposeWalk, containers: readonly Container[]): string[] =>
  containers.some((one) => model.withSidecar(one).length > 1) ? [SIDECAR] : [];

function chooseEndpoint(walk: ComposeWalk, name: string, network: string) {
  const number = JOBS.indexOf(name) + 1;
  const { prefix } = walk.model.networks.get(network);
  const aliases = walk.chance(0.5) ? [`queue${number}-${network}`] : [];
  return { aliases, ip: walk.chance(0.2) ? `${prefix}.${200 + number}` : undefined };
}

/** Chooses a job that does not exist yet, on one cluster network or more. */
export function chooseJob(walk: ComposeWalk, first?: string): Container {
  const name = walk.pick(JOBS.filter((one) => !walk.model.container(one)));
  const all = openNetworks(walk);
  first ??= walk.pick(all.filter((network) => network !== LOCAL));
  const chosen = all.filter((network) => network === first || walk.chance(0.25));
  return {
    name,
    networks: new Map(
      walk.random.shuffle(chosen).map((network) => [network, chooseEndpoint(walk, name, network)]),
    ),
    port: walk.chance(0.6) ? 8081 + JOBS.indexOf(name) : undefined,
    restart: walk.chance(0.6) ? "unless-stopped" : "no",
    state: "absent",
  };
}

export async function runJob(walk: ComposeWalk, job: Container): Promise<void> {
  await walk.sh(runLine(walk, job));
  walk.model.containers.push(job);
  walk.model.markStarted([job]);
}

export async function start(walk: ComposeWalk, container: Container): Promise<void> {
  const both = walk.model.withSidecar(container);
  await walk.sh(
    container.state === "absent"
      ? `docker compose up -d --no-deps ${both.map(({ service }) => service).join(" ")}`
      : `docker start ${namesOf(both)}`,
  );
  walk.model.markStarted(both);
}

function connectLine({ name, networks }: Container, network: string): string {
  const { aliases, ip } = networks.get(network);
  const options = words(aliases.map((alias) => `--alias ${alias}`), ip && `--ip ${ip}`);
  return words("docker network connect", options, network, name);
}

/** Runs a command while another program has the container's port. Returns what frees the port. */
async function failAtPort(walk: ComposeWalk, { port }: Container, line: string) {
  const { host } = walk;
  walk.note(`${host.name}# busybox httpd -f -p ${port} &`);
  const server = host.start(["busybox", "httpd", "-f", "-p", `${port}`], { output: "null" });
  await walk.until("the port to be taken", () => host.sh(`ss -Hltp sport ${port} | grep busybox`));
  assert.match((await walk.attempt(line)).output, /address already in use/);
  return async () => {
    walk.note(`${host.name}# kill %1`);
    await server.kill();
    await server.status;
  };
}

export const containerSteps: Record<string, Step> = {
  "a container is run": {
    weight: 16,
    run: (walk) => runJob(walk, chooseJob(walk)),
  },

  "a container is run on a spare": {
    weight: 6,
    offline: true,
    async run(walk) {
      walk.require(!walk.model.hasLeader && walk.variants.hasSpares);
      await runJob(walk, { ...chooseJob(walk), networks: new Map([[EDGE, { aliases: [] }]]) });
    },
  },

  "a container is removed": {
    weight: 8,
    offline: true,
    async run(walk) {
      const job = walk.pick(walk.model.jobs);
      await walk.sh(`docker rm -f ${job.name}`);
      walk.model.markRemoved([job]);
    },
  },

  "a container stops": {
    weight: 10,
    offline: true,
    async run(walk) {
      const container = walk.pick(runningOwners(walk).filter(({ name }) => name !== PROXY));
      const both = walk.model.withSidecar(container);
      await walk.sh(`docker stop ${namesOf(both)}`);
      walk.model.markStopped(both);
    },
  },

  "a container starts": {
    weight: 20,
    offline: true,
    run(walk) {
      const down = owners(walk).filter(({ state }) => state !== "running");
      return start(walk, walk.pick(down.filter((one) => walk.model.canStart(one))));
    },
  },

  "a container restarts": {
    weight: 8,
    offline: true,
    async run(walk) {
      const container = walk.pick(runningOwners(walk));
      await walk.sh(`docker restart ${container.name}`);
      walk.model.markStarted([container]);
      return sidecarsOf(walk, [container]);
    },
  },

  "containers restart together": {
    weight: 6,
    offline: true,
    async run(walk) {
      const sites = runningOwners(walk).filter(({ name, networks }) =>
        name !== PROXY && networks.has(EDGE)
      );
      walk.require(sites.length > 1);
      const all = sites.flatMap((one) => walk.model.withSidecar(one));
      const sidecars = all.filter(({ owner }) => owner);
      await walk.sh(`docker stop ${namesOf(all)}`);
      await walk.startTogether(
        `echo ${namesOf(sites)} | xargs -n 1 -P 0 docker start`,
        `docker start ${namesOf(sites)}`,
      );
      if (sidecars.length > 0) await walk.sh(`docker start ${namesOf(sidecars)}`);
      walk.model.markStarted(all);
    },
  },

  "a container is recreated": {
    weight: 8,
    offline: true,
    async run(walk) {
      const container = walk.pick(runningOwners(walk));
      await walk.sh(recreateLine(walk, container));
      walk.model.markStarted(walk.model.withSidecar(container));
      return sidecarsOf(walk, [container]);
    },
  },

  "a container is connected": {
    weight: 10,
    async run(walk) {
      const { model } = walk;
      const container = walk.pick([...model.jobs, model.container(PROXY)]);
      walk.require(!model.isOrphan(container));
      const network = walk.pick(openNetworks(walk).filter((one) => !container.networks.has(one)));
      container.networks.set(network, chooseEndpoint(walk, container.name, network));
      container.hasEndpoints &&= container.state === "running";
      await walk.sh(connectLine(container, network));
    },
  },

  "a container is disconnected": {
    weight: 6,
    offline: true,
    async run(walk) {
      const { model } = walk;
      const container = walk.pick([...model.jobs, model.container(PROXY)]);
      const { name, networks } = container;
      const network = walk.pick([...networks.keys()]);
      walk.require(networks.size > 1 && !(name === PROXY && network === EDGE));
      await walk.sh(`docker network disconnect ${network} ${name}`);
      networks.delete(network);
      container.seen?.addresses.delete(network);
    },
  },

  "a service is connected again by hand": {
    weight: 2,
    async run(walk) {
      const db = walk.model.container("app-db-1");
      walk.require(db.state === "running");
      // The agent restores the aliases.
      await walk.sh(
        `docker network disconnect ${BACK} ${db.name}; docker network connect ${BACK} ${db.name}`,
      );
      db.seen.addresses.delete(BACK);
    },
  },

  "a start fails": {
    weight: 5,
    async run(walk) {
      const { model } = walk;
      const isNew = walk.chance(0.4);
      const container = isNew ? chooseJob(walk) : walk.pick(runningOwners(walk));
      const { name, networks, port, restart } = container;
      walk.require(port !== undefined);
      const dropped = networks.size > 1 && walk.variant("a dropped network", 0.5) &&
        walk.pick([...networks.keys()]);
      const [asksDoctor, ignoresAdvice] = [walk.chance(0.4), walk.chance(0.5)];
      if (isNew) model.containers.push(container);
      else await walk.sh(`docker stop ${name}`);
      const line = isNew ? runLine(walk, container) : `docker start ${name}`;
      const freePort = await failAtPort(walk, container, line);
      model.markStarted([container]);

      // Docker 29 drops the network at which the start has failed. For older versions, the walk does that.
      const left = (await observeDocker(walk)).containers.get(name).NetworkSettings.Networks;
      const hasLost = Object.keys(left).length < networks.size;
      if (dropped && !hasLost) await walk.sh(`docker network disconnect ${dropped} ${name}`);
      const isDiagnosed = dropped || hasLost || (asksDoctor && restart !== "no");
      if (isDiagnosed) await walk.judge.diagnose([name]);
      await freePort();
      if (isDiagnosed && !ignoresAdvice) return [name];
      await walk.sh(`docker start ${name}`);
      return dropped || hasLost ? [name] : [];
    },
  },

  "a container starts without its deleted network": {
    weight: 6,
    async run(walk) {
      const { name } = walk.pick(walk.model.jobs.filter((one) => walk.model.isOrphan(one)));
      const { ok } = await walk.attempt(`docker start ${name}`);
      assert(!ok, `${name} has started, although its only network was deleted`);
    },
  },
};
