/**
 * Starts and ends workloads, in each way that users have.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import {
  ALIASES,
  type Endpoint,
  NAMES,
  type Network,
  type Port,
  PORTS,
  type Request,
  type RuntimeName,
  STANDBY,
  type Stopped,
  VPN,
  type Workload,
} from "./model.ts";
import { PROBE } from "./probes.ts";
import { Refusal, type Walk, words } from "./walk.ts";

interface Runtime {
  /** Returns the process number of the server. @throws {Refusal} */
  start(walk: Walk, request: Request): Promise<number>;
  /** Ends it as a service manager does. */
  stop(walk: Walk, workload: Workload): Promise<unknown>;
  /** Clears up after a workload that has ended for good. */
  discard?(walk: Walk, request: Request): Promise<unknown>;
}

const RUNTIMES: Readonly<Record<RuntimeName, Runtime>> = {
  netns: {
    async start(walk, request) {
      const { host, id } = request;
      await walk.agent(host, `netns add ${id} ${agentFlags(request)}`);
      return await serve(walk, host, id, `ip netns exec ${id}`);
    },
    async stop(walk, workload) {
      await kill(walk, workload);
      await walk.agent(workload.host, `netns rm ${workload.id}`);
    },
  },
  exec: {
    start: (walk, request) =>
      serve(walk, request.host, request.id, `agent exec ${agentFlags(request)} --`),
    stop: kill,
  },
  docker: {
    async start(walk, request) {
      const { host, id, name, networks: [first, ...more], aliases, ports } = request;
      if ((await host.lab.output(["docker", "container", "inspect", name])).status !== 0) {
        for (const network of request.networks) await knownToDocker(host, network);
        await walk.sh(
          host,
          words(
            `docker create --name ${name} --restart unless-stopped --network ${first.name}`,
            aliases.map((alias) => `--network-alias ${alias}`),
            ports.map(({ number }) => `-p 0.0.0.0:${number}:80`),
            `--sysctl net.ipv4.ip_forward=0 -v /usr:/usr:ro probe ${PROBE} serve ${id}`,
          ),
        );
        for (const one of more) await walk.sh(host, `docker network connect ${one.name} ${name}`);
      }
      await walk.sh(host, `docker start ${name}`).catch((error) => {
        throw new Refusal(error.message);
      });
      return await containerPid(request);
    },
    stop: (walk, { host, request }) => walk.sh(host, `docker stop ${request.name}`),
    discard: (walk, { host, name }) => walk.sh(host, `docker rm -f ${name}`),
  },
};

function agentFlags({ networks: [first, ...more], name, aliases, ports }: Request): string {
  const flagsOf = ({ number, protocol, isIngress, hasIpv6 }: Port): string[] =>
    (hasIpv6 ? ["", "[::]:"] : [""])
      .map((at) => `-p ${at}${number}:80/${protocol}${isIngress ? ",mode=ingress" : ""}`);
  return words(
    first.name,
    more.map((network) => `--network ${network.name}`),
    name && `--name ${name}`,
    aliases.map((alias) => `--network-alias ${alias}`),
    ports.flatMap(flagsOf),
  );
}

async function knownToDocker(host: ClusterHost, { name, stem }: Network): Promise<void> {
  await waitFor(
    `Docker on ${host.name} to have ${name}`,
    async () => (await host.sh(`docker network inspect ${name}`)).includes(stem),
  );
}

function containerPid({ host, name }: Request): Promise<number> {
  return waitFor(`the container ${name} on ${host.name} to run`, async () => {
    const { Pid, Error } = JSON.parse(await host.sh(`docker inspect -f '{{json .State}}' ${name}`));
    assert(Pid > 0 && host.processRuns(Pid), Error);
    return Pid;
  });
}

/** Starts the server of a party behind the command `prefix`. Returns its process number. @throws {Refusal} */
export async function serve(
  walk: Walk,
  host: ClusterHost,
  id: string,
  prefix = "",
): Promise<number> {
  const file = `/run/${id}.pid`;
  const line = `${prefix} ${PROBE} serve ${id} ${file}`;
  if (prefix !== "") walk.note(`${host.name}# ${line} &`);
  Deno.writeTextFileSync(host.lab.path(file), "");
  let hasEnded = false;
  host.start(["sh", "-fc", `exec ${line} 2>/run/${id}.log`], { output: "null" }).status
    .then(() => hasEnded = true);
  const pid = () => Number(Deno.readTextFileSync(host.lab.path(file)));
  await waitFor(`${id} to listen`, () => hasEnded || pid() > 0);
  if (hasEnded) throw new Refusal((await host.sh(`cat /run/${id}.log`)).trim());
  return pid();
}

