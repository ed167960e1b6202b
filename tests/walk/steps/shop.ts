/** What happens in a shop whose manager is in a cloud. No step waits until a host has noticed the last one. */
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { stopDocker } from "../../lab/cluster/programs.ts";
import { check } from "../checks.ts";
import { configureLink, hasDocker, killAgent, powerOff, powerOn } from "../machines.ts";
import { type Network, type Stopped, without } from "../model.ts";
import type { Steps, Walk } from "../walk.ts";
import { kill, newRequest, revive, start, stop } from "../workloads.ts";
import { restartAgent } from "./events.ts";

/** Maximum number of workloads in the shop. */
const MOST_WORKLOADS = 7;
/** The addresses that the shop's DHCP server gives. */
const POOL = Array.from({ length: 100 }, (_, index) => `192.0.2.${100 + index}`);

/** The stopped workloads that start with their host. A user starts the others. */
const enabled = new WeakSet<Stopped>();

export const shopOf = ({ model }: Walk): ClusterHost[] => without(model.hosts, ...model.managers);
const isOn = ({ model }: Walk, host: ClusterHost): boolean => !model.away.includes(host);

export async function setLine(walk: Walk, state: "up" | "down"): Promise<void> {
  const { model } = walk;
  await walk.onSwitch(`ip link set ${model.managers[0].lab.port} ${state}  # the line`);
  model.away = [...without(model.away, ...model.managers), ...state === "up" ? [] : model.managers];
  model.offline = state === "up" ? [] : shopOf(walk);
}

function changeLease(walk: Walk, host: ClusterHost): void {
  const { leases, hosts } = walk.model;
  // The ledger of keys knows a host by its addresses, so there no host gets that of a different one.
  const pool = POOL.filter((_, index) => !walk.keys || hosts[index % hosts.length] === host);
  const address = walk.pick(without(pool, ...leases.values()));
  leases.set(host, address);
  walk.keys?.sameHost(host.address, address);
}

async function switchOff(
  walk: Walk,
  host: ClusterHost,
  stopped: readonly Stopped[] = [],
): Promise<void> {
  const { model } = walk;
  for (const one of [...stopped, ...await powerOff(walk, host)]) {
    enabled.add(one);
    model.stopped.push(one);
  }
  model.away = [...model.away, host];
}

/** In the order of systemd: the workloads, Docker, the agent. */
async function shutDown(walk: Walk, host: ClusterHost): Promise<void> {
  const stopped: Stopped[] = [];
  for (const workload of walk.model.workloads([host])) {
    if (workload.request.runtime !== "docker") stopped.push(await stop(walk, workload));
  }
  if (hasDocker(walk)) {
    walk.note(`${host.name}# kill -TERM $(cat /run/docker.pid)`);
    await stopDocker(host, "TERM");
  }
  await killAgent(walk, host, "TERM");
  await switchOff(walk, host, stopped);
}

export async function boot(walk: Walk, host: ClusterHost): Promise<void> {
  const { model } = walk;
  if (walk.chance(0.3)) changeLease(walk, host);
  await powerOn(walk, host);
  model.away = without(model.away, host);
  const due = model.stopped.filter((one) => one.request.host === host && enabled.has(one));
  model.stopped = without(model.stopped, ...due);
  for (const one of due) await revive(walk, one);
}

export async function resume(walk: Walk, stopped: Stopped): Promise<void> {
  walk.model.stopped = without(walk.model.stopped, stopped);
  await start(walk, stopped.request, stopped.endpoints);
}

export async function install(
  walk: Walk,
  host: ClusterHost,
  among?: readonly Network[],
): Promise<void> {
  const request = newRequest(walk, host, among);
  // A command without a name has no place to come back to.
  await start(walk, {
    ...request,
    name: request.name || (request.runtime === "exec" ? request.id : ""),
  });
}

export const shopSteps = {
  lineFails: {
    weight: 10,
    run(walk) {
      walk.require(walk.model.offline.length === 0);
      return setLine(walk, "down");
    },
  },
  lineReturns: {
    weight: 4,
    run(walk) {
      walk.require(walk.model.offline.length > 0);
      return setLine(walk, "up");
    },
  },
  install: {
    weight: 4,
    async run(walk, host) {
      // Only the leader tells a host of a new place.
      walk.require(walk.model.isWhole && walk.model.requests.length < MOST_WORKLOADS);
      await check(walk);
      await install(walk, host);
      await check(walk);
    },
  },
  stop: {
    weight: 5,
    async run(walk, host) {
      walk.model.stopped.push(await stop(walk, walk.pick(walk.model.workloads([host]))));
    },
  },
  resume: {
    weight: 8,
    run: (walk) =>
      resume(walk, walk.pick(walk.model.stopped.filter(({ request }) => isOn(walk, request.host)))),
  },
  crash: {
    weight: 4,
    async run(walk, host) {
      const workload = walk.pick(walk.model.workloads([host]));
      if (workload.request.runtime !== "docker") {
        return await revive(walk, await stop(walk, workload));
      }
      await kill(walk, workload);
      await revive(walk, walk.model.forget(workload));
    },
  },
  restartAgent: {
    weight: 2,
    run(walk, host) {
      walk.require(isOn(walk, host));
      return restartAgent(walk, host);
    },
  },
  newLease: {
    weight: 2,
    run(walk, host) {
      walk.require(isOn(walk, host));
      changeLease(walk, host);
      const address = walk.model.addressOf(host);
      walk.note(
        `${host.name}# ip -4 address flush dev eth0; ip address add ${address}/24 dev eth0`,
      );
      return configureLink(walk, host);
    },
  },
  switchOff: {
    weight: 7,
    run(walk, host) {
      walk.require(isOn(walk, host));
      return walk.chance(0.6) ? shutDown(walk, host) : switchOff(walk, host);
    },
  },
  blackout: {
    weight: 1,
    run: (walk) =>
      Promise.all(without(shopOf(walk), ...walk.model.away).map((host) => switchOff(walk, host))),
  },
  boot: {
    weight: 14,
    run: (walk) => boot(walk, walk.pick(without(shopOf(walk), ...walk.model.present))),
  },
} satisfies Steps;
