/** What happens to the hosts of a cluster. Each event ends with all hosts running and connected. */
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { pause, waitFor } from "../../lab/cluster/wait.ts";
import { assertNone, check, LONGEST_TIMEOUT_MS } from "../checks.ts";
import { expectations } from "../expectations.ts";
import {
  configureLink,
  hasDocker,
  killAgent,
  leaderOf,
  leave,
  powerOff,
  powerOn,
  runAgent,
  statusOf,
} from "../machines.ts";
import { without } from "../model.ts";
import { wrongAnswers } from "../probes.ts";
import { watchRefusals } from "../refusals.ts";
import type { Steps, Walk } from "../walk.ts";
import { newRequest, revive, start } from "../workloads.ts";
import { commands } from "./commands.ts";
import { drainAndUndo } from "./services.ts";
import { standbyTakesOver } from "./standby.ts";

/** Ends an outage. */
export type Repair = () => Promise<unknown>;

export async function restartAgent(walk: Walk, host: ClusterHost): Promise<void> {
  await killAgent(walk, host, walk.pick(["KILL", "KILL", "TERM"] as const));
  await runAgent(walk, host);
}

async function cutPower(walk: Walk, hosts: readonly ClusterHost[]): Promise<Repair> {
  const { model } = walk;
  const ran = (await Promise.all(hosts.map((host) => powerOff(walk, host)))).flat();
  model.stopped.push(...ran);
  return async () => {
    await Promise.all(hosts.map((host) => powerOn(walk, host)));
    model.stopped = without(model.stopped, ...ran);
    for (const one of ran) {
      if (one.request.runtime === "docker" || walk.chance(0.85)) await revive(walk, one);
      else if (one.request.runtime === "netns") {
        await walk.agent(one.request.host, `netns rm ${one.request.id}`);
      }
    }
  };
}

export async function cutControlPlane(walk: Walk, host: ClusterHost): Promise<Repair> {
  const others = `ip saddr != ${host.address} ip daddr != ${host.address}`;
  await walk.onSwitch(
    "nft 'table bridge cut { chain cut { type filter hook forward priority 0; " +
      `${others} accept; tcp dport 7443 drop; tcp sport 7443 drop; }; }'`,
  );
  return () => walk.onSwitch("nft delete table bridge cut");
}

/** The ways in which a host is lost altogether. */
const OUTAGES: Readonly<Record<string, (walk: Walk, host: ClusterHost) => Promise<Repair>>> = {
  power: (walk, host) => cutPower(walk, [host]),
  async agent(walk, host) {
    await killAgent(walk, host, "KILL");
    return () => runAgent(walk, host);
  },
  async cable(walk, { lab: { port } }) {
    await walk.onSwitch(`ip link set ${port} down`);
    return () => walk.onSwitch(`ip link set ${port} up`);
  },
  async link(walk, host) {
    await walk.sh(host, "ip link set eth0 down");
    return () => walk.sh(host, "ip link set eth0 up").then(() => configureLink(walk, host));
  },
};

/** These concern one host, with or without a leader. */
const localEvents = {
  restartAgent: { weight: 4, run: restartAgent },
  reboot: { weight: 3, run: async (walk, host) => await (await cutPower(walk, [host]))() },
  flushFirewall: {
    weight: 4,
    async run(walk, host) {
      // Docker does not restore its own rules.
      walk.require(!hasDocker(walk));
      const isUnseen = walk.chance(0.3);
      if (isUnseen) await killAgent(walk, host, "KILL");
      await walk.sh(host, "nft flush ruleset");
      await watchRefusals(host);
      if (isUnseen) await runAgent(walk, host);
    },
  },
} satisfies Steps;

const offlineSteps = {
  ...localEvents,
  restart: commands.restart,
  remove: { ...commands.remove, weight: 2 },
  startOnSpare: {
    weight: 12,
    async run(walk, host) {
      const { spares = [] } = await statusOf(host);
      const networks = walk.model.networks.filter(({ name }) =>
        spares.some(({ network, free }) => network === name && free > 0)
      );
      await start(walk, newRequest(walk, host, networks));
    },
  },
} satisfies Steps;

/** Lets users work on while the model's hosts are away or offline, and then ends that. */
async function workThrough(walk: Walk, repair: Repair): Promise<void> {
  const { model } = walk;
  const { offline } = model;
  walk.mayRefuse = true;
  if (offline.length > 0 && walk.chance(0.75)) {
    for (const host of offline) {
      await waitFor(
        `${host.name} to miss the leader`,
        async () => !(await statusOf(host)).connected,
      );
    }
    for (let left = 3; left > 0; left--) await walk.take(offlineSteps, offline);
    if (model.away.length === 0) await check(walk);
  }
  if (model.online.length > 0) {
    for (let left = walk.pick([2, 6]); left > 0; left--) await walk.take(commands);
  }
  model.away = model.offline = [];
  await repair();
}

