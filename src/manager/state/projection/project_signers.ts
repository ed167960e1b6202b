import type { Id } from "../../../base/mod.ts";
import type { Node } from "../../../model/mod.ts";
import { signsStatements } from "../keys/holders.ts";
import type { Tables } from "../tables.ts";
import { exchangeOf } from "./project_keys.ts";
import type { NodeSources } from "./scoped_lists.ts";

/** The field `signers` of a network. */
export function signerSources(tables: Tables, networkId: Id): NodeSources<Node> {
  return {
    ofNode: (node) =>
      signsStatements(node.facts) && exchangesOn(tables, networkId, node) ? [node] : [],
    idOf: ({ id }) => id,
    show: (node) => ({
      nodeId: node.id,
      ...exchangeOf(tables, node),
      hostname: node.facts.hostname,
    }),
  };
}

/** Its field `spareHosts`. */
export function spareHostSources(tables: Tables, networkId: Id): NodeSources<Node> {
  return {
    ofNode: (node) => exchangesOn(tables, networkId, node) ? [node] : [],
    idOf: ({ id }) => id,
    show: (node) => ({
      nodeId: node.id,
      vtepAddress: node.facts.vtepAddress,
      ...exchangeOf(tables, node),
    }),
  };
}

function exchangesOn(tables: Tables, networkId: Id, node: Node): boolean {
  return tables.networkIndex(networkId).nodes.has(node.id) &&
    exchangeOf(tables, node).nodeKey !== undefined;
}
