import { type Id, type ListSources, LiveList } from "../../../base/mod.ts";
import type { Node } from "../../../model/mod.ts";
import { type Spoke, spokeOf } from "../../../protocol/mod.ts";

/** Whose items a list has: those of one spoke, or of the hubs. Null: those of all hosts. */
export type Scope = Spoke | null;

/** Lists whose groups are nodes. */
type Lists = Readonly<Record<string, { touch(nodeId: Id): void }>>;

/** How the items of a list follow from each node. */
export interface NodeSources<Source> extends Omit<ListSources<Source>, "ofGroup"> {
  ofNode(node: Node): readonly Source[];
}

/** The list of a scope. @param nodeIds at least those that have items in it now */
export function listOfScope<Source extends object>(
  nodes: ReadonlyMap<Id, Node>,
  { scope, nodeIds }: { readonly scope: Scope; readonly nodeIds: Iterable<Id> },
  sources: NodeSources<Source>,
): LiveList<Source> {
  const ofGroup = (id: Id): readonly Source[] => {
    const node = nodes.get(id);
    return node && (scope === null || scope === spokeOf(node)) ? sources.ofNode(node) : [];
  };
  return new LiveList({ ...sources, ofGroup }, nodeIds);
}

/** The lists of each scope. They are made when the first projection needs them, so only a leader has any. */
export class ScopedLists<Some extends Lists> {
  readonly #byScope = new Map<Scope, Some>();

  of(scope: Scope, make: () => Some): Some {
    const lists = this.#byScope.get(scope) ?? make();
    this.#byScope.set(scope, lists);
    return lists;
  }

  /** Something of a node in this spoke may have changed. */
  touch(nodeId: Id, spoke: Spoke): void {
    if (this.#byScope.size === 0) return;
    for (const scope of [null, spoke]) {
      for (const list of Object.values(this.#byScope.get(scope) ?? {})) list.touch(nodeId);
    }
  }

  /** The spoke has no hosts any more. */
  forget(spoke: string): void {
    this.#byScope.delete(spoke);
  }
}
