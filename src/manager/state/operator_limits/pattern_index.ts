import type { Id } from "../../../base/mod.ts";
import type { Network, OperatorLimits } from "../../../model/mod.ts";
import { isWithinLimits } from "../../../protocol/mod.ts";

/**
 * The networks that match each pattern, so that a limited operator's request costs nothing for other networks. A pattern is indexed
 * when it is first used. The index is not replicated.
 */
export class PatternIndex {
  readonly #networks: ReadonlyMap<Id, Network>;
  readonly #matches = new Map<string, Set<Id>>();

  /** The owner of `networks` reports each network that it adds or deletes. */
  constructor(networks: ReadonlyMap<Id, Network>) {
    this.#networks = networks;
  }

  /** The networks of an operator, in no particular order. */
  of({ networks: patterns }: OperatorLimits): Network[] {
    const ids = new Set(patterns.values().flatMap((pattern) => this.#matching(pattern)));
    return [...ids].flatMap((id) => this.#networks.get(id) ?? []);
  }

  add(network: Network): void {
    for (const ids of this.#setsFor(network)) ids.add(network.id);
  }

  delete(network: Network): void {
    for (const ids of this.#setsFor(network)) ids.delete(network.id);
  }

  /** Frees the memory of patterns that may no longer be in use. */
  forget({ networks: patterns }: OperatorLimits): void {
    for (const pattern of patterns) this.#matches.delete(pattern);
  }

  #matching(pattern: string): ReadonlySet<Id> {
    const limits = { networks: [pattern] };
    const ids = this.#matches.get(pattern) ?? new Set(
      this.#networks.values().filter(({ name }) => isWithinLimits(limits, name))
        .map(({ id }) => id),
    );
    this.#matches.set(pattern, ids);
    return ids;
  }

  #setsFor({ name }: Network): Set<Id>[] {
    if (this.#matches.size === 0) return [];
    const prefixes = Array.from(name, (_, at) => `${name.slice(0, at + 1)}*`);
    return [name, ...prefixes].flatMap((pattern) => this.#matches.get(pattern) ?? []);
  }
}
