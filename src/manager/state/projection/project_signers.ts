import { cutList, type Piece } from "../../../base/mod.ts";
import type { Node, ProjectedSigner } from "../../../model/mod.ts";
import { signsStatements } from "../keys/holders.ts";
import type { Tables } from "../tables.ts";
import { exchangeOf } from "./project_keys.ts";

/** By the index of a network. Endpoints change far more often than the hosts do. */
const made = new WeakMap<
  object,
  { readonly nodes: readonly Node[]; readonly pieces: readonly Piece[] }
>();

/** The field `signers` of a network with these hosts. A lone host has no peer, and needs none. */
export function projectSigners(
  tables: Tables,
  index: object,
  nodes: readonly Node[],
): readonly Piece[] {
  if (nodes.length < 2 || tables.requireCluster().settings.workAlone === "off") return [];
  const before = made.get(index);
  if (before?.nodes.length === nodes.length && before.nodes.every((one, at) => one === nodes[at])) {
    return before.pieces;
  }
  const signers = nodes.flatMap((node): ProjectedSigner[] => {
    const { nodeKey, ...port } = signsStatements(node.facts) ? exchangeOf(tables, node) : {};
    return nodeKey === undefined
      ? []
      : [{ nodeId: node.id, nodeKey, ...port, hostname: node.facts.hostname }];
  }).sort((one, other) => one.nodeId < other.nodeId ? -1 : 1);
  const pieces = cutList(signers, ({ nodeId }) => nodeId);
  made.set(index, { nodes, pieces });
  return pieces;
}
