/**
 * The lists of a network, in parts. A host of a hub gets one part with everything. A host of a spoke gets the hubs' part, which is
 * made once for all spokes, and then its own. Nothing of other spokes goes into either.
 */
import { type Id, type LiveList, present } from "../../../base/mod.ts";
import type {
  DnsRecord,
  Endpoint,
  KeyHolder,
  NetworkRoute,
  Node,
  ProjectedEndpoint,
  Rule,
} from "../../../model/mod.ts";
import { knowEachOther, type Spoke, workloadIdentityOf } from "../../../protocol/mod.ts";
import { resolvedRules } from "../devices/selectors.ts";
import { projectKept } from "../networks/kept_places.ts";
import { hostsOn } from "../nodes/sites.ts";
import { groupRecords, type RecordsOfSpokes } from "../records/project_records.ts";
import type { Tables } from "../tables.ts";
import { holderSources } from "./project_keys.ts";
import { routeSources } from "./project_routes.ts";
import { signerSources, spareHostSources } from "./project_signers.ts";
import { listOfScope, type NodeSources, type Scope } from "./scoped_lists.ts";
import { spokeOfEnd } from "./spoke_of_end.ts";

/** The lists of a network that grow with its hosts. */
export type ListsOfNetwork = {
  /** A spare has the rank 1. */
  readonly endpoints: LiveList<Endpoint>;
  readonly routes: LiveList<NetworkRoute>;
  readonly signers: LiveList<Node>;
  readonly spareHosts: LiveList<Node>;
  /** Empty if the network is plain. */
  readonly holders: LiveList<KeyHolder>;
};

/** What some of a network's hosts have on it. */
export interface ListsPart extends ListsOfNetwork {
  readonly nodes: readonly Node[];
  /** The same list while they do not change. */
  readonly rules: readonly Rule[];
  /** Stays the same object until a record changes. */
  readonly records: readonly DnsRecord[];
}

/** The part of the hubs. */
export interface HubsPart extends ListsPart {
  /** The rules that name something of one spoke. Only that spoke and the hubs get them. */
  readonly rulesOfSpokes: ReadonlyMap<Spoke | null, readonly Rule[]>;
  /** The DNS records that name something of one spoke. Only that spoke and the hubs get them. */
  readonly recordsOfSpokes: RecordsOfSpokes;
}

/** Everything. */
export function wholePart(tables: Tables, networkId: Id): ListsPart {
  const [nodes, rules] = [hostsOn(tables, networkId), resolvedRules(tables, networkId)];
  const records = tables.networks.get(networkId)?.records ?? [];
  return { ...listsOf(tables, networkId, null), nodes, rules, records };
}

/** The hubs' part, and that of a spoke. */
export function partsOfSpoke(tables: Tables, networkId: Id, spoke: string): readonly ListsPart[] {
  const hubs = (tables.networkIndex(networkId).projected ??= {}).ofHubs ??= hubsPart(
    tables,
    networkId,
  );
  return [hubs, {
    ...listsOf(tables, networkId, spoke),
    nodes: hostsAmong(tables, networkId, tables.sites.members.get(spoke) ?? new Set()),
    rules: hubs.rulesOfSpokes.get(spoke) ?? [],
    records: hubs.recordsOfSpokes.get(spoke) ?? [],
  }];
}

function hubsPart(tables: Tables, networkId: Id): HubsPart {
  const all = resolvedRules(tables, networkId);
  const rulesOfSpokes = Map.groupBy(all, (rule) => spokeOfRule(tables, rule));
  const common = rulesOfSpokes.get(undefined) ?? [];
  const network = present(tables.networks.get(networkId), "The network of an endpoint");
  const recordsOfSpokes = groupRecords(tables, network);
  return {
    ...listsOf(tables, networkId, undefined),
    nodes: hostsAmong(tables, networkId, tables.sites.hubHosts),
    rules: common.length === all.length ? all : common,
    rulesOfSpokes,
    records: recordsOfSpokes.get(undefined) ?? [],
    recordsOfSpokes,
  };
}

/** It goes through the smaller of the two sets. */
function hostsAmong(tables: Tables, networkId: Id, nodeIds: ReadonlySet<Id>): readonly Node[] {
  return [...nodeIds.intersection(tables.networkIndex(networkId).nodes)]
    .flatMap((id) => tables.nodes.get(id) ?? []);
}

function listsOf(tables: Tables, networkId: Id, scope: Scope): ListsOfNetwork {
  const index = tables.networkIndex(networkId);
  return index.lists.of(scope, () => {
    const keysOf = () => tables.keysOf(networkId);
    const nodeIds = typeof scope === "string" ? tables.sites.members.get(scope) ?? [] : [
      ...index.nodes.keys(),
      ...[...keysOf()?.holders ?? [], ...tables.routes.ofNetwork(networkId)]
        .map(({ nodeId }) => nodeId),
    ];
    const list = <Source extends object>(sources: NodeSources<Source>): LiveList<Source> =>
      listOfScope(tables.nodes, { scope, nodeIds }, sources);
    return {
      endpoints: list(endpointSources(tables, networkId)),
      routes: list(routeSources(tables, networkId)),
      signers: list(signerSources(tables, networkId)),
      spareHosts: list(spareHostSources(tables, networkId)),
      holders: list(holderSources(tables, keysOf)),
    };
  });
}

function endpointSources(tables: Tables, networkId: Id): NodeSources<Endpoint> {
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
      ...workloadIdentityOf(endpoint),
      ...(isHost && { isHost }),
      ...(isSpare && { isSpare }),
      ...projectKept(tables, id),
    };
  };
  return {
    ofNode: ({ id }) => tables.nodeIndex(id).endpoints.on(networkId),
    idOf: ({ id }) => id,
    // A kept place also shows the routes that lead to it.
    stampOf: (one) =>
      one.kept === undefined
        ? vtepOf(one)
        : `${vtepOf(one)} ${projectKept(tables, one.id).keptRoutes}`,
    show,
    rankOf: ({ isSpare }) => isSpare ? 1 : 0,
  };
}

/** The spoke that a rule names; null: it names two, and so allows nothing. */
function spokeOfRule(tables: Tables, { from, to }: Rule): Spoke | null {
  const [one, other] = [spokeOfEnd(tables, from), spokeOfEnd(tables, to)];
  return knowEachOther(one, other) ? one ?? other : null;
}
