/** The hosts with which this one exchanges statements, as a projection has them. All pure. */
import type { Id } from "../../../base/mod.ts";
import type { ProjectedEndpoint, Projection } from "../../../model/mod.ts";
import { BY_NODE, DEFAULT_SETTINGS, reachIn } from "../../../protocol/mod.ts";
import type { SigningPeer } from "../signed_datagram.ts";

/** A host that has a network in common with this one. */
export interface StatementPeer extends SigningPeer {
  readonly networkIds: readonly Id[];
  /** What the leader has granted to it there. */
  readonly endpoints: readonly ProjectedEndpoint[];
  /** What the leader has granted to this host there, by network. */
  readonly ownEndpoints: readonly (readonly ProjectedEndpoint[])[];
}

/** The nodes with which this host exchanges statements. None if it was upgraded without a leader: peers expect none of it. */
export function signersOf(
  { networks, node }: Pick<Projection, "networks" | "node">,
): ReadonlySet<Id> {
  const all = new Set<Id>();
  for (const { signers = [] } of networks) for (const { nodeId } of signers) all.add(nodeId);
  return all.delete(node.id) ? all : new Set();
}

/** The peers by node. */
export function statementPeersOf(projection: Projection): ReadonlyMap<Id, StatementPeer> {
  const peers = new Map<Id, StatementPeer>();
  const [reachOf, taking] = [reachIn(projection), signersOf(projection)];
  for (const { id, signers = [], endpoints } of projection.networks) {
    const own = BY_NODE.of(endpoints, projection.node.id);
    for (const { nodeId, nodeKey, controlPort: port = DEFAULT_SETTINGS.controlPort } of signers) {
      const granted = BY_NODE.of(endpoints, nodeId);
      const [first] = granted;
      const reach = first && reachOf(first);
      if (!taking.has(nodeId) || !reach) continue;
      const before = peers.get(nodeId);
      peers.set(nodeId, {
        nodeId,
        address: first.vtepAddress,
        port,
        nodeKey,
        isFar: reach.side === "far",
        networkIds: [...before?.networkIds ?? [], id],
        endpoints: before === undefined ? granted : [...before.endpoints, ...granted],
        ownEndpoints: [...before?.ownEndpoints ?? [], own],
      });
    }
  }
  return peers;
}
