import { cutList, type Id, makePiece, namePieces, type Piece, present } from "../../../base/mod.ts";
import type { Endpoint, ProjectedEndpoint, Projection } from "../../../model/mod.ts";
import { overlayMtuBytes, type PublishedPorts } from "../../../protocol/mod.ts";
import { type ClusterState, internalsOf } from "../cluster_state.ts";
import { enforces } from "../levels.ts";
import { commonMtuBytes } from "../nodes/underlay.ts";
import type { Tables } from "../tables.ts";
import { projectIngress } from "./project_ingress.ts";
import {
  encryptedPort,
  type InstalledSource,
  projectEpochs,
  projectHolder,
  projectRetained,
  usableBootKey,
} from "./project_keys.ts";
import { projectSubnets } from "./project_subnets.ts";

/** What a node should have, ready to be sent: a list with its {@linkcode Projection} alone, without digest. */
export type PiecedProjection = Piece & Pick<Projection, "goneUpTo">;

const NO_ENDPOINTS: ReadonlySet<Id> = new Set();

/**
 * What a node should have, or null when it is not a member. It has the complete networks on which the node
 * has an endpoint. Of other networks it has only the subnets, and what identifies the SAs that the node still has.
 *
 * All members of a network see the same of it, and most of that does not change. So it is cut into pieces,
 * and each piece is made once for all members: with 1,000 members, a new endpoint changes 1,000 projections.
 *
 * @param serving the endpoints behind ports of every host that are known to serve; pass the same object until they change
 * @param absentOn the endpoints of a network whose hosts are silent
 */
export function project(
  state: ClusterState,
  nodeId: Id,
  source: InstalledSource,
  serving: ReadonlySet<Id> = NO_ENDPOINTS,
  absentOn: (networkId: Id) => readonly Piece[] = () => [],
): PiecedProjection | null {
  const { tables } = internalsOf(state);
  const node = tables.nodes.get(nodeId);
  if (node === undefined) return null;
  const { clusterId, incarnation, generation, settings } = tables.requireCluster();
  // A host that has gone back to an older program loses the networks that it would leave open.
  const ids = [...tables.nodeIndex(nodeId).networks.keys()].sort().filter((id) =>
    enforces(tables, node, present(tables.networks.get(id), "The network of an endpoint"))
  );
  const networks = ids.map((networkId) => projectNetwork(tables, networkId));
  const retained = projectRetained(tables, nodeId).map((network) => makePiece([network]));
  const installed = ids.flatMap((networkId) => source.installed(networkId) ?? []);
  const ingress = projectIngress(tables, serving);
  const addresses = projectSubnets(tables);
  const absent = ids.flatMap((networkId) => absentOn(networkId));
  const goneUpTo = tables.keys.goneUpTo(nodeId);
  const content = {
    v: 2,
    clusterId,
    incarnation,
    generation,
    addressPool: settings.addressPool,
    addresses: namePieces([addresses]),
    plainVxlanPort: settings.plainVxlanPort,
    node: {
      id: node.id,
      index: node.index,
      vtepAddress: node.facts.vtepAddress,
      bootKey: usableBootKey(tables, node)?.publicKey ?? null,
    },
    networks: namePieces(networks),
    published: tables.nodeIndex(nodeId).endpoints.ordered()
      .filter(({ ports }) => ports.length > 0)
      .map(({ id, ports }): PublishedPorts => ({ endpointId: id, ports })),
    ingress: namePieces([ingress.ports]),
    ingressHosts: namePieces(ingress.hosts),
    retained: namePieces(retained),
    installed: namePieces(installed),
    ...(absent.length > 0 && { absent: namePieces(absent) }),
    goneUpTo,
  };
  const pieces = [...networks, ingress.ports, ...ingress.hosts, ...retained, ...installed];
  return { ...makePiece([content], [addresses, ...pieces, ...absent]), goneUpTo };
}

/** The endpoints of a node, ordered by id. */
export function endpointsOn(state: ClusterState, nodeId: Id): readonly Endpoint[] {
  return internalsOf(state).tables.nodeIndex(nodeId).endpoints.ordered();
}

/** Whether an endpoint of the cluster has an alias. */
export function hasAliases(state: ClusterState): boolean {
  return internalsOf(state).tables.aliasedEndpoints > 0;
}

function projectNetwork(tables: Tables, networkId: Id): Piece {
  const index = tables.networkIndex(networkId);
  index.projected ??= makeNetwork(tables, networkId);
  return index.projected;
}

/** A list with this network alone, as its members see it. */
function makeNetwork(tables: Tables, networkId: Id): Piece {
  const network = present(tables.networks.get(networkId), "The network of an endpoint");
  const { id, name, vni, subnet, internal, keys, unguardedNodes } = network;
  const index = tables.networkIndex(networkId);
  const nodes = [...index.nodes.keys()].map((nodeId) =>
    present(tables.nodes.get(nodeId), "The node of an endpoint")
  );
  const vteps = new Map(nodes.map(({ id, facts }) => [id, facts.vtepAddress]));
  // All members have the same address family.
  const { vtepAddress } = present(nodes[0], "A member of a projected network").facts;
  const mtuBytes = Math.min(
    network.mtuBytes ?? Infinity,
    overlayMtuBytes(commonMtuBytes(tables, nodes), { vtepAddress, encrypted: keys !== null }),
  );
  const shown = index.endpoints.ordered().map((
    { id, name, aliases, ip, mac, nodeId },
  ): ProjectedEndpoint => {
    const vtepAddress = present(vteps.get(nodeId), "The node of an endpoint");
    return { id, name, aliases, ip, mac, nodeId, vtepAddress, ports: [] };
  });
  const endpoints = cutList(shown, ({ id }) => id);
  const holders = keys === null ? [] : keys.holders.map((holder) => projectHolder(tables, holder));
  const holderPieces = cutList(holders, ({ nodeId }) => nodeId);
  const seen = {
    id,
    name,
    vni,
    subnet,
    mtuBytes,
    unguardedNodes: unguardedNodes.filter((nodeId) => index.nodes.has(nodeId)),
    port: keys === null
      ? tables.requireCluster().settings.plainVxlanPort
      : encryptedPort(tables, keys),
    internal,
    encryption: keys === null ? null : {
      slot: keys.slot,
      epochs: projectEpochs(tables, networkId, keys),
      holders: namePieces(holderPieces),
      upTo: Math.max(0, ...holders.map(({ revision }) => revision)),
    },
    endpoints: namePieces(endpoints),
  };
  return makePiece([seen], [...endpoints, ...holderPieces]);
}
