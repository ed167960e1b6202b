/**
 * What a new network, or a newly encrypted one, means for the sites of the hosts. A limited caller has a `grant`, and
 * neither moves nor hears of any other host.
 */
import type { AllowedNodes, Network, Node } from "../../../model/mod.ts";
import {
  blockedEspWarnings,
  formatNotMoved,
  formatPublicCleartext,
} from "../../../protocol/mod.ts";
import { isAllowed } from "../../state/mod.ts";
import type { LeaderControl, View } from "../control.ts";

type State = View["state"];

/** Moves hosts without ESP if a network that was just created needs that. Returns what to tell the caller. Never rejects. */
export async function placeHostsFor(
  leader: LeaderControl,
  state: State,
  network: Network,
  grant: AllowedNodes | undefined,
): Promise<string[]> {
  if (network.keys === null) return cleartextWarnings(state, network);
  return [...await leader.moveHostsWithoutEsp(network.id, grant)];
}

/** Returns the placement warnings for a dry run, which neither probes nor moves. */
export function previewPlacement(
  state: State,
  network: Network,
  { encrypted }: { readonly encrypted?: boolean | undefined },
  grant: AllowedNodes | undefined,
): readonly string[] {
  if (!encrypted) return cleartextWarnings(state, network);
  const hosts = hostsWithoutEsp(state, grant).map((node) => {
    const obstacle = state.obstacleToOwnSite(node);
    const outlook = obstacle === null
      ? "Creating the network will test it again, and move it to a site of its own if needed."
      : formatNotMoved(grant ? null : obstacle);
    return { node, outlook };
  });
  return blockedEspWarnings(hosts, hosts.length > 0 ? state.sites.keys() : []);
}

/** A switchover moves no host, because the network is in use. */
export function switchoverEspWarnings(
  state: State,
  grant: AllowedNodes | undefined,
): readonly string[] {
  const outlook = "A switchover moves no hosts, and waits until its own hosts pass a path test.";
  const hosts = hostsWithoutEsp(state, grant).map((node) => ({ node, outlook }));
  return blockedEspWarnings(hosts, hosts.length > 0 ? state.sites.keys() : []);
}

function hostsWithoutEsp(state: State, grant: AllowedNodes | undefined): readonly Node[] {
  return state.hostsWithoutEsp().filter((node) => !grant || isAllowed(grant, node));
}

/** One warning if a plain network may run between two public addresses. */
function cleartextWarnings(state: State, { name, allowedNodes }: Network): string[] {
  for (const ids of state.publicGroups) {
    const [peer, mover] = ids.values().flatMap((id) => [state.nodes.get(id) ?? []].flat())
      .filter((node) => isAllowed(allowedNodes, node)).take(2).toArray()
      .sort((one, other) => one.index - other.index);
    if (peer !== undefined && mover !== undefined) {
      return [formatPublicCleartext([peer, mover], state.sites.keys(), name)];
    }
  }
  return [];
}
