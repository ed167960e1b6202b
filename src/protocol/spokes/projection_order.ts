/** All spokes share the pieces of the hubs' part, and each gets its own part after them. So its host orders the lists. */
import { Cidr } from "../../base/mod.ts";
import type { ProjectedEncryption, ProjectedNetwork, Projection } from "../../model/mod.ts";

/** The projection of a spoke's host, with each list in the order that its type states. */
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
  const { endpoints, encryption, routes, rules, border, signers, spareHosts } = network;
  const startOf = ({ prefix }: { readonly prefix: string }): number =>
    Number(Cidr.parse(prefix).address.value);
  return {
    ...network,
    endpoints: ordered(endpoints, "id"),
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
