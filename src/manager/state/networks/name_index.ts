import type { Endpoint } from "../../../model/mod.ts";

/** The names and aliases of one network's endpoints. */
export class NameIndex {
  readonly #byName = new Map<string, readonly Endpoint[]>();
  /** Aliases, and how many endpoints have each. */
  readonly #aliases = new Map<string, number>();

  /** The endpoints with this name, ordered by id. Only a shared name has several. */
  called(name: string): readonly Endpoint[] {
    return this.#byName.get(name) ?? [];
  }

  isAlias(name: string): boolean {
    return this.#aliases.has(name);
  }

  add(endpoint: Endpoint): void {
    const { name, aliases } = endpoint;
    for (const alias of aliases) this.#aliases.set(alias, (this.#aliases.get(alias) ?? 0) + 1);
    if (name === null) return;
    const all = [...this.called(name), endpoint];
    this.#byName.set(name, all.sort((left, right) => left.id < right.id ? -1 : 1));
  }

  delete({ id, name, aliases }: Endpoint): void {
    for (const alias of aliases) {
      const left = (this.#aliases.get(alias) ?? 0) - 1;
      if (left > 0) this.#aliases.set(alias, left);
      else this.#aliases.delete(alias);
    }
    if (name === null) return;
    const left = this.called(name).filter((one) => one.id !== id);
    if (left.length > 0) this.#byName.set(name, left);
    else this.#byName.delete(name);
  }
}
