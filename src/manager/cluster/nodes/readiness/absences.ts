import {
  changesBetween,
  cutList,
  type Id,
  isSameJson,
  itemOf,
  type Piece,
  type Table,
} from "../../../../base/mod.ts";
import type { AbsentEndpoint, Endpoint, NetworkService } from "../../../../model/mod.ts";
import {
  BY_NAME,
  BY_NODE,
  byId,
  checkKeysIn,
  isBalanced,
  sharersOf,
  type Spoke,
} from "../../../../protocol/mod.ts";
import type { ClusterState } from "../../../state/mod.ts";

/** The endpoints of one network that are not ready. It stays the same object until it changes. */
export interface AbsenceList {
  /** Ordered by id. */
  readonly items: readonly AbsentEndpoint[];
  /** The same as a list for the projections of the hubs. */
  readonly pieces: readonly Piece[];
  /** The same items by the spokes of their endpoints. */
  readonly bySpoke: ReadonlyMap<Spoke, readonly AbsentEndpoint[]>;
}

/** What the network says of an endpoint that is judged. */
export interface EndpointStanding {
  /** Whether clients have a choice. */
  readonly isBalanced: boolean;
  /** Those of its checks. */
  readonly checkKeys: readonly string[];
  /** Its entry so far. */
  readonly before: AbsentEndpoint | undefined;
}

/** The list of a network on which all are ready. */
export const NO_ABSENCES: AbsenceList = { items: [], pieces: [], bySpoke: new Map() };

/** Keeps the list of one network. It judges only the endpoints for which something has changed. */
export class Absences {
  readonly #networkId: Id;
  readonly #judge: (endpoint: Endpoint, standing: EndpointStanding) => AbsentEndpoint | undefined;
  readonly #entries = new Map<Id, AbsentEndpoint>();
  readonly #dueNodes = new Set<Id>();
  readonly #dueIds = new Set<Id>();
  #list = NO_ABSENCES;
  #news = new Set<Spoke>();
  #endpoints: Table<Endpoint> | null = null;
  #services: ReadonlyMap<string, NetworkService> = new Map();
  #keysOf = checkKeysIn();
  #drained: ReadonlySet<Id> = new Set();
  #revision = -1;
  #level = -1;
  #sharesLabels = false;

  constructor(
    networkId: Id,
    judge: (endpoint: Endpoint, standing: EndpointStanding) => AbsentEndpoint | undefined,
  ) {
    this.#networkId = networkId;
    this.#judge = judge;
  }

  /**
   * The spokes whose entries have changed by a {@linkcode touch} since the last call. No change of the state tells their hosts of
   * that, and any reader of the list may have caused the update.
   */
  takeNews(): ReadonlySet<Spoke> {
    const news = this.#news;
    this.#news = new Set();
    return news;
  }

  /** What is known of this node, or of this endpoint, has changed outside the state. */
  touch(kind: "node" | "endpoint", id: Id): void {
    (kind === "node" ? this.#dueNodes : this.#dueIds).add(id);
  }

  /** The list as of this state. */
  update(state: ClusterState): AbsenceList {
    const isTouched = this.#dueNodes.size + this.#dueIds.size > 0;
    if (state.revision === this.#revision && !isTouched) return this.#list;
    const endpoints = state.endpointsOf(this.#networkId);
    const { removed, due } = this.#takeChanges(state, endpoints);
    let hasChanged = false;
    for (const { id } of removed) {
      if (itemOf(endpoints, id) === null && this.#entries.delete(id)) hasChanged = true;
    }
    for (const endpoint of due) {
      const before = this.#entries.get(endpoint.id);
      const entry = this.#judge(endpoint, {
        isBalanced: this.#mayBeListed(endpoint) || isBalanced(endpoint, endpoints, this.#services),
        checkKeys: this.#keysOf(endpoint),
        before,
      });
      if (isSameJson(entry, before)) continue;
      hasChanged = true;
      if (isTouched) this.#news.add(endpoint.spoke);
      if (entry === undefined) this.#entries.delete(endpoint.id);
      else this.#entries.set(endpoint.id, entry);
    }
    // A modified endpoint may have a different spoke.
    if (!hasChanged && !removed.some(({ id }) => this.#entries.has(id))) return this.#list;
    const items = [...this.#entries.values()].sort(byId);
    return this.#list = {
      items,
      pieces: cutList(items, ({ id }) => id),
      bySpoke: Map.groupBy(items, ({ id }) => state.endpoints.get(id)?.spoke),
    };
  }

  /** A proxy needs the verdict of each container. It must not wait for the metadata, which would then arrive first. */
  #mayBeListed({ spoke, isHost, isSpare }: Endpoint): boolean {
    return this.#sharesLabels && spoke === undefined && isHost !== true && isSpare !== true;
  }

  #takeChanges(
    state: ClusterState,
    endpoints: Table<Endpoint>,
  ): { readonly removed: readonly Endpoint[]; readonly due: ReadonlySet<Endpoint> } {
    const { removed, added } = changesBetween(this.#endpoints, endpoints);
    const sharesLabels = state.networks.get(this.#networkId)?.shareLabels !== undefined;
    const isAllDue = state.level !== this.#level || sharesLabels !== this.#sharesLabels;
    this.#sharesLabels = sharesLabels;
    const due = new Set(isAllDue ? changesBetween(null, endpoints).added : added);
    const add = (some: readonly Endpoint[]): void => some.forEach((one) => due.add(one));
    // A name that was shared may have a sole holder now, and the other way round.
    const groups = new Set(
      isAllDue ? [] : [...removed, ...added].flatMap((one) => sharersOf(one, endpoints)),
    );
    for (const sharers of groups) if (sharers.length <= added.length + 1) add(sharers);
    for (const name of this.#takeServices(state)) add(BY_NAME.of(endpoints, name));
    for (const nodeId of this.#dueNodes) add(BY_NODE.of(endpoints, nodeId));
    const drains = this.#drained.symmetricDifference(state.drained);
    if (drains.size > 0) this.#drained = new Set(state.drained);
    add([...drains, ...this.#dueIds].flatMap((id) => itemOf(endpoints, id) ?? []));
    this.#dueNodes.clear();
    this.#dueIds.clear();
    [this.#endpoints, this.#revision, this.#level] = [endpoints, state.revision, state.level];
    return { removed, due };
  }

  /** @returns the names of the services that have come, gone or changed */
  #takeServices(state: ClusterState): readonly string[] {
    const [before, all] = [this.#services, state.services(this.#networkId)];
    if (all.length === before.size && all.every((one) => before.get(one.name) === one)) return [];
    const now = this.#services = new Map(all.map((one) => [one.name, one]));
    this.#keysOf = checkKeysIn(all);
    return [...before.keys(), ...now.keys()].filter((name) => before.get(name) !== now.get(name));
  }
}
