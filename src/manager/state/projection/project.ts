import { cutList, type Id, makePiece, namePieces, type Piece, present } from "../../../base/mod.ts";
import type {
  Endpoint,
  Node,
  ProjectedEndpoint,
  Projection,
  SpareHost,
} from "../../../model/mod.ts";
import { Level, projectedOptionsOf, siteOf } from "../../../protocol/mod.ts";
import { type ClusterState, internalsOf } from "../cluster_state.ts";
import { enforces, LEVELLED_RESTRICTIONS } from "../levels.ts";
import { keepsPlaces, projectKept } from "../networks/kept_places.ts";
import { hasSpares } from "../networks/spares.ts";
import { areInSeveralSites, hostsOn, knowsSites } from "../nodes/sites.ts";
import { networkMtuBytes } from "../nodes/underlay.ts";
import type { NetworkPiece, Tables } from "../tables.ts";
import { projectIngress, projectPublished } from "./project_ingress.ts";
import {
  encryptedPort,
  exchangeOf,
  type InstalledSource,
  projectEncryption,
  projectRetained,
  usableBootKey,
} from "./project_keys.ts";
import { projectRoutes } from "./project_routes.ts";
import { projectBorder, projectRules } from "./project_rules.ts";
import { projectServices } from "./project_services.ts";
import { projectSigners } from "./project_signers.ts";
import { projectSites, projectTransit } from "./project_sites.ts";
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
    enforces(tables, node, present(tables.networks.get(id), "The network of an endpoint")) &&
    (knowsSites(node) || !projectNetwork(tables, id).isFar)
  );
  const sites = projectSites(tables, node);
  const transit = projectTransit(tables, node);
  const keyedIds = transit === null || tables.transit === null
    ? ids
    : [...ids, tables.transit.id].sort();
  const networks = ids.map((networkId) => projectNetwork(tables, networkId));
  const levelled = networks.filter(({ level }) => level > Level.rules);
  const extended = networks.filter(({ level }) => level === Level.rules);
  const basic = networks.filter(({ level }) => level < Level.rules);
  const near = basic.filter(({ isFar, isRouted }) => !isFar && !isRouted);
  const far = basic.filter(({ isFar, isRouted }) => isFar && !isRouted);
  const routed = basic.filter(({ isRouted }) => isRouted);
  const retained = projectRetained(tables, nodeId).map((network) => makePiece([network]));
  const installed = keyedIds.flatMap((networkId) => source.installed(networkId) ?? []);
  const ingress = projectIngress(tables, node, serving);
  const addresses = projectSubnets(tables, siteOf(node));
  const absent = ids.flatMap((networkId) => absentOn(networkId));
  const revoked = tables.revoked.ofNode(nodeId).map(({ id }) => id);
  const goneUpTo = tables.keys.goneUpTo(nodeId);
  const content = {
    v: 2,
    clusterId,
    incarnation,
    generation,
    addressPool: settings.addressPool,
    addresses: namePieces([addresses]),
    plainVxlanPort: settings.plainVxlanPort,
    ...(settings.workAlone === "off" && { workAlone: "off" }),
    ...(keepsPlaces(tables, nodeId) && { keepsPlaces: true }),
    ...(revoked.length > 0 && { revoked }),
    ...(!!settings.podLinkLocal?.length && { podLinkLocal: settings.podLinkLocal }),
    node: {
      id: node.id,
      index: node.index,
      vtepAddress: node.facts.vtepAddress,
      ...(node.site !== undefined && { site: node.site }),
      bootKey: usableBootKey(tables, node)?.publicKey ?? null,
    },
    networks: namePieces(near),
    ...(far.length > 0 && { farNetworks: namePieces(far) }),
    ...(routed.length > 0 && { routedNetworks: namePieces(routed) }),
    ...(extended.length > 0 && { extendedNetworks: namePieces(extended) }),
    ...(levelled.length > 0 && { levelledNetworks: namePieces(levelled) }),
    ...projectPublished(tables.nodeIndex(nodeId).endpoints.ordered()),
    ingress: namePieces([ingress.ports]),
    ...(ingress.ports6.length > 0 && { ingress6: namePieces(ingress.ports6) }),
    ingressHosts: namePieces(ingress.hosts),
    ...(sites !== null && { sites: sites.value }),
    ...(transit !== null && { transits: namePieces([transit]) }),
    retained: namePieces(retained),
    installed: namePieces(installed),
    ...(absent.length > 0 && { absent: namePieces(absent) }),
    goneUpTo,
  };
  const pieces = [
    ...networks,
    ingress.ports,
    ...ingress.ports6,
    ...ingress.hosts,
    ...retained,
    ...installed,
  ];
  const common = [addresses, ...sites?.pieces ?? [], ...(transit === null ? [] : [transit])];
  return { ...makePiece([content], [...common, ...pieces, ...absent]), goneUpTo };
}

