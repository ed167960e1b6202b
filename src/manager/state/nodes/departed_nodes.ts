/**
 * The cluster remembers the nodes that it has removed. An evicted host may rejoin unattended, and one that an operator has
 * removed may not. Without either record, only the incarnation tells whether the host was removed: see {@linkcode membershipOf}.
 */
import type { Id } from "../../../base/mod.ts";
import type { Incarnation, Node } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { type Check, object } from "../check.ts";
import type { Decide } from "../decision.ts";
import { rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { hostname, id, revision } from "../validate.ts";

/** Maximum number of evictions that the cluster remembers, and of other removals. The oldest is forgotten first. */
export const MAX_DEPARTED = 50_000;
/** Maximum number of nodes in one `node.exclude`. */
export const MAX_EXCLUDED = 256;

/**
 * What the cluster knows about a node:
 *
 * - `member`: it lists the node.
 * - `evicted`: the leader has removed it without an operator.
 * - `removed`: it was removed in some other way.
 * - `unlisted`: its host belongs to another incarnation, and nothing shows that it was meant to leave.
 */
export type NodeMembership = "member" | "evicted" | "removed" | "unlisted";

/** A departed node in a snapshot. From format level 16 on, an eviction has the hostname and the cluster's generation. */
type SavedDeparture =
  | Id
  | { readonly id: Id; readonly hostname: string; readonly generation: number };

/** A bounded list of former members. */
export class DepartedNodes {
  readonly #nodes = new Map<Id, SavedDeparture>();

  /** Oldest first. */
  all(): SavedDeparture[] {
    return [...this.#nodes.values()];
  }

  has(nodeId: Id): boolean {
    return this.#nodes.has(nodeId);
  }

  /** The cluster's generation at the node's departure, if that is on record. */
  generationOf(nodeId: Id): number | undefined {
    const node = this.#nodes.get(nodeId);
    return typeof node === "object" ? node.generation : undefined;
  }

  /** The nodes with this ID or hostname, oldest first. A scaling group reuses names. */
  find(reference: string): Id[] {
    if (this.#nodes.has(reference)) return [reference];
    const name = reference.toLowerCase();
    return this.all().flatMap((one) =>
      typeof one !== "string" && one.hostname.toLowerCase() === name ? one.id : []
    );
  }

  add(node: SavedDeparture): void {
    const nodeId = typeof node === "string" ? node : node.id;
    if (this.#nodes.set(nodeId, node).size <= MAX_DEPARTED) return;
    const [oldest = nodeId] = this.#nodes.keys();
    this.#nodes.delete(oldest);
  }

  delete(nodeId: Id): void {
    this.#nodes.delete(nodeId);
  }
}

export const savedDeparture: Check<SavedDeparture> = (value, at) =>
  typeof value === "string"
    ? id(value, at)
    : object({ id, hostname, generation: revision }, {})(value, at);

/** @param known the incarnation that the node's host belongs to; null if it has named none */
export function membershipOf(
  tables: Tables,
  nodeId: Id,
  known: Incarnation | null,
): NodeMembership {
  if (tables.nodes.has(nodeId)) return "member";
  if (tables.removed.has(nodeId)) return "removed";
  // A manager that is still joining knows nothing.
  if (tables.cluster === null) return known === null ? "removed" : "unlisted";
  const isEvicted = tables.evicted.has(nodeId);
  // This incarnation has listed each host that belongs to it.
  if (known === null || known.id === tables.cluster.incarnation) {
    return isEvicted ? "evicted" : "removed";
  }
  // A host that has yet to find a restored leader lacks the keys to answer its probes, so that eviction is no evidence.
  const wasInRestoredCluster = tables.evicted.generationOf(nodeId) === tables.cluster.generation;
  return isEvicted && !wasInRestoredCluster ? "evicted" : "unlisted";
}

/** Remembers that the leader has removed a node by itself. */
export function noteEviction(tables: Tables, { id, facts: { hostname } }: Node): void {
  if (tables.level < Level.applications) return;
  const { generation } = tables.requireCluster();
  tables.evicted.add(tables.level < Level.workloads ? id : { id, hostname, generation });
}

/** Remembers any other removal, so that a backup keeps the host out. */
export function noteRemoval(tables: Tables, nodeId: Id): void {
  if (tables.level >= Level.workloads) tables.removed.add(nodeId);
}

export const excludeNodes: Decide<"node.exclude"> = (tables, { ids }) => {
  if (ids.some((one) => tables.nodes.has(one))) {
    rejectValue("/ids", "The node is still a member, so it must be removed instead");
  }
  return {
    commit: () => {
      for (const one of ids) {
        tables.evicted.delete(one);
        noteRemoval(tables, one);
      }
      return { value: { ids }, touched: {} };
    },
  };
};