/** Kills a workload's process, and tells neither its runtime nor the model. */
export async function kill(walk: Walk, { host, id, pid }: Workload): Promise<void> {
  await walk.sh(host, `kill -KILL ${pid}  # ${id}`);
  await waitFor(`${id} to end`, () => !host.processRuns(pid));
}

/** A random request that the manual allows on this host. */
export function newRequest(
  walk: Walk,
  host: ClusterHost,
  among: readonly Network[] = walk.model.networksFor(host),
): Request {
  const { model } = walk;
  const networks = [...new Set([walk.pick(among), walk.pick(among)])];
  const runtime = walk.pick(walk.equipment.runtimes);
  const isDocker = runtime === "docker";
  const id = `w${++walk.counts.workloads}`;
  // Docker has one list of names for all networks.
  const free = NAMES.filter((name) =>
    (isDocker ? model.networks : networks).every((network) => model.isFree(network, name, host))
  );
  const name = walk.pick([...free, isDocker ? id : ""]);
  const aliases = walk.some(ALIASES, 0.45);
  const isReplica = (other: Request): boolean =>
    other.networks[0] === networks[0] && aliases.length > 0 && other.aliases[0] === aliases[0];
  const ports = walk.some(PORTS, 0.4).filter(({ number, protocol, isIngress }) => {
    if (networks[0].isInternal || isDocker && (isIngress || protocol === "udp")) return false;
    const holders = model.requests.filter(({ ports }) =>
      ports.some((one) => one.number === number)
    );
    return isIngress
      ? model.online.includes(host) && !model.spokes.has(host) && holders.every(isReplica)
      : holders.every((other) => other.host !== host);
  }).map((port) => ({ ...port, hasIpv6: !isDocker && walk.chance(0.4) }));
  return { id, host, runtime, networks, name, aliases, ports };
}

/** Starts a workload. Under the same name, it must get the addresses that it had `before`. */
export async function start(
  walk: Walk,
  request: Request,
  before: readonly Endpoint[] = [],
): Promise<void> {
  try {
    await enter(walk, request, await RUNTIMES[request.runtime].start(walk, request), before);
  } catch (error) {
    if (error instanceof Refusal && walk.mayRefuse) await discard(walk, request);
    throw error;
  }
}

/** After a crash or a boot: starts a workload as its unit would, or waits for Docker's restart policy. */
export async function revive(walk: Walk, { request, endpoints }: Stopped): Promise<void> {
  if (request.runtime !== "docker") return await start(walk, request, endpoints);
  // docs/attach/docker.md: containers that start at the same moment can get new addresses.
  await enter(walk, request, await containerPid(request), []);
}

async function enter(
  walk: Walk,
  request: Request,
  pid: number,
  before: readonly Endpoint[],
): Promise<void> {
  const { model } = walk;
  const { id, host, name, networks } = request;
  const party = { id, host, pid, request };
  const inside = `nsenter -t ${pid} -n ip`;
  if (name === VPN.via || name === STANDBY) {
    await walk.sh(host, `${inside} address replace ${VPN.address} dev lo`);
  }
  const shown = await host.sh(`${inside} -4 -o address`);
  const addresses = [...shown.matchAll(/(\S+) +inet ([\d.]+)/g)];
  const endpoints = networks.map((network, index): Endpoint => {
    const [, device, ip] = addresses.find(([, , ip]) =>
      [network.stem, ...network.addedStems ?? []].some((stem) =>
        ip.startsWith(stem)
      )
    ) ??
      assert.fail(`${id} has no address on ${network.name}:\n${shown}`);
    assert(!model.endpoints.some((one) => one.ip === ip), `${id} has got ${ip}, which is in use`);
    if (name !== "" && before[index]?.name === name) {
      assert.equal(ip, before[index].ip, `${id} had ${before[index].ip}, and has ${ip}`);
    }
    return { party, network, ip, name, device, aliases: index === 0 ? request.aliases : [] };
  });
  model.parties.push(party);
  model.endpoints.push(...endpoints);
  walk.note(`# ${id} has ${endpoints.map(({ ip }) => ip).join(" and ")}`);
}

/** Ends a workload so that it can start again. */
export async function stop(walk: Walk, workload: Workload): Promise<Stopped> {
  await RUNTIMES[workload.request.runtime].stop(walk, workload);
  return walk.model.forget(workload);
}

/** Ends a workload for good. */
export async function remove(walk: Walk, workload: Workload): Promise<Stopped> {
  const stopped = await stop(walk, workload);
  await discard(walk, workload.request);
  return stopped;
}

export async function discard(walk: Walk, request: Request): Promise<void> {
  await RUNTIMES[request.runtime].discard?.(walk, request);
}
