import type { Id } from "../../../base/mod.ts";
import type { Node } from "../../../model/mod.ts";
import { Level, ownSiteCommand, siteOf } from "../../../protocol/mod.ts";
import { type ClusterState, lackForSites } from "../../state/mod.ts";
import type { CheckedEnd, OwnSite } from "./diagnose_pair.ts";

/**
 * Chooses which of two hosts should leave their site when ESP does not pass between them: the one that reaches fewer
 * of its peers, then a worker, then the later member. Both directions get the same answer. It is null if one of the
 * two could have no far peers.
 */
export function ownSiteProposer(
  state: Pick<ClusterState, "nodes" | "level">,
): (one: CheckedEnd, other: CheckedEnd) => OwnSite | null {
  const balances = new Map<Id, number>();
  const balance = (end: CheckedEnd): number => {
    const value = balances.get(end.nodeId) ?? balanceOf(end);
    balances.set(end.nodeId, value);
    return value;
  };
  let taken: readonly string[] | undefined;
  return (one, other) => {
    const [first, second] = [state.nodes.get(one.nodeId), state.nodes.get(other.nodeId)];
    if (state.level < Level.sites || !canBeFar(first) || !canBeFar(second)) return null;
    const isWorker = ({ role }: Node): number => Number(role === "worker");
    const forFirst = balance(other) - balance(one) || isWorker(first) - isWorker(second) ||
      first.index - second.index;
    const node = forFirst > 0 ? first : second;
    taken ??= [...new Set([...state.nodes.values()].map(siteOf))];
    return { hostname: node.facts.hostname, command: ownSiteCommand(node, taken) };
  };
}

/** Peers of its site that answer a host, less those that do not. */
function balanceOf({ peers }: CheckedEnd): number {
  const near = [...peers.values()].filter(({ far }) => far === undefined);
  return near.reduce((sum, { answered }) => sum + (answered.small === "none" ? -1 : 1), 0);
}

function canBeFar(node: Node | undefined): node is Node {
  return node !== undefined && lackForSites(node.facts) === null;
}
