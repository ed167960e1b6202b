/** All spokes share the pieces of the hubs' part, and each gets its own part after them. So its host orders the lists. */
import { Cidr, mergeOrdered, type Table, tableOf, walk } from "../../base/mod.ts";
import type {
  ProjectedEncryption,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
} from "../../model/mod.ts";

/** The endpoints that a spoke's host is sent, ordered by id. */
export function endpointsInOrder(sent: Table<ProjectedEndpoint>): Table<ProjectedEndpoint> {
  const all = walk(sent);
  const own = all.findLastIndex(({ spoke }) => spoke === undefined) + 1;
  return tableOf(mergeOrdered(all.slice(0, own), all.slice(own), ({ id }) => id));
}

/** The projection of a spoke's host, with each further list in the order that its type states. */
export function inOrder(projection: Projection): Projection {
  const { networks, transit, installed } = projection;
  return {
    ...projection,
    networks: networks.map(orderNetwork),
    ...(transit && { transit: { ...transit, encryption: orderHolders(transit.encryption) } }),
    installed: installed.map((one) => ({ ...one, members: ordered(one.members, "nodeId") })),
  };
}

function orderNetwork(network: ProjectedNetwork): ProjectedNetwork {
  const { encryption, routes, rules, border, signers, spareHosts } = network;
  const startOf = ({ prefix }: { readonly prefix: string }): number =>
    Number(Cidr.parse(prefix).address.value);
  return {
    ...network,
    encryption: encryption && orderHolders(encryption),
    ...(routes && { routes: routes.toSorted((one, other) => startOf(one) - startOf(other)) }),
    ...(rules && { rules: { ...rules, rules: ordered(rules.rules, "id") } }),
    ...(border && { border: { rules: ordered(border.rules, "id") } }),
    ...(signers && { signers: ordered(signers, "nodeId") }),
    ...(spareHosts && { spareHosts: ordered(spareHosts, "nodeId") }),
  };
}

function orderHolders(encryption: ProjectedEncryption): ProjectedEncryption {
  return { ...encryption, holders: ordered(encryption.holders, "nodeId") };
}

function ordered<Key extends string, Item extends Readonly<Record<Key, string>>>(
  items: readonly Item[],
  key: Key,
): readonly Item[] {
  return items.toSorted((one, other) => one[key] < other[key] ? -1 : 1);
}
