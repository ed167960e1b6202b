/** The indexes of a network's endpoints that several features share. Each is made when it is first asked for. */
import {
  differingKeys,
  type Grouping,
  grouping,
  type Id,
  itemOf,
  type Table,
  type TableGroup,
  view,
  walk,
} from "../../base/mod.ts";
import type { EndpointNames } from "../../model/mod.ts";
import { ruleNamesOf } from "../rules.ts";

/** A host that has an endpoint on a network. */
export interface NetworkHost<Address = string> {
  /** Its node. */
  readonly nodeId: Id;
  /** Its underlay address. */
  readonly vtepAddress: Address;
}

/** The name of an endpoint, and its aliases. */
export function namesOf({ name, aliases }: EndpointNames): readonly string[] {
  return name === null ? aliases : [name, ...aliases];
}

/** By their host. */
export const BY_NODE: Grouping<{ readonly nodeId: Id }> = grouping(({ nodeId }) => [nodeId]);

/** By their name, and by each alias. */
export const BY_NAME: Grouping<EndpointNames> = grouping(namesOf);

/** By the names that rules know them by. */
export const BY_RULE_NAME: Grouping<EndpointNames> = grouping(ruleNamesOf);

/** Those of spokes, by their site. */
export const BY_SPOKE: Grouping<Pick<EndpointNames, "spoke">> = grouping(({ spoke }) =>
  spoke === undefined ? [] : [spoke]
);

const hosts = view<TableGroup<NetworkHost<unknown>>, NetworkHost<unknown>>({
  show: ({ items }) =>
    items.slice(0, 1).map(({ nodeId, vtepAddress }) => ({ nodeId, vtepAddress })),
});

/** The hosts of these endpoints, ordered by node. It stays the same list until a host comes, goes or moves. */
export function hostsOf<Address>(
  endpoints: Table<NetworkHost<Address>>,
): readonly NetworkHost<Address>[] {
  return walk(hosts(BY_NODE.all(endpoints))) as readonly NetworkHost<Address>[];
}

/** The endpoints of these hosts, ordered by id. */
export function endpointsOfNodes<Item extends { readonly id: Id; readonly nodeId: Id }>(
  endpoints: Table<Item>,
  nodeIds: Iterable<Id>,
): readonly Item[] {
  const lists = [...new Set(nodeIds)].map((id) => BY_NODE.of(endpoints, id));
  return lists.length > 1 ? lists.flat().sort(byId) : lists[0] ?? [];
}

/** Orders by id. */
export function byId(one: { readonly id: Id }, other: { readonly id: Id }): number {
  return one.id < other.id ? -1 : 1;
}

/** For a view whose context has a value for each host: the endpoints of the hosts whose value differs. */
export function ofChangedHosts<Item extends { readonly nodeId: Id }>(
  endpoints: Table<Item>,
  before: ReadonlyMap<Id, unknown>,
  now: ReadonlyMap<Id, unknown>,
): readonly Item[] {
  return differingKeys(before, now).flatMap((id) => BY_NODE.of(endpoints, id));
}

/** The same for a value for some endpoints. */
export function ofChangedIds<Item extends { readonly id: Id }>(
  endpoints: Table<Item>,
  before: ReadonlyMap<Id, unknown>,
  now: ReadonlyMap<Id, unknown>,
): readonly Item[] {
  return differingKeys(before, now).flatMap((id) => itemOf(endpoints, id) ?? []);
}
