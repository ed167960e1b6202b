import type { Id } from "../../../base/mod.ts";
import type { Rule, RuleTerms } from "../../../model/mod.ts";

const NONE: readonly Rule[] = [];

/** The rules of all networks. A list never changes: a change replaces it. */
export class RuleTable {
  readonly #byNetwork = new Map<Id, readonly Rule[]>();
  readonly #countByNode = new Map<Id, number>();
  #size = 0;

  /** Number of all rules. */
  get size(): number {
    return this.#size;
  }

  /** The networks that have rules. */
  all(): { readonly networkId: Id; readonly rules: readonly Rule[] }[] {
    return [...this.#byNetwork].map(([networkId, rules]) => ({ networkId, rules }));
  }

  /** Ordered by id. */
  of(networkId: Id): readonly Rule[] {
    return this.#byNetwork.get(networkId) ?? NONE;
  }

  /** Number of rules that name a node. */
  countNaming(nodeId: Id): number {
    return this.#countByNode.get(nodeId) ?? 0;
  }

  set(networkId: Id, rules: readonly Rule[]): void {
    this.#count(this.of(networkId), -1);
    this.#count(rules, 1);
    if (rules.length === 0) this.#byNetwork.delete(networkId);
    else this.#byNetwork.set(networkId, rules);
  }

  #count(rules: readonly Rule[], change: 1 | -1): void {
    this.#size += change * rules.length;
    for (const nodeId of rules.flatMap(nodesNamedBy)) {
      const count = this.countNaming(nodeId) + change;
      if (count === 0) this.#countByNode.delete(nodeId);
      else this.#countByNode.set(nodeId, count);
    }
  }
}

/** The nodes whose interface is an end of the rule, and those that it lists as trusted. */
export function nodesNamedBy({ from, to, trusted }: RuleTerms): Id[] {
  const ends = [from, to].flatMap((end) => end.kind === "host" ? [end.nodeId] : []);
  return [...new Set([...ends, ...trusted?.ids ?? []])];
}

/** Whether one of a rule's ends is a subnet. */
export function namesSubnet({ from, to }: RuleTerms): boolean {
  return from.kind === "subnet" || to.kind === "subnet";
}
