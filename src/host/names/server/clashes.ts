import type { NameClient, NamedEndpoint, NamedNetwork } from "./directory.ts";
import {
  changesBetween,
  type Id,
  isContainerId,
  itemOf,
  type Table,
  type TableGroup,
  TableView,
  walk,
} from "../../../base/mod.ts";
import type { RuntimeContainer } from "./runtime_names.ts";

/** A name that stands for different workloads on two networks of a client. */
export interface Clash {
  /** The client's name, or else its address. */
  readonly workload: string;
  /** The name that both networks have. */
  readonly name: string;
  /** The network whose workload the client gets. */
  readonly network: string;
  /** The network whose workload it does not get. */
  readonly hidden: string;
}

type Holder = Pick<NamedEndpoint, "name" | "aliases" | "nodeId">;

type Holders = Table<TableGroup<NamedEndpoint>>;

/** The names that one network hides of a different one. Many workloads are on the same two, and each report asks again. */
export class HiddenNames {
  /** By the winning and the hidden network. */
  readonly #views = new Map<Id, Map<Id, TableView<TableGroup<NamedEndpoint>, string, Holders>>>();

  of(earlier: NamedNetwork, later: NamedNetwork): readonly string[] {
    const view = this.#views.getOrInsertComputed(earlier.id, () => new Map())
      .getOrInsertComputed(later.id, () =>
        new TableView({
          show: ({ id, items }, winners) =>
            items.some((one) => hides(winners, id, one)) ? [id] : [],
          staleIn(groups, before, now) {
            const { removed, added } = changesBetween(before, now);
            return [...removed, ...added].flatMap(({ id }) => itemOf(groups, id) ?? []);
          },
        }));
    return walk(view.of(later.holders, earlier.holders));
  }

  /** Forgets all other networks. */
  keepOnly(networks: readonly { readonly id: Id }[]): void {
    for (const byId of [this.#views, ...this.#views.values()]) {
      for (const id of byId.keys()) if (!networks.some((one) => one.id === id)) byId.delete(id);
    }
  }
}

/** The names by which a client does not reach a workload, because an earlier network has them, too. */
export function findClashes(
  client: NameClient,
  neighbours: readonly RuntimeContainer[],
  hiddenNames: HiddenNames,
): Clash[] {
  const { title: workload, networks, nodeId } = client;
  const clashes = new Map<string, Clash>();
  const winnerOf = (name: string) =>
    networks.find((one) => one.hasInSpoke(name)) ??
      networks.find((one) => one.holdersOf(name).length > 0);
  const add = (name: string, { name: network }: NamedNetwork, hidden: string) =>
    clashes.set(`${name} ${hidden}`, { workload, name, network, hidden });
  for (const [place, later] of networks.entries()) {
    for (const earlier of networks.slice(0, place)) {
      for (const name of hiddenNames.of(earlier, later)) {
        if (winnerOf(name) === earlier) add(name, earlier, later.name);
      }
    }
  }
  for (const { network, ip, names } of neighbours) {
    // Docker also lists the cluster's networks.
    if (ip !== "" && networks.some((one) => one.contains(ip))) continue;
    const holder = { name: names[0] ?? null, aliases: names, nodeId };
    for (const name of names) {
      const winner = winnerOf(name);
      if (winner !== undefined && hides(winner.holders, name, holder)) add(name, winner, network);
    }
  }
  return [...clashes.values()];
}

/** Whether the network has the name, but not for this workload. One workload on both networks is no clash. */
function hides(network: Holders, name: string, holder: Holder): boolean {
  return itemOf(network, name)?.items.every((other) => !isSameWorkload(holder, other)) ?? false;
}

function isSameWorkload(one: Holder, other: Holder): boolean {
  if (one.nodeId !== other.nodeId) return false;
  return one.name === other.name ||
    one.aliases.some((alias) => isContainerId(alias) && other.aliases.includes(alias));
}
