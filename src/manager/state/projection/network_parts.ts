/**
 * The lists of a network, in parts. A host of a hub gets one part with everything. A host of a spoke gets the hubs' part, which is
 * made once for all spokes, and then its own. Nothing of other spokes goes into either.
 */
import { Cidr, type Id, ListCutter, type Piece, present } from "../../../base/mod.ts";
import type {
  Endpoint,
  NetworkRoute,
  Node,
  ProjectedEndpoint,
  Rule,
  RuleEnd,
} from "../../../model/mod.ts";
import { knowEachOther, splitSpokeRuleName, type Spoke } from "../../../protocol/mod.ts";
import { projectKept } from "../networks/kept_places.ts";
import { formatIpv4Prefix, toIpv4Prefix } from "../networks/prefix_index.ts";
import { hostsOn } from "../nodes/sites.ts";
import type { Tables } from "../tables.ts";
import { holdersOfHubs, holdersOfSpoke, type HoldersPart, projectHolders } from "./project_keys.ts";
import { projectRoutes } from "./project_routes.ts";
import { projectSigners } from "./project_signers.ts";

/** What some of a network's hosts have on it. */
export interface ListsPart {
  readonly nodes: readonly Node[];
  readonly endpoints: readonly Piece[];
  readonly hasSpares: boolean;
  readonly routes: readonly Piece[];
  readonly signers: readonly Piece[];
  /** None if the network is plain. */
  readonly holders: HoldersPart;
  /** The same list while they do not change. */
  readonly rules: readonly Rule[];
}

/** The part of the hubs. */
export interface HubsPart extends ListsPart {
  /** The rules that name something of one spoke. Only that spoke and the hubs get them. */
  readonly rulesOfSpokes: ReadonlyMap<Spoke | null, readonly Rule[]>;
}

const endpointCutter = new ListCutter<Endpoint>();

/** Everything. */
export function wholePart(tables: Tables, networkId: Id): ListsPart {
  return {
    ...partOf(
      tables,
      hostsOn(tables, networkId),
      tables.networkIndex(networkId).endpoints.ordered(),
      tables.routes.ofNetwork(networkId),
    ),
    holders: projectHolders(tables, tables.keysOf(networkId)?.holders ?? []),
    rules: tables.rules.of(networkId),
  };
}

/** The hubs' part, and that of a spoke. */
export function partsOfSpoke(tables: Tables, networkId: Id, spoke: string): readonly ListsPart[] {
  const index = tables.networkIndex(networkId);
  const hubs = (index.projected ??= {}).ofHubs ??= hubsPart(tables, networkId);
  const members = [...tables.sites.members.get(spoke) ?? []].sort();
  const isHere = (one: Endpoint | NetworkRoute): boolean => one.networkId === networkId;
  const own = partOf(
    tables,
    members.filter((id) => index.nodes.has(id)).flatMap((id) => tables.nodes.get(id) ?? []),
    members.flatMap((id) => tables.nodeIndex(id).endpoints.ordered()).filter(isHere),
    [...new Set(members.flatMap((id) => tables.routes.ofNode(id)))].filter(isHere),
  );
  const holders = holdersOfSpoke(tables, tables.keysOf(networkId), spoke);
  return [hubs, { ...own, holders, rules: hubs.rulesOfSpokes.get(spoke) ?? [] }];
}

function hubsPart(tables: Tables, networkId: Id): HubsPart {
  const all = tables.rules.of(networkId);
  const rulesOfSpokes = Map.groupBy(all, (rule) => spokeOfRule(tables, rule));
  const common = rulesOfSpokes.get(undefined) ?? [];
  return {
    ...partOf(
      tables,
      hostsOn(tables, networkId).filter(({ isSpoke }) => isSpoke !== true),
      tables.networkIndex(networkId).endpoints.ordered().filter(({ spoke }) => spoke === undefined),
      tables.routes.ofNetwork(networkId).filter(({ nodeId }) => tables.sites.hubHosts.has(nodeId)),
    ),
    holders: holdersOfHubs(tables, tables.keysOf(networkId)),
    rules: common.length === all.length ? all : common,
    rulesOfSpokes,
  };
}

function partOf(
  tables: Tables,
  nodes: readonly Node[],
  endpoints: readonly Endpoint[],
  routes: readonly NetworkRoute[],
): Omit<ListsPart, "holders" | "rules"> {
  const vtepOf = ({ nodeId }: Endpoint): string =>
    present(tables.nodes.get(nodeId), "The node of an endpoint").facts.vtepAddress;
  const show = (endpoint: Endpoint): ProjectedEndpoint => {
    const { id, name, aliases, spoke, ip, mac, nodeId, isHost, isSpare } = endpoint;
    return {
      id,
      name,
      aliases,
      ...(spoke && { spoke }),
      ip,
      mac,
      nodeId,
      vtepAddress: vtepOf(endpoint),
      ports: [],
      ...(isHost && { isHost }),
      ...(isSpare && { isSpare }),
      ...projectKept(tables, id),
    };
  };
  // A kept place also shows the routes that lead to it.
  const stampOf = (one: Endpoint): string =>
    one.kept === undefined
      ? vtepOf(one)
      : `${vtepOf(one)} ${projectKept(tables, one.id).keptRoutes}`;
  return {
    nodes,
    endpoints: endpointCutter.cut(endpoints, { idOf: ({ id }) => id, stampOf, show }),
    hasSpares: endpoints.some(({ isSpare }) => isSpare),
    routes: projectRoutes(tables, routes),
    signers: projectSigners(tables, nodes),
  };
}

/** The spoke that a rule names; null: it names two, and so allows nothing. */
function spokeOfRule(tables: Tables, { from, to }: Rule): Spoke | null {
  const [one, other] = [spokeOfEnd(tables, from), spokeOfEnd(tables, to)];
  return knowEachOther(one, other) ? one ?? other : null;
}

function spokeOfEnd(tables: Tables, end: RuleEnd): Spoke {
  if (end.kind === "name") return splitSpokeRuleName(end.name)?.site;
  if (end.kind === "host") return tables.spokeOfNode(end.nodeId);
  if (end.kind !== "subnet" || end.prefix.includes(":")) return undefined;
  const prefix = toIpv4Prefix(Cidr.parse(end.prefix));
  const around = tables.subnets.overlap(prefix);
  if (around === null || around.length > prefix.length) return undefined;
  const route = tables.routes.get(formatIpv4Prefix(around));
  return route && tables.spokeOfNode(route.nodeId);
}
