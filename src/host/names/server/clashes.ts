import type { NameClient, NamedEndpoint, NamedNetwork } from "./directory.ts";
import { isContainerId } from "../../../base/mod.ts";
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

/** By the winning and the hidden network. Many workloads are on the same two, and each report asks again. */
const known = new WeakMap<NamedNetwork, WeakMap<NamedNetwork, readonly string[]>>();

/** The names by which a client does not reach a workload, because an earlier network has them, too. */
export function findClashes(client: NameClient, neighbours: readonly RuntimeContainer[]): Clash[] {
  const { title: workload, networks, nodeId } = client;
  const clashes = new Map<string, Clash>();
  const winnerOf = (name: string) =>
    networks.find((one) => one.hasInSpoke(name)) ??
      networks.find(({ holders }) => holders.has(name));
  const add = (name: string, { name: network }: NamedNetwork, hidden: string) =>
    clashes.set(`${name} ${hidden}`, { workload, name, network, hidden });
  for (const [place, later] of networks.entries()) {
    for (const earlier of networks.slice(0, place)) {
      for (const name of hiddenNames(earlier, later)) {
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
      if (winner !== undefined && hides(winner, name, holder)) add(name, winner, network);
    }
  }
  return [...clashes.values()];
}

function hiddenNames(earlier: NamedNetwork, later: NamedNetwork): readonly string[] {
  const ofEarlier = known.get(earlier) ?? new WeakMap<NamedNetwork, readonly string[]>();
  const names = ofEarlier.get(later) ?? [...later.holders]
    .filter(([name, holders]) => holders.some((holder) => hides(earlier, name, holder)))
    .map(([name]) => name);
  known.set(earlier, ofEarlier.set(later, names));
  return names;
}

/** Whether the network has the name, but not for this workload. One workload on both networks is no clash. */
function hides(network: NamedNetwork, name: string, holder: Holder): boolean {
  return network.holders.get(name)?.every((other) => !isSameWorkload(holder, other)) ?? false;
}

function isSameWorkload(one: Holder, other: Holder): boolean {
  if (one.nodeId !== other.nodeId) return false;
  return one.name === other.name ||
    one.aliases.some((alias) => isContainerId(alias) && other.aliases.includes(alias));
}