const hasQuorumWithout = ({ model: { managers } }: Walk, host: ClusterHost): boolean =>
  without(managers, host).length > managers.length / 2;

async function victim(walk: Walk, host: ClusterHost): Promise<ClusterHost> {
  return walk.chance(0.4) ? await leaderOf(walk) : host;
}

export const events = {
  encrypt: {
    weight: 4,
    async run(walk) {
      // The command waits for all members.
      walk.require(walk.equipment.encrypts && walk.model.isWhole);
      const network = walk.pick(walk.model.networks.filter(({ isEncrypted }) => !isEncrypted));
      await walk.manage(`network update ${network.name} --encrypted --wait`);
      network.isEncrypted = true;
    },
  },
  ...localEvents,
  drainAndUndo,
  standbyTakesOver,
  blackout: { weight: 2, run: async (walk) => await (await cutPower(walk, walk.model.hosts))() },
  /** Packets go on, and nothing opens, while an agent restarts. Only what the agent itself serves may pause. */
  restartUnderTraffic: {
    weight: 3,
    async run(walk, host) {
      await check(walk);
      const probes = expectations(walk.model).filter(({ port, to }) =>
        port !== 53 && !to.startsWith("2001:")
      );
      let isOver = false;
      const restarted = restartAgent(walk, host).then(() => host.ready()).finally(() =>
        isOver = true
      );
      const wrong: string[] = [];
      const probe = async (): Promise<void> => {
        while (!isOver) wrong.push(...await wrongAnswers(probes, LONGEST_TIMEOUT_MS));
      };
      await Promise.all([restarted, probe()]);
      assertNone("The restart has disturbed traffic", wrong);
    },
  },
  crashDuringCommand: {
    weight: 8,
    async run(walk, host) {
      const [crashing, delayMs] = [await victim(walk, host), walk.pick([80, 160, 240, 320, 480])];
      walk.mayRefuse = true;
      const crash = async (): Promise<void> => {
        await pause(delayMs);
        await killAgent(walk, crashing, "KILL");
        await runAgent(walk, crashing);
      };
      walk.note(`# the next kill comes ${delayMs} ms after the next command has begun`);
      await Promise.all([walk.take(commands, [host]), crash()]);
    },
  },
  outage: {
    weight: 6,
    async run(walk, any) {
      await check(walk);
      const { model } = walk;
      const host = await victim(walk, any);
      const repair = await walk.pick(Object.values(OUTAGES))(walk, host);
      model.away = [host];
      model.offline = hasQuorumWithout(walk, host) ? [] : model.present;
      await workThrough(walk, repair);
    },
  },
  /** A host loses the control plane, and keeps its peers. */
  partition: {
    weight: 5,
    async run(walk, any) {
      await check(walk);
      const { model } = walk;
      const host = await victim(walk, any);
      const repair = await cutControlPlane(walk, host);
      if (hasQuorumWithout(walk, host)) model.offline = [host];
      else model.offline = model.managers.length > 1 ? model.hosts : without(model.hosts, host);
      await workThrough(walk, repair);
    },
  },
  promote: {
    weight: 3,
    async run(walk, host) {
      walk.require(!walk.model.managers.includes(host) && !walk.model.spokes.has(host));
      await walk.manage(`node promote ${host.name}`);
      walk.model.managers.push(host);
    },
  },
  demote: {
    weight: 2,
    async run(walk, host) {
      const { managers } = walk.model;
      walk.require(managers.includes(host) && managers.length > 1);
      await walk.manage(`node demote ${host.name}`);
      walk.model.managers = without(managers, host);
    },
  },
  rejoin: {
    weight: 2,
    async run(walk, host) {
      const { model } = walk;
      walk.require(!hasDocker(walk) && model.managers.some((one) => one !== host));
      // A network without its last allowed hub, and a new token of a spoke, are not in the model.
      walk.require(model.spokes.size === 0);
      model.managers = without(model.managers, host);
      const isRemoved = walk.chance(0.6);
      if (isRemoved) await walk.manage(`node rm ${host.name}`);
      await leave(walk, host, isRemoved ? "--force" : "");
      model.forgetMember(host);
      const role = model.managers.length < 3 && walk.chance(0.6) ? "manager" : "worker";
      const { token } = JSON.parse(await walk.manage(`token create --role ${role} --json`));
      await walk.agent(
        host,
        `join ${walk.pick(model.managers).address} --site default --token ${token}`,
      );
      if (role === "manager") model.managers.push(host);
    },
  },
} satisfies Steps;
