import { type Id, present } from "../../../base/mod.ts";
import type { AllowedNodes, Endpoint, Network, Node } from "../../../model/mod.ts";
import { siteOf } from "../../../protocol/mod.ts";
import { requireEnforced } from "../restrictions.ts";
import { reject } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { requireIpv6Mtu } from "./ipv6.ts";
import { holdsNetwork } from "./kept_places.ts";

/** Maximum number of ids that a rejection lists. */
const MAX_LISTED = 100;

/**
 * A node may attach when it is listed, or when labels are required and it has all of them. Its own claims do not count.
 * `any` stands only for the hubs.
 */
export function isAllowed(
  allowed: AllowedNodes,
  node: Pick<Node, "id" | "labels" | "claimedLabels" | "isSpoke">,
): boolean {
  if (allowed === "any") return node.isSpoke !== true;
  if (allowed.ids.includes(node.id)) return true;
  const wanted = Object.entries(allowed.labels);
  return wanted.length > 0 &&
    wanted.every(([key, value]) =>
      node.labels[key] === value && !node.claimedLabels?.includes(key)
    );
}

/** The node, if it may have endpoints on the network. @throws {Rejected} when it may not */
export function requireAllowed(tables: Tables, network: Network, nodeId: Id, field: string): Node {
  const node = tables.nodes.get(nodeId);
  if (node === undefined) reject("not-found", `There is no node ${nodeId}`, { field });
  requireEnforced(tables, [node], network);
  if (!tables.networkIndex(network.id).nodes.has(nodeId)) requireIpv6Mtu(network, node, field);
  if (isAllowed(network.allowedNodes, node)) return node;
  const remedy = network.allowedNodes === "any"
    ? `it is in the spoke ${
      siteOf(node)
    }, and a network admits those only by name or label. \`agent network update ${network.name} ` +
      "--allow-node HOST --allow-label KEY=VALUE` does that, and must cover the network's other hosts, too"
    : isAllowed(network.allowedNodes, { ...node, claimedLabels: [] })
    ? `it gave itself the labels that are needed. \`agent node update ${node.facts.hostname} --label KEY=VALUE\` confirms them`
    : `allow it with \`agent network update ${network.name} --allow-node ${node.facts.hostname}\`, or use a different node`;
  reject(
    "node-not-allowed",
    `The node ${node.facts.hostname} may not attach to ${network.name}: ${remedy}`,
    { field, details: { node: node.id, network: network.id } },
  );
}

/** Listed nodes must be members: an unknown id is a mistake. */
export function requireMembers(
  tables: Tables,
  { allowedNodes = "any", unguardedNodes = [] }: {
    readonly allowedNodes?: AllowedNodes;
    readonly unguardedNodes?: readonly Id[];
  },
): void {
  if (allowedNodes !== "any") requireEach(tables, allowedNodes.ids, "/allowedNodes/ids");
  requireEach(tables, unguardedNodes, "/unguardedNodes");
}

function requireEach(tables: Tables, ids: readonly Id[], field: string): void {
  for (const id of ids) {
    if (!tables.nodes.has(id)) reject("not-found", `There is no node ${id}`, { field });
  }
}

/** Rejects because these endpoints, ordered by id, are in the way; lists the first of them. */
export function rejectInUse(endpoints: readonly Endpoint[], message: string): never {
  const ids = endpoints.map((endpoint) => endpoint.id);
  reject("in-use", message, {
    details: { endpoints: ids.slice(0, MAX_LISTED), endpointCount: ids.length },
  });
}

/**
 * Checks that a node, as it will be, stays allowed on the networks where it has endpoints. Returns the spares and kept places
 * that it loses.
 *
 * @param refusal makes the message of the names of the networks that are in the way
 */
export function requireStillAllowed(
  tables: Tables,
  node: Node,
  refusal: (networks: string) => string,
): readonly Endpoint[] {
  const networkOf = ({ networkId }: Endpoint): Network =>
    present(tables.networks.get(networkId), "The network of an endpoint");
  const denied = tables.nodeIndex(node.id).endpoints.ordered().filter((endpoint) =>
    !isAllowed(networkOf(endpoint).allowedNodes, node)
  );
  const inTheWay = denied.filter(holdsNetwork);
  if (inTheWay.length === 0) return denied;
  const names = [...new Set(inTheWay.map((endpoint) => networkOf(endpoint).name))];
  rejectInUse(inTheWay, refusal(names.sort().slice(0, 10).join(", ")));
}

/** Endpoints of the network on nodes that would no longer be allowed. */
export function endpointsNotAllowed(
  tables: Tables,
  networkId: Id,
  allowed: AllowedNodes,
): Endpoint[] {
  const index = tables.networkIndex(networkId);
  const denied = new Set<Id>();
  for (const nodeId of index.nodes.keys()) {
    const node: Node = present(tables.nodes.get(nodeId), "The node of an endpoint");
    if (!isAllowed(allowed, node)) denied.add(nodeId);
  }
  return index.endpoints.ordered().filter((endpoint) => denied.has(endpoint.nodeId));
}
