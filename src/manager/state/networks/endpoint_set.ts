import {
  continueTable,
  type Id,
  placeIn,
  type Table,
  tableOf,
  withHunks,
} from "../../../base/mod.ts";
import type { Endpoint } from "../../../model/mod.ts";
import { byId } from "../../../protocol/mod.ts";

/** A set of endpoints. It changes one endpoint at a time, and is often read in the order of ids. */
export class EndpointSet {
  readonly #byId = new Map<Id, Endpoint>();
  #ordered: readonly Endpoint[] = [];
  /** What `#ordered` lacks, and what it has too much. Null: nothing. */
  #changes: { readonly added: Set<Endpoint>; readonly removed: Set<Endpoint> } | null = null;
  #table: Table<Endpoint> | null = null;
  #byNetwork: ReadonlyMap<Id, readonly Endpoint[]> | null = null;

  get size(): number {
    return this.#byId.size;
  }

  add(endpoint: Endpoint): void {
    this.delete(endpoint);
    this.#byId.set(endpoint.id, endpoint);
    this.#change().added.add(endpoint);
  }

  delete({ id }: Endpoint): void {
    const had = this.#byId.get(id);
    if (had === undefined) return;
    this.#byId.delete(id);
    const { added, removed } = this.#change();
    if (!added.delete(had)) removed.add(had);
  }

  /** A separate list, which does not change with the set. */
  ordered(): readonly Endpoint[] {
    if (this.#changes === null) return this.#ordered;
    const { added, removed } = this.#changes;
    this.#changes = null;
    const before = this.#ordered;
    const placeOf = ({ id }: Endpoint): number => placeIn(before, (one) => one.id, id);
    const come = Map.groupBy([...added].sort(byId), placeOf);
    const gone = new Set(removed.values().map(placeOf));
    const places = [...gone.union(come)].sort((one, other) => one - other);
    return this.#ordered = withHunks(
      before,
      places.map((at) => ({ at, removed: Number(gone.has(at)), added: come.get(at) ?? [] })),
    );
  }

  /** The same as a table, which continues the one before. */
  table(): Table<Endpoint> {
    const table = tableOf(this.ordered());
    if (this.#table !== null && this.#table !== table) continueTable(table, this.#table);
    return this.#table = table;
  }

  /** Those of one network, in no order. */
  on(networkId: Id): readonly Endpoint[] {
    this.#byNetwork ??= Map.groupBy(this.#byId.values(), (endpoint) => endpoint.networkId);
    return this.#byNetwork.get(networkId) ?? [];
  }

  #change(): { readonly added: Set<Endpoint>; readonly removed: Set<Endpoint> } {
    this.#byNetwork = null;
    return this.#changes ??= { added: new Set(), removed: new Set() };
  }
}
