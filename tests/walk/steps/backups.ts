/** Backs up and restores a cluster with one manager, as docs/operate/recovery.md describes. */
import assert from "node:assert/strict";
import { agentCommand, type ClusterHost } from "../../lab/cluster/cluster.ts";
import { replaceMachine } from "../machines.ts";
import { type Endpoint, type Model, type Network, type Route, without } from "../model.ts";
import type { Walk } from "../walk.ts";
import { remove } from "../workloads.ts";
import { untilEncrypted } from "./switchover.ts";

const FILE = "/run/cluster.backup";

/** A backup, kept off the hosts, and the model of that moment. */
export interface Backup {
  readonly bytes: Uint8Array;
  readonly recoveryKey: string;
  /** Each network, and a copy of it. */
  readonly networks: ReadonlyMap<Network, Network>;
  readonly endpoints: readonly Endpoint[];
  readonly routes: readonly Route[];
  /** The hosts that have joined since, and the command that each has used. */
  readonly laterHosts: Map<ClusterHost, string>;
}

export async function backUp(walk: Walk): Promise<void> {
  const { managers: [manager], networks, endpoints, stopped, routes } = walk.model;
  const { recoveryKey } = JSON.parse(await walk.agent(manager, `backup ${FILE} --json`));
  walk.backup = {
    bytes: Deno.readFileSync(manager.lab.path(FILE)),
    recoveryKey,
    networks: new Map(
      networks.map((one) => [one, { ...one, rules: [...one.rules], services: [...one.services] }]),
    ),
    endpoints: [...endpoints, ...stopped.flatMap((one) => one.endpoints)],
    routes: [...routes],
    laterHosts: new Map(),
  };
  Deno.removeSync(manager.lab.path(FILE));
}

/**
 * Wipes the manager, restores the latest backup there, and removes what was attached after that backup.
 *
 * @param mendHosts deals with the hosts that have joined or were removed since, and returns those that are new nodes now
 */
export async function restore(
  walk: Walk,
  mendHosts: () => Promise<readonly ClusterHost[]>,
): Promise<void> {
  const { model, backup = assert.fail("there is no backup") } = walk;
  const [manager] = model.managers;
  await replaceMachine(walk, manager);
  Deno.writeFileSync(manager.lab.path(FILE), backup.bytes);
  walk.note(`${manager.name}# AGENT_RECOVERY_KEY=KEY agent init --restore ${FILE}`);
  await manager.lab.exec(
    "env",
    `AGENT_RECOVERY_KEY=${backup.recoveryKey}`,
    ...agentCommand("init", "--restore", FILE),
  );
  Deno.removeSync(manager.lab.path(FILE));
  rollBack(model, backup);
  model.forgetMember(manager);
  const newNodes = [manager, ...await mendHosts()];
  for (const network of model.networks) {
    if (network.isEncrypted) await untilEncrypted(walk, network);
  }
  await removeOrphans(walk, backup, newNodes);
  const lost = model.endpoints.filter((one) =>
    !isIn(backup, one) && !newNodes.includes(one.party.host)
  );
  for (const workload of model.workloads()) {
    if (lost.some(({ party }) => party === workload)) await remove(walk, workload);
  }
  // The restore itself has detached the hosts.
  model.endpoints = without(model.endpoints, ...lost);
}

/** A restore also undoes the deletion of an endpoint that its host does not keep. The operator deletes it again. */
async function removeOrphans(
  walk: Walk,
  backup: Backup,
  newNodes: readonly ClusterHost[],
): Promise<void> {
  const { endpoints } = walk.model;
  for (const endpoint of backup.endpoints) {
    const { party, ip } = endpoint;
    const isKept = party.request?.runtime === "netns" || Boolean(party.request?.name);
    const isInUse = endpoints.includes(endpoint);
    if (!isKept && !isInUse && !newNodes.includes(party.host)) {
      await walk.manage(`endpoint rm ${ip}`);
    }
  }
}

/** The model returns to the backup, except that encryption is never undone. */
function rollBack(model: Model, { networks, routes }: Backup): void {
  for (const [network, copy] of networks) {
    // Endpoints and services refer to the object, so it changes in place.
    for (const key of Object.keys(network)) if (!(key in copy)) delete network[key];
    Object.assign(network, copy, { isEncrypted: network.isEncrypted });
  }
  model.networks = [...networks.keys()];
  model.routes = [...routes];
}

/** A named workload keeps its endpoint across restarts. */
function isIn({ endpoints }: Backup, endpoint: Endpoint): boolean {
  const { request } = endpoint.party;
  return request?.name
    ? endpoints.some(({ party }) => party.request === request)
    : endpoints.includes(endpoint);
}
