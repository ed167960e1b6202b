import { makePiece, namePieces, type Piece, present } from "../../../base/mod.ts";
import type { NetworkRoute, RealPrefix } from "../../../model/mod.ts";
import {
  isLan,
  isManagedRoute,
  isMapped,
  routersOf,
  siteOf,
  type Spoke,
  spokeOf,
} from "../../../protocol/mod.ts";
import { deviceRanges } from "../devices/device_table.ts";
import { isInside } from "../networks/ipam.ts";
import { closedPrefixes6 } from "../networks/ipv6.ts";
import {
  formatIpv4Prefix,
  type Ipv4Prefix,
  mergeAdjacent,
  prefixSize,
} from "../networks/prefix_index.ts";
import { addressesInSubnets } from "../nodes/host_routes.ts";
import { ipv4Prefix } from "../routes/route_table.ts";
import { ipv4Number, type Tables } from "../tables.ts";

/** The subnets within one prefix of this length are one piece. */
const PIECE_PREFIX_LENGTH = 16;

/**
 * What the nodes of a site learn about the subnets, routes and ranges of all networks. It is made once for all of them.
 *
 * Subnets from the pool are adjacent, so thousands of them merge into a few prefixes. If people have scattered them,
 * a new network still changes only one piece.
 */
export function projectSubnets(tables: Tables, site: string): Piece {
  if (tables.projectedSubnets.size === 0) tables.subnetsOfSite = prepareSubnets(tables);
  const piece = tables.projectedSubnets.get(site) ??
    present(tables.subnetsOfSite, "The subnets")(site);
  tables.projectedSubnets.set(site, piece);
  return piece;
}

/** The prefixes that some hosts block, ready to be sent. */
interface Blocked {
  readonly prefixes: readonly Ipv4Prefix[];
  readonly subnets: readonly Piece[];
  readonly lans: readonly Piece[];
  readonly behindEndpoints: readonly Piece[];
}

/** Looks at all routes and nodes once. A cluster may have a site for each route. */
function prepareSubnets(tables: Tables): (site: string) => Piece {
  const routes = tables.routes.all().filter((route) => !isManagedRoute(route));
  const blockedIn = prepareBlocked(tables, routes);
  const serviceRanges = tables.serviceRanges.all().map(formatIpv4Prefix);
  const subnets6 = closedPrefixes6(tables);
  const realBySite = realPrefixesBySite(tables, routes);
  return (site) => {
    const near = [...tables.sites.members.get(site) ?? []].flatMap((id) =>
      tables.nodes.get(id) ?? []
    );
    const { prefixes, subnets, lans, behindEndpoints } = blockedIn(spokeOf(near[0]));
    // The address of a far worker means nothing here. That of a far manager may be the way to the leader.
    const members = [...near, ...tables.managers.values()]
      .flatMap((node) => addressesInSubnets(node, tables.subnets))
      .filter((address) => prefixes.some((prefix) => isInside(prefix, ipv4Number(address))));
    const membersInSubnets = [...new Set(members)].sort();
    const realPrefixes = [...realBySite.get(site) ?? []]
      .sort(([one], [other]) => one < other ? -1 : 1).map(([, real]) => real);
    return makePiece([{
      subnets: namePieces(subnets),
      ...(subnets6.length > 0 && { subnets6 }),
      membersInSubnets,
      ...(lans.length > 0 && { lans: namePieces(lans) }),
      ...(behindEndpoints.length > 0 && { behindEndpoints: namePieces(behindEndpoints) }),
      ...(realPrefixes.length > 0 && { realPrefixes }),
      ...(serviceRanges.length > 0 && { serviceRanges }),
    }], [...subnets, ...lans, ...behindEndpoints]);
  };
}

/** The hubs block all routes. A spoke blocks its own and those of the hubs. */
function prepareBlocked(
  tables: Tables,
  routes: readonly NetworkRoute[],
): (spoke: Spoke) => Blocked {
  const networks = [...tables.networks.values()];
  const ranges = [
    ...networks.flatMap(({ kubernetes }) => kubernetes?.podRange ?? []),
    ...deviceRanges(tables.devices),
  ];
  // No host has a reason for a route of its own to a mapped prefix.
  const isRealLan = (route: NetworkRoute): boolean => isLan(route) && !isMapped(route);
  const block = (known: readonly NetworkRoute[], prefixes: readonly Ipv4Prefix[]): Blocked => ({
    prefixes,
    subnets: cutPrefixes(prefixes),
    lans: cutTexts(known.filter(isRealLan).map(({ prefix }) => prefix)),
    behindEndpoints: cutTexts([
      ...known.filter((route) => !isRealLan(route)).map(({ prefix }) => prefix),
      ...ranges,
    ]),
  });
  const bySpoke = Map.groupBy(routes, ({ nodeId }) => tables.spokeOfNode(nodeId));
  let ofHubs: Blocked | undefined;
  let ofNetworks: readonly Ipv4Prefix[] | undefined;
  return (spoke) => {
    if (spoke === undefined) return ofHubs ??= block(routes, tables.subnets.merged());
    ofNetworks ??= merge([
      ...networks.flatMap(({ id }) => tables.networkIndex(id).prefixes),
      ...ranges.map(ipv4Prefix),
    ]);
    const known = [...bySpoke.get(undefined) ?? [], ...bySpoke.get(spoke) ?? []];
    return block(known, merge([...ofNetworks, ...known.map(({ prefix }) => ipv4Prefix(prefix))]));
  };
}

function merge(disjoint: readonly Ipv4Prefix[]): readonly Ipv4Prefix[] {
  return mergeAdjacent(disjoint.toSorted((left, right) => left.start - right.start));
}

/** By the sites of their routers, and then by network and prefix. In other sites, the same addresses are different machines. */
function realPrefixesBySite(
  tables: Tables,
  routes: readonly NetworkRoute[],
): ReadonlyMap<string, ReadonlyMap<string, RealPrefix>> {
  const found = new Map<string, Map<string, RealPrefix>>();
  for (const route of routes) {
    const { networkId, to: prefix } = route;
    if (prefix === undefined) continue;
    for (const { nodeId } of routersOf(route)) {
      const site = siteOf(present(tables.nodes.get(nodeId), "The node of a router"));
      found.set(
        site,
        (found.get(site) ?? new Map()).set(`${networkId} ${prefix}`, { networkId, prefix }),
      );
    }
  }
  return found;
}

function cutTexts(prefixes: readonly string[]): Piece[] {
  return cutPrefixes(prefixes.map(ipv4Prefix).sort((left, right) => left.start - right.start));
}

function cutPrefixes(ascending: readonly Ipv4Prefix[]): Piece[] {
  const groups = Map.groupBy(
    ascending,
    ({ start }) => Math.floor(start / prefixSize(PIECE_PREFIX_LENGTH)),
  );
  return [...groups.values()].map((prefixes) => makePiece(prefixes.map(formatIpv4Prefix)));
}
