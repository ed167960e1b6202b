import { ListCutter, type Piece } from "../../../base/mod.ts";
import type { Node } from "../../../model/mod.ts";
import { signsStatements } from "../keys/holders.ts";
import type { Tables } from "../tables.ts";
import { exchangeOf } from "./project_keys.ts";

const cutter = new ListCutter<Node>();

/** These hosts in the field `signers` of a network. */
export function projectSigners(tables: Tables, nodes: readonly Node[]): readonly Piece[] {
  if (tables.requireCluster().settings.workAlone === "off") return [];
  const signing = nodes.filter(({ facts, certificates }) =>
    signsStatements(facts) && certificates.length > 0
  );
  return cutter.cut(signing.sort((one, other) => one.id < other.id ? -1 : 1), {
    idOf: ({ id }) => id,
    stampOf: () => null,
    show: (node) => ({
      nodeId: node.id,
      ...exchangeOf(tables, node),
      hostname: node.facts.hostname,
    }),
  });
}
