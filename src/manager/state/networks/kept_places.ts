/**
 * A kept place is the endpoint of a workload that has stopped. Its host may start the workload there again without a leader.
 * It has no names and no ports, so it is in the way of nothing but its addresses.
 */
import { grouping, type Id } from "../../../base/mod.ts";
import type { Endpoint, NewEndpoint, ProjectedEndpoint } from "../../../model/mod.ts";
import { Level, routersOf, sharesName, type Spoke } from "../../../protocol/mod.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { NetworkIndex, Tables } from "../tables.ts";
import { formatIpv4 } from "./ipam.ts";

/** Whether an endpoint is anything but a kept place. */
export function isNotKept({ kept }: Endpoint): boolean {
  return kept === undefined;
}

/** Whether an endpoint keeps its host on the network. Spares and kept places yield. */
export function holdsNetwork({ isSpare, kept }: Endpoint): boolean {
  return isSpare !== true && kept === undefined;
}

/** Whether the stopped workloads of a node keep their places. */
export function keepsPlaces(tables: Tables, nodeId: Id): boolean {
  const level = Math.min(tables.level, tables.nodes.get(nodeId)?.facts.featureLevel ?? 0);
  return level >= Level.services && tables.requireCluster().settings.workAlone !== "off";
}

/** The number of a node's endpoints on a network, without kept places. */
export function countNotKept({ nodes, keptOnNodes }: NetworkIndex, nodeId: Id): number {
  return (nodes.get(nodeId) ?? 0) - (keptOnNodes.get(nodeId) ?? 0);
}

/** The endpoint after its workload has stopped. */
export function asKept(endpoint: Endpoint, revision: number): Endpoint {
  const { id, networkId, nodeId, spoke, ip, mac, createdAtMs, name, aliases, ports } = endpoint;
  const place = { id, networkId, nodeId, ...(spoke && { spoke }), ip, mac, createdAtMs, revision };
  return { ...place, name: null, aliases: [], ports: [], kept: { name, aliases, ports } };
}

/** The endpoint that a new one with `resumes` replaces. The leader may never have heard of its stop. @throws {Rejected} */
export function requireResumable(tables: Tables, asked: NewEndpoint, field: string): Endpoint {
  const place = tables.endpoints.get(asked.id);
  if (place?.nodeId !== asked.nodeId || place.networkId !== asked.networkId) {
    reject("not-found", `This host has no kept endpoint ${asked.id} on the network`, {
      field: `${field}/resumes`,
    });
  }
  if ([place, asked].some(({ isHost, isSpare }) => isHost === true || isSpare === true)) {
    rejectValue(`${field}/resumes`, "Only the endpoint of a workload can be resumed");
  }
  if ((asked.ip ?? place.ip) !== place.ip || (asked.mac ?? place.mac) !== place.mac) {
    rejectValue(`${field}/resumes`, "The addresses of an endpoint never change");
  }
  return place;
}

const BY_KEPT_NAME = grouping<Endpoint>(({ kept }) => kept?.name ? [kept.name] : []);

/** The kept places whose address follows this name, best first. A shared name has an address on each host. */
export function placesCalled(
  index: NetworkIndex,
  { name, nodeId }: NewEndpoint,
  spoke: Spoke,
): Endpoint[] {
  return BY_KEPT_NAME.of(index.kept.table(), name ?? "")
    .filter(({ kept, ...place }) =>
      kept !== undefined && kept.name === name && place.spoke === spoke &&
      (place.nodeId === nodeId || !sharesName(kept))
    )
    .sort((one, other) =>
      Number(other.nodeId === nodeId) - Number(one.nodeId === nodeId) ||
      other.revision - one.revision
    );
}

/**
 * The order in which kept places yield in a full subnet: those of the host with the most, oldest first. So a host that runs
 * many short jobs does not take the few places of a host that is switched off.
 */
export function placesInTurn({ kept, keptOnNodes }: NetworkIndex): Endpoint[] {
  const countOf = ({ nodeId }: Endpoint): number => keptOnNodes.get(nodeId) ?? 0;
  return kept.ordered().toSorted((one, other) =>
    countOf(other) - countOf(one) || one.revision - other.revision
  );
}

/** What the hosts of its network learn of a kept place: no names, only what they must open when it runs again. */
export function projectKept(
  tables: Tables,
  id: Id,
): Pick<ProjectedEndpoint, "isKept" | "keptPorts" | "keptRoutes"> {
  const place = tables.endpoints.get(id);
  if (place?.kept === undefined) return {};
  const { kept: { name, ports }, nodeId, networkId } = place;
  const keptPorts = ports.filter(({ mode }) => mode === "ingress");
  const keptRoutes = tables.routes.ofNode(nodeId)
    .filter((route) =>
      route.networkId === networkId && name !== null &&
      routersOf(route).some((one) => one.nodeId === nodeId && one.via === name)
    )
    .map(({ prefix }) => prefix).sort();
  return {
    isKept: true,
    ...(keptPorts.length > 0 && { keptPorts }),
    ...(keptRoutes.length > 0 && { keptRoutes }),
  };
}

/** The addresses that a node may still use offline, and that different endpoints or services have now. */
export function contestedAddresses(tables: Tables, nodeId: Id): string[] {
  return tables.revoked.ofNode(nodeId).flatMap(({ networkId, ip }) => {
    if (tables.isVirtualIp(networkId, ip)) return formatIpv4(ip);
    const holder = tables.networkIndex(networkId).byIp.get(ip);
    return holder === undefined || holder.nodeId === nodeId ? [] : holder.ip;
  });
}