/** The endpoints of a node, ordered by id. */
export function endpointsOn(state: ClusterState, nodeId: Id): readonly Endpoint[] {
  return internalsOf(state).tables.nodeIndex(nodeId).endpoints.ordered();
}

/** Whether an endpoint of the cluster has an alias, or a service may stand for one. */
export function hasAliases(state: ClusterState): boolean {
  const { aliasedEndpoints, services } = internalsOf(state).tables;
  return aliasedEndpoints + services.size > 0;
}

function projectNetwork(tables: Tables, networkId: Id): NetworkPiece {
  const index = tables.networkIndex(networkId);
  index.projected ??= makeNetwork(tables, networkId);
  return index.projected;
}

/** A list with this network alone, as its members see it. */
function makeNetwork(tables: Tables, networkId: Id): NetworkPiece {
  const network = present(tables.networks.get(networkId), "The network of an endpoint");
  const { id, name, vni, subnet, internal, keys, unguardedNodes, kubernetes } = network;
  const index = tables.networkIndex(networkId);
  const nodes = hostsOn(tables, networkId);
  const vteps = new Map(nodes.map(({ id, facts }) => [id, facts.vtepAddress]));
  const shown = index.endpoints.ordered().map((
    { id, name, aliases, ip, mac, nodeId, isHost, isSpare },
  ): ProjectedEndpoint => {
    const vtepAddress = present(vteps.get(nodeId), "The node of an endpoint");
    return {
      id,
      name,
      aliases,
      ip,
      mac,
      nodeId,
      vtepAddress,
      ports: [],
      ...(isHost && { isHost }),
      ...(isSpare && { isSpare }),
      ...projectKept(tables, id),
    };
  });
  const endpoints = cutList(shown, ({ id }) => id);
  const encryption = keys === null ? null : projectEncryption(tables, networkId, keys);
  const routes = projectRoutes(tables, networkId);
  const services = projectServices(tables, networkId);
  const rules = projectRules(tables, network, nodes);
  const border = projectBorder(tables, network, nodes);
  const level = Math.max(
    0,
    ...LEVELLED_RESTRICTIONS.map((one) => one.isIn(network, tables) ? one.level : 0),
  );
  const spareHosts = hasSpares(tables, id) ? projectSpareHosts(tables, nodes) : null;
  const signers = projectSigners(tables, index, nodes);
  const seen = {
    id,
    name,
    vni,
    subnet,
    mtuBytes: networkMtuBytes(tables, network, nodes),
    unguardedNodes: unguardedNodes.filter((nodeId) => index.nodes.has(nodeId)),
    port: keys === null
      ? tables.requireCluster().settings.plainVxlanPort
      : encryptedPort(tables, keys),
    internal,
    encryption: encryption?.value ?? null,
    endpoints: namePieces(endpoints),
    ...(routes.length > 0 && { routes: namePieces(routes) }),
    ...(services.length > 0 && { services: namePieces(services) }),
    ...(kubernetes !== undefined && { kubernetes }),
    ...projectedOptionsOf(network),
    ...(rules !== null && { rules: rules.value }),
    ...(border !== null && { border: border.value }),
    ...(level > Level.rules && { level }),
    ...(spareHosts !== null && { spareHosts: namePieces(spareHosts) }),
    ...(signers.length > 0 && { signers: namePieces(signers) }),
  };
  const piece = makePiece([seen], [
    ...endpoints,
    ...routes,
    ...services,
    ...spareHosts ?? [],
    ...signers,
    ...rules?.pieces ?? [],
    ...border?.pieces ?? [],
    ...encryption?.pieces ?? [],
  ]);
  const isRouted = routes.length > 0 || kubernetes !== undefined;
  return { ...piece, isFar: areInSeveralSites(nodes), isRouted, level };
}

function projectSpareHosts(tables: Tables, nodes: readonly Node[]): readonly Piece[] {
  const hosts = nodes.flatMap((node): SpareHost[] => {
    const { nodeKey, ...port } = exchangeOf(tables, node);
    const { id: nodeId, facts: { vtepAddress } } = node;
    return nodeKey === undefined ? [] : [{ nodeId, vtepAddress, nodeKey, ...port }];
  });
  return cutList(
    hosts.sort((one, other) => one.nodeId < other.nodeId ? -1 : 1),
    (one) => one.nodeId,
  );
}
