import { type Id, makePiece, namePieces, type Piece, present } from "../../../base/mod.ts";
import type { Endpoint, Projection } from "../../../model/mod.ts";
import { Level, OWN_LEVEL, siteOf, type Spoke, spokeOf } from "../../../protocol/mod.ts";
import { type ClusterState, internalsOf } from "../cluster_state.ts";
import { loanChainFor, projectStaticSecrets } from "../keys/loan_seed.ts";
import { projectListings } from "../listings/listings.ts";
import { enforces, networksWithSourceOn } from "../restrictions.ts";
import { keepsPlaces } from "../networks/kept_places.ts";
import { knowsSites } from "../nodes/sites.ts";
import { projectIngress, projectPublished } from "./project_ingress.ts";
import { type InstalledSource, projectRetained, usableBootKey } from "./project_keys.ts";
import { projectNetwork } from "./project_network.ts";
import { projectSites, projectTransit } from "./project_sites.ts";
import { projectSubnets } from "./project_subnets.ts";
import { projectTunnels } from "./project_tunnels.ts";

/** What a node should have, ready to be sent: a list with its {@linkcode Projection} alone, without digest. */
export type PiecedProjection = Piece & Pick<Projection, "goneUpTo">;

const NO_ENDPOINTS: ReadonlySet<Id> = new Set();

/**
 * What a node should have, or null when it is not a member. It has the complete networks on which the node
 * has an endpoint. Of other networks it has only the subnets, and what identifies the SAs that the node still has.
 * A host of a spoke gets nothing of other spokes.
 *
 * All members of a network see the same of it, and most of that does not change. So it is cut into pieces,
 * and each piece is made once for all members: with 1,000 members, a new endpoint changes 1,000 projections.
 *
 * @param serving the endpoints behind ports of every host that are known to serve, by `servingKey`; pass the same object until they change
 * @param absentOn the endpoints of a network that are not ready, as far as the hubs or a spoke know them
 * @param readerLevel the format level of the program that will read it
 */
export function project(
  state: ClusterState,
  nodeId: Id,
  source: InstalledSource,
  serving: ReadonlySet<Id> = NO_ENDPOINTS,
  absentOn: (networkId: Id, spoke: Spoke) => readonly Piece[] = () => [],
  readerLevel: number = OWN_LEVEL,
): PiecedProjection | null {
  const { tables } = internalsOf(state);
  const node = tables.nodes.get(nodeId);
  if (node === undefined) return null;
  const { clusterId, incarnation, generation, settings } = tables.requireCluster();
  const spoke = spokeOf(node);
  // A host that has gone back to an older program loses the networks that it would leave open.
  const ids = [...tables.nodeIndex(nodeId).networks.keys()].sort().filter((id) =>
    enforces(tables, node, present(tables.networks.get(id), "The network of an endpoint")) &&
    (knowsSites(node) || !projectNetwork(tables, id, spoke).isFar)
  );
  const sites = projectSites(tables, node);
  const level = Math.min(readerLevel, node.facts.featureLevel);
  const loanChainId = loanChainFor(tables, level);
  const hasLoanSecret = loanChainId !== null;
  const transit = projectTransit(tables, node, { hasLoanSecret });
  const withSource = networksWithSourceOn(tables, nodeId);
  const networks = ids.map((id) =>
    projectNetwork(tables, id, spoke, { setsSource: withSource.has(id), hasLoanSecret })
  );
  const levelled = networks.filter(({ level }) => level > Level.rules);
  const extended = networks.filter(({ level }) => level === Level.rules);
  const basic = networks.filter(({ level }) => level < Level.rules);
  const near = basic.filter(({ isFar, isRouted }) => !isFar && !isRouted);
  const far = basic.filter(({ isFar, isRouted }) => isFar && !isRouted);
  const routed = basic.filter(({ isRouted }) => isRouted);
  const retained = projectRetained(tables, nodeId).map((network) => makePiece([network]));
  const keyed = [...networks, transit].flatMap((one) => one?.keyed ?? [])
    .sort((one, other) => one.networkId < other.networkId ? -1 : 1);
  const installed = keyed
    .flatMap((known) => source.installed(known.networkId, node.isSpoke ? known : undefined) ?? []);
  const loanSecrets = projectStaticSecrets(tables, level, keyed.map(({ networkId }) => networkId));
  const tunnels = projectTunnels(tables, node, level, ids);
  const listings = projectListings(tables, node, ids);
  const ingress = projectIngress(tables, node, serving);
  const addresses = projectSubnets(tables, siteOf(node));
  const absent = ids.flatMap((networkId) => absentOn(networkId, spoke));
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
    ...(settings.cipher === "auto" && { cipher: settings.cipher }),
    // Below that level, nobody could turn it off.
    ...(tables.level >= Level.unattended && settings.copyDscp !== "off" && { copiesDscp: true }),
    ...(!!settings.podLinkLocal?.length && { podLinkLocal: settings.podLinkLocal }),
    ...(!!settings.openMetadata?.length && { openMetadata: settings.openMetadata }),
    node: {
      id: node.id,
      index: node.index,
      vtepAddress: node.facts.vtepAddress,
      ...(node.site !== undefined && { site: node.site }),
      ...(node.isSpoke && { isSpoke: true }),
      bootKey: usableBootKey(tables, node)?.publicKey ?? null,
    },
    networks: namePieces(near),
    ...(far.length > 0 && { farNetworks: namePieces(far) }),
    ...(routed.length > 0 && { routedNetworks: namePieces(routed) }),
    ...(extended.length > 0 && { extendedNetworks: namePieces(extended) }),
    ...(levelled.length > 0 && { levelledNetworks: namePieces(levelled) }),
    ...(tunnels.length > 0 && { tunnels: namePieces(tunnels) }),
    ...listings.fields,
    ...projectPublished(tables.nodeIndex(nodeId).endpoints.table()),
    ingress: namePieces([ingress.ports]),
    ...(ingress.ports6.length > 0 && { ingress6: namePieces(ingress.ports6) }),
    ingressHosts: namePieces(ingress.hosts),
    ...(sites !== null && { sites: sites.value }),
    ...(transit !== null && { transits: namePieces([transit]) }),
    ...(loanSecrets !== null && { loanSecrets: loanSecrets.value }),
    ...(hasLoanSecret && keyed.length > 0 && { loanChainId }),
    retained: namePieces(retained),
    installed: namePieces(installed),
    ...(absent.length > 0 && { absent: namePieces(absent) }),
    goneUpTo,
  };
  const pieces = [
    ...networks,
    ...tunnels,
    ...listings.pieces,
    ingress.ports,
    ...ingress.ports6,
    ...ingress.hosts,
    ...loanSecrets?.pieces ?? [],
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

/** Whether an endpoint of the cluster has an alias, or a service or a proxy may stand for one. */
export function hasAliases(state: ClusterState): boolean {
  const { aliasedEndpoints, services, listings } = internalsOf(state).tables;
  return aliasedEndpoints + services.size + listings.networkIds.size > 0;
}
