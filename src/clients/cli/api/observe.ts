import { countedNetworks, type Observation, type SeenDevices } from "../../../health/mod.ts";
import type { HostStatus } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { RefusedError } from "../errors.ts";
import { AgentClient } from "./client.ts";

/** Reads this host and, on a manager, the other managers and the authority. It reads no list of all nodes. */
export async function observeHost(
  agent: AgentClient,
): Promise<Observation & { readonly host: HostStatus }> {
  const [host, attachments] = await Promise.all([agent.status(), agent.attachments()]);
  // Without a leader, a request would wait for ten seconds.
  const mayAsk = host.role === "manager" && host.connected;
  const more = mayAsk ? await observeManagers(agent).catch(failureOf) : {};
  return { nowMs: Date.now(), host, attachments, ...more };
}

/** Reads this host, and all of the cluster that the caller may read. */
export async function observe(agent: AgentClient): Promise<Observation> {
  const near: Observation = agent.isRemote
    ? { nowMs: Date.now(), ...await observeManagers(agent) }
    : await observeHost(agent);
  if (near.managers === undefined) return near;
  return { ...near, ...await observeCluster(agent).catch(failureOf) };
}

/** The same, with what the rules of the first closed networks have counted. */
export async function observeWithCounts(agent: AgentClient): Promise<Observation> {
  const seen = await observe(agent);
  const closed = countedNetworks(seen.networks ?? []);
  const counting = Promise.all(closed.map(({ id }) => agent.ruleCounts(id)));
  return { ...seen, ...await counting.then((counts) => ({ counts }), failureOf) };
}

/** What {@linkcode observe} sees through the socket in this directory. */
export function observeSocket(runDir: string): Promise<Observation> {
  return observe(new AgentClient(runDir));
}

async function observeCluster(agent: AgentClient): Promise<Omit<Observation, "nowMs">> {
  const [cluster, nodes, networks] = await Promise.all([
    agent.cluster(),
    agent.nodes(),
    agent.networks(),
  ]);
  const hasRoutes = networks.some(({ routeCount }) => routeCount !== undefined);
  const hasServices = networks.some(({ serviceCount }) => serviceCount !== undefined);
  return {
    cluster,
    nodes,
    networks,
    ...((cluster.level ?? 0) >= Level.fleets && await observeFleet(agent)),
    ...((cluster.level ?? 0) >= Level.tenants && await observeAccess(agent)),
    ...((cluster.level ?? 0) >= Level.workloads && { unlistedHosts: await agent.unlistedHosts() }),
    ...(hasServices && { services: await agent.services() }),
    ...(hasRoutes && { routes: await agent.routes() }),
    ...(networks.some(({ devices }) => devices) && { devices: await observeDevices(agent) }),
  };
}

async function observeAccess(
  agent: AgentClient,
): Promise<Pick<Observation, "operators" | "tokens">> {
  const [operators, tokens] = await Promise.all([agent.operators(), agent.tokens()]);
  return { operators, tokens };
}

async function observeDevices(agent: AgentClient): Promise<readonly SeenDevices[]> {
  const [accesses, devices] = await Promise.all([agent.deviceAccesses(), agent.devices()]);
  const byNetwork = Map.groupBy(devices, ({ networkId }) => networkId);
  return accesses.map((access) => ({ access, items: byNetwork.get(access.networkId) ?? [] }));
}

async function observeFleet(
  agent: AgentClient,
): Promise<
  Pick<
    Observation,
    "sites" | "waitingHosts" | "rollout" | "earlierRollouts" | "withdrawals" | "hostsWithoutKey"
  >
> {
  const [sites, waiting, { rollout, earlier, withdrawals, hostsWithoutKey }] = await Promise.all([
    agent.sites(),
    agent.waitingHosts(),
    agent.upgrade(),
  ]);
  return {
    sites,
    waitingHosts: waiting.length,
    hostsWithoutKey,
    ...(rollout && { rollout, earlierRollouts: earlier }),
    ...(withdrawals?.length && { withdrawals }),
  };
}

async function observeManagers(
  agent: AgentClient,
): Promise<Pick<Observation, "managers" | "authority">> {
  const [managers, authority] = await Promise.all([agent.managers(), agent.authority()]);
  return { managers, authority };
}

function failureOf(error: unknown): Pick<Observation, "failure"> {
  if (error instanceof RefusedError) return { failure: error.problem.detail };
  throw error;
}
