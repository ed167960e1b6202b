import {
  changesBetween,
  encodeUtf8,
  type Id,
  isSameJson,
  sha256,
  type Table,
  tableOf,
} from "../../../base/mod.ts";
import type { ProjectedContainer, ProjectedNetwork } from "../../../model/mod.ts";
import { chooseBackends, replicaKeysOf } from "../../../protocol/mod.ts";
import type { Listing } from "../listing.ts";
import {
  type ContainerPlacement,
  type JoinedContainer,
  joinPlacements,
  placementsOf,
} from "./placements.ts";
import { type ContainerChange, type ShownContainer, stateOf } from "./states.ts";

const NO_CONTAINERS: Table<ProjectedContainer> = tableOf([]);

/** One container of one host. */
interface Entry {
  readonly key: string;
  /** The ID that clients see. */
  readonly id: string;
  /** By the item of a listing that each comes from. */
  readonly placements: Map<string, ContainerPlacement>;
  joined: JoinedContainer | null;
  shown: ShownContainer | null;
}

/** An ID in Docker's form, for something that has none there. */
export function dockerIdFrom(id: string): string {
  return sha256(encodeUtf8(id)).toHex();
}

/** The containers that one socket shows, from the listings of its networks. An update costs what has changed. */
export class ContainerIndex {
  #listings: ReadonlyMap<Id, Listing> = new Map();
  /** By host and container ID. */
  readonly #entries = new Map<string, Entry>();
  readonly #byId = new Map<string, Entry>();
  /** The running containers, by their replica keys. */
  readonly #groups = new Map<string, Set<Entry>>();
  /** The running containers that are not ready. Only their state depends on their replicas. */
  readonly #unready = new Set<Entry>();

  /** Ordered by ID. */
  get networks(): readonly ProjectedNetwork[] {
    return this.#listings.values().map(({ network }) => network).toArray();
  }

  network(id: Id): ProjectedNetwork | undefined {
    return this.#listings.get(id)?.network;
  }

  /** All that clients can see. */
  all(): readonly ShownContainer[] {
    return this.#entries.values().flatMap(visible).toArray();
  }

  /** As dockerd does, this tries the whole ID, then the name, then the start of an ID. */
  find(reference: string): readonly ShownContainer[] {
    const exact = this.#byId.get(reference);
    if (exact !== undefined) return visible(exact);
    const named = this.all().filter(({ metadata }) => metadata.name === reference);
    if (named.length === 0) return this.all().filter(({ id }) => id.startsWith(reference));
    // A stopped container of another host must not make a name ambiguous.
    const listed = named.filter(({ visibility }) => visibility === "default");
    return listed.length > 0 ? listed : named;
  }

  /** Takes the next version of the listings, and returns how the containers have changed. */
  update(listings: readonly Listing[]): readonly ContainerChange[] {
    const [before, now] = [this.#listings, new Map(listings.map((one) => [one.network.id, one]))];
    this.#listings = now;
    const changed = new Set<Entry>();
    for (const id of new Set([...before.keys(), ...now.keys()])) {
      for (const kind of ["published", "running"] as const) {
        const [from, to] = [before.get(id)?.[kind], now.get(id)?.[kind] ?? NO_CONTAINERS];
        if (from === to) continue;
        const { removed, added } = changesBetween<ProjectedContainer>(from ?? null, to);
        const change = (
          item: ProjectedContainer,
          apply: (entry: Entry, source: string, placement: ContainerPlacement) => void,
        ): void => {
          for (const placement of placementsOf(id, item)) {
            const entry = this.#entryOf(placement);
            apply(entry, `${id} ${kind} ${item.id}`, placement);
            changed.add(entry);
          }
        };
        for (const item of removed) {
          change(item, ({ placements }, source) => placements.delete(source));
        }
        for (const item of added) {
          change(item, ({ placements }, source, one) => placements.set(source, one));
        }
      }
    }
    const keys = new Set([...changed].flatMap((entry) => this.#regroup(entry)));
    for (const entry of keys.size === 0 ? [] : this.#unready) {
      if (groupKeysOf(entry).some((key) => keys.has(key))) changed.add(entry);
    }
    const backends = new Map<string, ReadonlySet<Id>>();
    return [...changed].flatMap((entry) => this.#show(entry, backends));
  }

  /** Hosts that were made from one disk image have containers with the same ID. All but the first of them get another. */
  #entryOf({ host, metadata: { containerId } }: ContainerPlacement): Entry {
    return this.#entries.getOrInsertComputed(`${host} ${containerId}`, (key) => {
      let id = containerId;
      while (this.#byId.has(id)) id = dockerIdFrom(`${key} ${id}`);
      const entry = { key, id, placements: new Map(), joined: null, shown: null };
      this.#byId.set(id, entry);
      return entry;
    });
  }

  /** @returns the keys of the groups that the container was in, or is in now */
  #regroup(entry: Entry): readonly string[] {
    const former = groupKeysOf(entry);
    for (const key of former) {
      const group = this.#groups.get(key);
      if (group?.delete(entry) && group.size === 0) this.#groups.delete(key);
    }
    entry.joined = joinPlacements([...entry.placements.values()], entry.joined?.reason);
    const keys = groupKeysOf(entry);
    for (const key of keys) this.#groups.getOrInsertComputed(key, () => new Set()).add(entry);
    if (entry.joined?.reason === undefined) this.#unready.delete(entry);
    else this.#unready.add(entry);
    return [...former, ...keys];
  }

  /** @param backends the chosen replicas of the groups that were judged so far */
  #show(entry: Entry, backends: Map<string, ReadonlySet<Id>>): readonly ContainerChange[] {
    const { id, key, joined, shown: before } = entry;
    if (joined === null) {
      this.#entries.delete(key);
      this.#byId.delete(id);
      return [{ before, after: null }];
    }
    const isReplaced = (joined.reason === undefined ? [] : groupKeysOf(entry)).map((group) =>
      !backends.getOrInsertComputed(group, () => this.#backendsOf(group)).has(id)
    );
    const after = { id, ...joined, ...stateOf(joined, isReplaced) };
    if (isSameJson(before, after)) return [];
    entry.shown = after;
    return [{ before, after }];
  }

  #backendsOf(key: string): ReadonlySet<Id> {
    const replicas = [...this.#groups.get(key) ?? []];
    const chosen = chooseBackends(replicas, (id) => this.#byId.get(id)?.joined?.reason, {});
    return new Set(chosen.map(({ id }) => id));
  }
}

function groupKeysOf({ joined }: Entry): readonly string[] {
  return joined === null || joined.places.length === 0 ? [] : replicaKeysOf(joined.metadata);
}

function visible({ shown }: Entry): readonly ShownContainer[] {
  return shown === null || shown.visibility === "none" ? [] : [shown];
}
