import { isEndpointName, quote, walk } from "../../../base/mod.ts";
import type { Endpoint, Network, NetworkRoute, Node } from "../../../model/mod.ts";
import { ApiProblem } from "../../../protocol/http/mod.ts";
import { routersOf } from "../../../protocol/mod.ts";
import type { View } from "../control.ts";

/** Maximum number of endpoints that a refusal names. */
const MAX_NAMED = 5;
const IN_VIA = { field: "/via" };

/** What a person has said about the endpoint of a route. */
export interface AskedTarget {
  readonly prefix: string;
  readonly via: string;
  readonly node: Node | undefined;
}

/**
 * The node and the name to which a route is bound. Any worker can give its endpoints any names, so text that fits several
 * things is never guessed at.
 *
 * @throws {ApiProblem} when it fits nothing, or more than one thing
 */
export function findRouteTarget(
  state: View["state"],
  network: Network,
  { prefix, via: given, node }: AskedTarget,
): Pick<NetworkRoute, "nodeId" | "via"> {
  const text = given.toLowerCase();
  const isOnNode = (nodeId: string) => node === undefined || nodeId === node.id;
  // Rules write a host's own interface like this.
  const named = text.startsWith("host:") ? state.nodeByName(text.slice("host:".length)) : undefined;
  if (named !== undefined && isOnNode(named.id)) return { nodeId: named.id, via: null };
  // A repeated request means what it meant at first, even while the workload is gone.
  const same = state.routes(network.id).filter((one) => one.prefix === prefix).flatMap(routersOf)
    .find((one) => one.via === text && isOnNode(one.nodeId));
  if (same !== undefined) return same;

  const fitting = walk(state.endpointsOf(network.id)).filter(({ id, ip, name, aliases, nodeId }) =>
    isOnNode(nodeId) && [id, ip, name, ...aliases].includes(text)
  );
  const [endpoint, ...others] = fitting;
  const host = state.nodeByName(text);
  if (endpoint === undefined) {
    if (host !== undefined && isOnNode(host.id)) return { nodeId: host.id, via: null };
    if (node !== undefined && host === undefined && isEndpointName(text)) {
      return { nodeId: node.id, via: text };
    }
    const where = node === undefined ? "" : ` on ${node.facts.hostname}`;
    throw new ApiProblem(
      "not-found",
      `${network.name} has no endpoint ${quote(given)}${where}. ` +
        `See \`agent endpoint ls ${network.name}\`. ` +
        "If the endpoint does not exist yet, specify its name and its node (--node)",
      IN_VIA,
    );
  }
  const isHostMeant = host !== undefined && node === undefined &&
    !(endpoint.isHost === true && endpoint.nodeId === host.id);
  if (others.length > 0 || isHostMeant) {
    const all = [
      ...(isHostMeant ? [`the host ${host.facts.hostname}`] : []),
      ...fitting.slice(0, MAX_NAMED).map((one) => wordsOf(state, one)),
    ];
    throw new ApiProblem(
      "invalid-value",
      `${quote(given)} matches ${all.join(" and ")}. Specify the endpoint's name and its node ` +
        "(--node), or only the node for a host's own interface",
      IN_VIA,
    );
  }
  if (endpoint.isHost === true) return { nodeId: endpoint.nodeId, via: null };
  if (endpoint.name !== null) return { nodeId: endpoint.nodeId, via: endpoint.name };
  throw new ApiProblem(
    "invalid-value",
    `A route requires a named endpoint. Name it with: agent endpoint update ${endpoint.id} --name NAME`,
    IN_VIA,
  );
}

function wordsOf(state: View["state"], { name, ip, nodeId }: Endpoint): string {
  return `${name ?? ip} on ${state.nodes.get(nodeId)?.facts.hostname}`;
}
