import type { Id } from "../../../base/mod.ts";
import type { Endpoint } from "../../../model/mod.ts";

/** A set of endpoints. It changes one endpoint at a time, and is often read in the order of ids. */
export class EndpointSet {
  readonly #byId = new Map<Id, Endpoint>();
  #ordered: readonly Endpoint[] | null = [];
  #byNetwork: ReadonlyMap<Id, readonly Endpoint[]> | null = null;

  get size(): number {
    return this.#byId.size;
  }

  add(endpoint: Endpoint): void {
    this.#byId.set(endpoint.id, endpoint);
    this.#ordered = this.#byNetwork = null;
  }

  delete(endpoint: Endpoint): void {
    this.#byId.delete(endpoint.id);
    this.#ordered = this.#byNetwork = null;
  }

  /** A separate list, which does not change with the set. */
  ordered(): readonly Endpoint[] {
    this.#ordered ??= [...this.#byId.values()].sort((left, right) => left.id < right.id ? -1 : 1);
    return this.#ordered;
  }

  /** Those of one network, in no order. */
  on(networkId: Id): readonly Endpoint[] {
    this.#byNetwork ??= Map.groupBy(this.#byId.values(), (endpoint) => endpoint.networkId);
    return this.#byNetwork.get(networkId) ?? [];
  }
}
