/**
 * An eviction removes an ephemeral node without an operator. Only the leader knows that the node is silent. The state checks
 * everything else, because a promotion or a new route may have overtaken the leader's proposal.
 */
import type { Id } from "../../../base/mod.ts";
import type { CommandBodies, Node, Token } from "../../../model/mod.ts";
import { reject, rejectValue } from "../rejected.ts";
import { ipv4Number, type Tables } from "../tables.ts";
import { noteEviction } from "./departed_nodes.ts";

/** Maximum number of freed node indexes to remember after an eviction. Older ones are reused when their turn comes. */
const REMEMBERED_INDEXES = 1024;

/** @throws {Rejected} when the token's other options do not suit ephemeral nodes */
export function requireEphemeralTerms(token: CommandBodies["token.create"]): void {
  if (token.role === "manager") {
    rejectValue("/role", "Managers cannot be ephemeral, because removing one affects the quorum");
  }
  if (token.needsApproval) {
    rejectValue(
      "/needsApproval",
      "Ephemeral hosts join unattended, so their token cannot require approval",
    );
  }
  if (token.replacesNode !== undefined) {
    rejectValue(
      "/replacesNode",
      "An ephemeral token cannot replace a specific node, because its hosts inherit no routes or rules",
    );
  }
  if (token.isSpoke && token.site === undefined) {
    rejectValue(
      "/isSpoke",
      "Each ephemeral host would leave an empty spoke behind. Name one spoke for all of them with --site",
    );
  }
}

/** Whether a node has a route, or may still run a device tunnel. Packets for a removed route would leave unencrypted. */
export function isRouter(tables: Tables, nodeId: Id): boolean {
  return tables.routes.ofNode(nodeId).length > 0 ||
    tables.revoked.ofNode(nodeId).some(({ isDevices }) => isDevices);
}

/** @throws {Rejected} when only an operator may remove the node */
export function requireEvictable(tables: Tables, node: Node): void {
  if (node.removeAfterMs !== undefined && !isRouter(tables, node.id)) return;
  const { hostname } = node.facts;
  const reason = node.removeAfterMs === undefined ? "is not ephemeral" : "has routes or devices";
  reject(
    "node-exists",
    `The member ${hostname} ${reason}, so it is not removed automatically. ` +
      `If that host is gone, run: agent node rm ${hostname}`,
    { details: { node: node.id } },
  );
}

/** The nodes that a join evicts, except those that are already gone. @throws {Rejected} when one of them must stay */
export function findDisplaced(tables: Tables, token: Token, ids: readonly Id[] = []): Node[] {
  const nodes = [...new Set(ids)].flatMap((id) => tables.nodes.get(id) ?? []);
  for (const node of nodes) {
    if (node.tokenId !== token.id) {
      rejectValue("/displaces", "A host can displace only nodes that joined with the same token");
    }
    requireEvictable(tables, node);
  }
  return nodes;
}

/** Calls `drop`, which removes the node. Then remembers the eviction, and holds back the addresses of its workloads. */
export function evict<Result>(tables: Tables, node: Node, drop: () => Result): Result {
  const addresses = [
    ...tables.revoked.ofNode(node.id),
    ...tables.nodeIndex(node.id).endpoints.ordered()
      .map(({ networkId, ip }) => ({ networkId, ip: ipv4Number(ip) })),
  ];
  const result = drop();
  noteEviction(tables, node);
  for (const { networkId, ip } of addresses) {
    if (tables.networkIndex(networkId).byIp.has(ip)) continue;
    // Otherwise the replacement's workload would get the address at once, by its name.
    tables.former.forget(tables.former.of(networkId).get(ip));
    tables.abandoned.add({ networkId, ip });
  }
  tables.keys.indexes.trimFreed(REMEMBERED_INDEXES);
  return result;
}
