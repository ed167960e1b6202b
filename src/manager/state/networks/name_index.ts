import type { Endpoint } from "../../../model/mod.ts";
import type { Spoke } from "../../../protocol/mod.ts";

/** The names and aliases of one network's endpoints. The hubs have theirs, and each spoke has its own. */
export class NameIndex {
  readonly #byName = new Map<string, readonly Endpoint[]>();
  /** Aliases, and how many endpoints have each. */
  readonly #aliases = new Map<string, number>();

  /** The endpoints with this name, ordered by id. Only a shared name has several. */
  called(name: string, spoke: Spoke): readonly Endpoint[] {
    return this.#byName.get(keyOf(name, spoke)) ?? [];
  }

  isAlias(name: string, spoke: Spoke): boolean {
    return this.#aliases.has(keyOf(name, spoke));
  }

  add(endpoint: Endpoint): void {
    const { name, aliases, spoke } = endpoint;
    for (const key of aliases.map((alias) => keyOf(alias, spoke))) {
      this.#aliases.set(key, (this.#aliases.get(key) ?? 0) + 1);
    }
    if (name === null) return;
    const all = [...this.called(name, spoke), endpoint];
    this.#byName.set(keyOf(name, spoke), all.sort((left, right) => left.id < right.id ? -1 : 1));
  }

  delete({ id, name, aliases, spoke }: Endpoint): void {
    for (const key of aliases.map((alias) => keyOf(alias, spoke))) {
      const left = (this.#aliases.get(key) ?? 0) - 1;
      if (left > 0) this.#aliases.set(key, left);
      else this.#aliases.delete(key);
    }
    if (name === null) return;
    const left = this.called(name, spoke).filter((one) => one.id !== id);
    if (left.length > 0) this.#byName.set(keyOf(name, spoke), left);
    else this.#byName.delete(keyOf(name, spoke));
  }
}

function keyOf(name: string, spoke: Spoke): string {
  return spoke === undefined ? name : `${name}@${spoke}`;
}
