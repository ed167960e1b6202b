import type { Id } from "../../../base/mod.ts";
import type { PeerPath } from "../../../model/mod.ts";
import { checkedPathOf, pathRank } from "../../../protocol/mod.ts";
import type { PathsView } from "../../../protocol/schema/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { areFar } from "./check_scope.ts";

/** Maximum number of directions in an answer. */
const MAX_PATHS = 1_000;

/** The paths of all hosts, those that need a look first. A host is believed only about members of other sites. */
export function reportedPaths(
  state: Pick<ClusterState, "nodes">,
  pathsOf: (nodeId: Id) => readonly PeerPath[],
): PathsView {
  const byRank: PathsView["items"][number][][] = [];
  let total = 0;
  for (const from of state.nodes.keys()) {
    for (const path of pathsOf(from)) {
      const { nodeId: to, isIdle } = path;
      if (!state.nodes.has(to) || !areFar(state, from, to)) continue;
      total++;
      const same = byRank[pathRank(path)] ??= [];
      if (same.length < MAX_PATHS) same.push({ from, to, ...checkedPathOf(path), isIdle });
    }
  }
  return { items: byRank.flat().slice(0, MAX_PATHS), total };
}
