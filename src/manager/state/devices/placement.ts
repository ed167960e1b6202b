/** Puts a gateway on its device host: one endpoint, and one route to it. */
import { encodeBase32, encodeUtf8, type Id, present, sha256 } from "../../../base/mod.ts";
import type { DeviceGateway, Node } from "../../../model/mod.ts";
import { DEVICES } from "../../../protocol/mod.ts";
import { DEVICE_ACCESS, requireLevel } from "../levels.ts";
import { decideEndpoints, dropEndpoints } from "../networks/endpoints.ts";
import { reject, Rejected, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";

/** The device host, or undefined if that node was removed. */
export function deviceHostOf(tables: Tables, { endpointId }: DeviceGateway): Node | undefined {
  return tables.nodes.get(tables.endpoints.get(endpointId)?.nodeId ?? "");
}

/** The gateways that a node hosts. */
export function gatewaysOn(tables: Tables, nodeId: Id): DeviceGateway[] {
  return tables.routes.ofNode(nodeId).filter(({ isDevices }) => isDevices)
    .map(({ networkId }) =>
      present(tables.devices.get(networkId), "The gateway of a route").gateway
    );
}

/** The nodes that may be running a network's tunnel: its host, and earlier ones that have not reported it closed. */
export function tunnelHostsOf(tables: Tables, networkId: Id): Id[] {
  const gateway = tables.devices.get(networkId)?.gateway;
  const endpoints = [
    tables.endpoints.get(gateway?.endpointId ?? "") ?? [],
    tables.revoked.ofNetwork(networkId).filter(({ isDevices }) => isDevices),
  ].flat();
  return [...new Set(endpoints.map(({ nodeId }) => nodeId))].sort();
}

/**
 * Checks that a node can become the device host. Returns the function that makes it so and stores the gateway, which
 * changes all projections.
 *
 * @throws {Rejected}
 */
export function planPlacement(
  tables: Tables,
  gateway: DeviceGateway,
  node: Node,
): (revision: number) => void {
  const { networkId, range } = gateway;
  const name = DEVICES.endpointName;
  if (node.isSpoke) {
    rejectValue("/nodeId", `${node.facts.hostname} is in a spoke. Choose a device host in a hub`);
  }
  requireLevel(tables, DEVICE_ACCESS, node, "/nodeId");
  // The host could resume such a workload offline, and the route follows the name.
  if (tables.nodeIndex(node.id).endpoints.on(networkId).some(({ kept }) => kept?.name === name)) {
    reject(
      "name-taken",
      `A stopped workload is called ${name}. Remove it with \`agent endpoint rm\``,
    );
  }
  const oldHost = deviceHostOf(tables, gateway);
  // Derived rather than drawn, because the join of a replacement host carries no id for it.
  const id = encodeBase32(
    sha256(encodeUtf8(`${networkId} ${node.id} ${tables.revision}`)).subarray(0, 16),
  );
  const creation = decideEndpoints(tables, {
    endpoints: [{ id, networkId, nodeId: node.id, name }],
    // Lets the new endpoint take the name from the old one.
    silentNodes: oldHost ? [oldHost.id] : [],
  });
  return (revision) => {
    if ("commit" in creation) creation.commit(revision);
    removePlacement(tables, gateway);
    tables.putGateway({ ...gateway, endpointId: id, revision });
    tables.putRoute({ networkId, prefix: range, nodeId: node.id, via: name, isDevices: true });
  };
}

/** Deletes a gateway's route and endpoint. The address stays reserved until the host has heard of that. */
export function removePlacement(tables: Tables, { range, endpointId }: DeviceGateway): void {
  const [route, endpoint] = [tables.routes.get(range), tables.endpoints.get(endpointId)];
  if (route !== undefined) tables.deleteRoute(route);
  if (endpoint !== undefined) dropEndpoints(tables, [endpoint], [endpoint]);
}

/** Moves the gateways of a replaced node to its successor. One that the successor cannot run stays without a host. */
export function passOnGateways(
  tables: Tables,
  gateways: readonly DeviceGateway[],
  node: Node,
  revision: number,
): void {
  for (const gateway of gateways) {
    try {
      planPlacement(tables, gateway, node)(revision);
    } catch (error) {
      if (!(error instanceof Rejected)) throw error;
    }
  }
}
