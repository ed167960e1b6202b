/** Which hosts may hear late that endpoints have come or gone. All other changes are sent at once. */
import { type Id, isSameJson } from "../../../base/mod.ts";
import type { Endpoint, NewEndpoint } from "../../../model/mod.ts";
import { hasBorder, namesOf } from "../../../protocol/mod.ts";
import type { Touched } from "../decision.ts";
import type { Tables } from "../tables.ts";
import { countNotKept } from "./kept_places.ts";

/** Maximum number of hosts of a network that is still being set up. */
const FIRST_HOSTS = 8;

/**
 * Whether a host has just become one of the first on a network. Its peers may still be making that network, and would
 * earn a rest by work that no rest saves.
 */
export function isAmongFirstHosts(tables: Tables, networkId: Id, nodeId: Id): boolean {
  const index = tables.networkIndex(networkId);
  return index.nodes.size <= FIRST_HOSTS && countNotKept(index, nodeId) === 1;
}

/** Whether a resumed endpoint still has every name and port that its peers know. */
export function keepsRights(
  before: Endpoint,
  { name, aliases = [], ports = [] }: NewEndpoint,
): boolean {
  return namesOf(before).every((one) => one === name || aliases.includes(one)) &&
    before.ports.every((one) => ports.some((port) => isSameJson(one, port)));
}

/** What a change of some endpoints has touched, if the hosts of other endpoints may wait for it. */
export function touchedPatiently(nodes: ReadonlySet<Id>, endpoints: readonly Endpoint[]): Touched {
  const patientNodes = nodes.difference(new Set(endpoints.map(({ nodeId }) => nodeId)));
  return { nodes, patientNodes };
}

/** What the end of some workloads has touched. Call it after the change. */
export function touchedByEnd(
  tables: Tables,
  nodes: ReadonlySet<Id>,
  ended: readonly Endpoint[],
): Touched {
  const mayWait = ended.length > 0 && ended.every((one) => isMissedByNone(tables, one));
  return mayWait ? touchedPatiently(nodes, ended) : { nodes };
}

/** Whether a peer that still knows the endpoint gives nobody a right by it, and sends it nothing that a different one could serve. */
function isMissedByNone(tables: Tables, endpoint: Endpoint): boolean {
  const { networkId, nodeId, spoke, ports, isHost } = endpoint;
  const [network, index] = [tables.networks.get(networkId), tables.networkIndex(networkId)];
  return network !== undefined && network.defaultAction !== "deny" && !hasBorder(network) &&
    // A host that still knows it would log the next workload at its address under its name.
    !network.logConnections &&
    ports.length === 0 && isHost !== true &&
    // With its last endpoint, a host loses the right to send on the network.
    countNotKept(index, nodeId) > 0 &&
    tables.services.servedBy(endpoint).length === 0 &&
    !namesOf(endpoint).some((name) => index.names.isAlias(name, spoke)) &&
    !tables.routes.ofNetwork(networkId).some((route) => route.nodeId === nodeId);
}
