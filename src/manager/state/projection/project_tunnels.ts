import { type Id, makePiece, namePieces, type Piece } from "../../../base/mod.ts";
import type { Node } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { Tables } from "../tables.ts";

/**
 * The tunnels that a node runs for these networks. This is the only place where a gateway's private key and its devices' pre-shared
 * keys leave the managers.
 *
 * @param level the format level of the node, also according to its connection; 0 for every release before 0.9.0
 */
export function projectTunnels(
  tables: Tables,
  node: Node,
  level: number,
  networkIds: readonly Id[],
): Piece[] {
  if (node.facts.featureLevel < Level.unattended) return [];
  return networkIds.flatMap((networkId) => {
    const devices = tables.devices.get(networkId);
    if (devices === undefined) return [];
    const { endpointId, range, port, keys: { privateKey }, revision } = devices.gateway;
    if (tables.endpoints.get(endpointId)?.nodeId !== node.id) return [];
    const pieces = devices.piecesFor(level);
    const tunnel = { networkId, endpointId, range, port, privateKey, revision };
    return [makePiece([{ ...tunnel, devices: namePieces(pieces) }], pieces)];
  });
}
