import type { Network } from "../../model/mod.ts";
import type { View } from "./control.ts";

/** The names of a network's hosts whose release is below a format level. */
export function hostsBelow(level: number, state: View["state"], { id }: Network): string[] {
  return state.nodesOfNetwork(id).flatMap((nodeId) => state.nodes.get(nodeId)?.facts ?? [])
    .filter(({ featureLevel }) => featureLevel < level).map(({ hostname }) => hostname).sort();
}
