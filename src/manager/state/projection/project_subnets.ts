import { makePiece, namePieces, type Piece } from "../../../base/mod.ts";
import { isLan, siteOf } from "../../../protocol/mod.ts";
import { closedPrefixes6 } from "../networks/ipv6.ts";
import { formatIpv4Prefix, type Ipv4Prefix, prefixSize } from "../networks/prefix_index.ts";
import { addressesInSubnets } from "../nodes/host_routes.ts";
import { ipv4Prefix } from "../routes/route_table.ts";
import type { Tables } from "../tables.ts";

/** The subnets within one prefix of this length are one piece. */
const PIECE_PREFIX_LENGTH = 16;

/**
 * What the nodes of a site learn about the subnets, routes and ranges of all networks. It is made once for all of them.
 *
 * Subnets from the pool are adjacent, so thousands of them merge into a few prefixes. If people have scattered them,
 * a new network still changes only one piece.
 */
export function projectSubnets(tables: Tables, site: string): Piece {
  const piece = tables.projectedSubnets.get(site) ?? makeSubnets(tables, site);
  tables.projectedSubnets.set(site, piece);
  return piece;
}

function makeSubnets(tables: Tables, site: string): Piece {
  const subnets = cutPrefixes(tables.subnets.merged());
  const routes = tables.routes.all().filter(({ isPods }) => isPods !== true);
  const lans = cutTexts(routes.filter(isLan).map(({ prefix }) => prefix));
  const behindEndpoints = cutTexts([
    ...routes.filter((route) => !isLan(route)).map(({ prefix }) => prefix),
    ...[...tables.networks.values()].flatMap(({ kubernetes }) => kubernetes?.podRange ?? []),
  ]);
  const serviceRanges = tables.serviceRanges.all().map(formatIpv4Prefix);
  // The address of a far worker means nothing here. That of a far manager may be the way to the leader.
  const members = [...tables.nodes.values()]
    .filter((node) => siteOf(node) === site || node.role === "manager")
    .flatMap((node) => addressesInSubnets(node, tables.subnets));
  const membersInSubnets = [...new Set(members)].sort();
  const subnets6 = closedPrefixes6(tables);
  return makePiece([{
    subnets: namePieces(subnets),
    ...(subnets6.length > 0 && { subnets6 }),
    membersInSubnets,
    ...(lans.length > 0 && { lans: namePieces(lans) }),
    ...(behindEndpoints.length > 0 && { behindEndpoints: namePieces(behindEndpoints) }),
    ...(serviceRanges.length > 0 && { serviceRanges }),
  }], [...subnets, ...lans, ...behindEndpoints]);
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
