import type { NameClient, NamedEndpoint, NamedNetwork } from "./directory.ts";
import {
  changesBetween,
  type Id,
  itemOf,
  type Table,
  type TableGroup,
  TableView,
  walk,
} from "../../../base/mod.ts";
import { isSameWorkload, type WorkloadEndpoint } from "../../../protocol/mod.ts";
import type { RuntimeContainer } from "./runtime_names.ts";

/** A name that stands for different workloads on two networks of a client. */
export interface Clash {
  /** The client's name, or else its address. */
  readonly workload: string;
  /** The name that both networks have. */
  readonly name: string;
  /** The network whose workload the client gets. */
  readonly network: string;
  /** The network whose answer it does not get. */
  readonly hidden: string;
  /** Present if the answer mixes workloads of `hidden` with others: the name or address of one of those others. */
  readonly stranger?: string;
}

type HiddenName = Pick<Clash, "name" | "stranger">;

type Holder = WorkloadEndpoint;

type Holders = Table<TableGroup<NamedEndpoint>>;

/** The names that one network hides of a different one. Many workloads are on the same two, and each report asks again. */
export class HiddenNames {
  /** By the winning and the hidden network. */
  readonly #views = new Map<
    Id,
    Map<Id, TableView<TableGroup<NamedEndpoint>, HiddenName, Holders>>
  >();

  of(winner: NamedNetwork, hidden: NamedNetwork): readonly HiddenName[] {
    const view = this.#views.getOrInsertComputed(winner.id, () => new Map())
      .getOrInsertComputed(hidden.id, () =>
        new TableView({
          show: ({ id, items }, winners) =>
            compareHolders(winners, id, (one) => items.some((other) => isSameHolder(one, other))),
          staleIn(groups, before, now) {
            const { removed, added } = changesBetween(before, now);
            return [...removed, ...added].flatMap(({ id }) => itemOf(groups, id) ?? []);
          },
        }));
    return walk(view.of(hidden.holders, winner.holders));
  }

  /** Forgets all other networks. */
  keepOnly(networks: readonly { readonly id: Id }[]): void {
    for (const byId of [this.#views, ...this.#views.values()]) {
      for (const id of byId.keys()) if (!networks.some((one) => one.id === id)) byId.delete(id);
    }
  }
}

/** The names that a client has on one network, but that resolve to different workloads on another. */
export function findClashes(
  client: NameClient,
  neighbours: readonly RuntimeContainer[],
  hiddenNames: HiddenNames,
): Clash[] {
  const { title: workload, networks, nodeId, endpointIds } = client;
  const clashes: Clash[] = [];
  const winnerOf = (name: string): NamedNetwork | undefined => {
    const first = networks.find((one) => one.hasInSpoke(name)) ??
      networks.find((one) => one.holdersOf(name).length > 0);
    return first?.balancerOf(name, networks) ?? first;
  };
  const add = (found: HiddenName, winner: NamedNetwork, hidden: string): void => {
    // Projects behind one proxy often all have a `web`. That is harmless until another workload needs the name.
    const isOwnName = found.stranger !== undefined &&
      winner.holdersOf(found.name).some(({ id }) => endpointIds.includes(id));
    if (!isOwnName) clashes.push({ workload, ...found, network: winner.name, hidden });
  };
  for (const hidden of networks) {
    for (const winner of networks.filter((one) => one !== hidden)) {
      for (const found of hiddenNames.of(winner, hidden)) {
        if (winnerOf(found.name) === winner) add(found, winner, hidden.name);
      }
    }
  }
  // Docker also lists the cluster's networks.
  const bridged = neighbours.filter(({ ip }) =>
    ip === "" || !networks.some((one) => one.contains(ip))
  );
  for (const [bridge, containers] of Map.groupBy(bridged, ({ network }) => network)) {
    for (const name of new Set(containers.flatMap(({ names }) => names))) {
      const winner = winnerOf(name);
      if (winner === undefined) continue;
      const holders = containers.filter(({ names }) => names.includes(name))
        .map(({ names, workloadId }): Holder => ({
          name: names[0] ?? null,
          aliases: names,
          nodeId,
          workloadId,
        }));
      const isOnBridge = (one: Holder): boolean =>
        holders.some((other) => isSameHolder(one, other));
      // A bridge ends at its host, so a project's replicas on other hosts are no strangers.
      const isReplica = (one: Holder): boolean =>
        one.nodeId !== nodeId &&
        holders.some((other) => serviceNameOf(one) === serviceNameOf(other));
      for (const found of compareHolders(winner.holders, name, isOnBridge, isReplica)) {
        add(found, winner, bridge);
      }
    }
  }
  return clashes;
}

/**
 * Empty if each workload in the winning network's answer has the name on the hidden network, too.
 *
 * @param isTolerated whether a workload may appear beside those that are on both networks
 */
function compareHolders(
  winners: Holders,
  name: string,
  isOnBoth: (holder: Holder) => boolean,
  isTolerated: (holder: Holder) => boolean = () => false,
): HiddenName[] {
  const all = itemOf(winners, name)?.items ?? [];
  const inSpoke = all.filter(({ spoke }) => spoke !== undefined);
  const answered = inSpoke.length > 0 ? inSpoke : all;
  const others = answered.filter((one) => !isOnBoth(one));
  if (others.length > 0 && others.length === answered.length) return [{ name }];
  const stranger = others.find((one) => !isTolerated(one));
  return stranger === undefined ? [] : [{ name, stranger: stranger.name ?? stranger.ip }];
}

/** `shop-api` for the Compose container `shop-api-2`. */
function serviceNameOf({ name }: Holder): string | undefined {
  return name?.replace(/[-_]\d+$/, "");
}

/** Whether two holders of a name are one workload. A clash is reported only if it is certain, so an older host's equal names count as one. */
export function isSameHolder(one: Holder, other: Holder): boolean {
  return isSameWorkload(one, other, { trustsName: true });
}
