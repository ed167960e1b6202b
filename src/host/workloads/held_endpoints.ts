/**
 * While no leader answers, the endpoints of a workload that ends are held: they leave the kernel, and no report calls
 * them gone. So the leader still has them, and the same workload may take them over without asking.
 *
 * Peers go on with the names and ports that they know. So a successor must ask for exactly those.
 */
import { findOrdered, isContainerId, publishedAt } from "../../base/mod.ts";
import type {
  AttachmentRequest,
  ProjectedEndpoint,
  Projection,
  PublishRequest,
} from "../../model/mod.ts";
import type { AttachmentRecord } from "./attachment_store.ts";

/** The held attachment whose endpoints this request takes over, or null. Pure. */
export function findPredecessor(
  request: AttachmentRequest,
  held: readonly AttachmentRecord[],
  projection: Projection,
): AttachmentRecord | null {
  const fitting = held.filter((record) => fits(request, record, projection));
  return fitting.find((record) => request.name !== undefined || isSamePlace(request, record)) ??
    null;
}

/** The endpoints of a record as the projection has them, each with its network. Those that it lacks are left out. Pure. */
export function projectedEndpoints(
  { endpoints }: AttachmentRecord,
  { networks }: Projection,
): readonly {
  readonly network: Projection["networks"][number];
  readonly own: ProjectedEndpoint;
}[] {
  return endpoints.flatMap(({ endpointId, networkId }) => {
    const network = networks.find(({ id }) => id === networkId);
    const own = network && findOrdered(network.endpoints, ({ id }) => id, endpointId);
    return network && own ? [{ network, own }] : [];
  });
}

function fits(
  request: AttachmentRequest,
  record: AttachmentRecord,
  projection: Projection,
): boolean {
  const projected = projectedEndpoints(record, projection);
  const { networks, name = null, handover = false } = request;
  if (projected.length !== record.endpoints.length || projected.length !== networks.length) {
    return false;
  }
  if (handover !== (record.workload.target.kind === "handover")) return false;
  return projected.every(({ network, own }, place) => {
    const { network: wanted, ip = own.ip, mac = own.mac } = networks[place] ?? {};
    // Only the first endpoint is asked for with aliases and ports.
    const asked = place === 0 ? request : {};
    return (wanted === network.id || wanted === network.name) && own.name === name &&
      own.isSpare !== true &&
      ip === own.ip && mac.toLowerCase() === own.mac &&
      // Docker tells aliases only after the start.
      (handover || hasExactly(own, asked));
  });
}

function hasExactly(
  own: ProjectedEndpoint,
  { aliases = [], publish = [] }: Pick<AttachmentRequest, "aliases" | "publish">,
): boolean {
  // A container that is made anew, as by a systemd unit, has a different id.
  const chosen = (all: readonly string[]) => all.filter((alias) => !isContainerId(alias));
  return isSameSet(chosen(aliases), chosen(own.aliases)) &&
    isSameSet(publish.map(formatPort), own.ports.map(formatPort));
}

function formatPort(asked: PublishRequest | ProjectedEndpoint["ports"][number]): string {
  const { mode = "host", protocol = "tcp", hostAddress, hostPort, port } = asked;
  return [mode, protocol, publishedAt(hostAddress ?? undefined), hostPort, port].join(" ");
}

function isSameSet(one: readonly string[], other: readonly string[]): boolean {
  return new Set(one).symmetricDifference(new Set(other)).size === 0;
}

/** A workload without a name is known by its container or its path. Nothing tells two such processes apart. */
function isSamePlace(
  { container, netns, handover }: AttachmentRequest,
  record: AttachmentRecord,
): boolean {
  if (handover === true) return false;
  if (container !== undefined || record.container !== undefined) {
    return container === record.container;
  }
  const { target } = record.workload;
  return netns === (target.kind === "path" ? target.path : undefined);
}
