import {
  type Cancel,
  type Clock,
  cutList,
  type Id,
  type Piece,
  untilBeatMs,
} from "../../../base/mod.ts";
import type { Endpoint } from "../../../model/mod.ts";
import { type ClusterState, endpointsOn, hasAliases } from "../../state/mod.ts";
import type { Presence } from "./presence.ts";

/** How often the hosts are looked at. No event says that one has become silent. */
const LOOK_MS = 1_000;

/** What {@linkcode AbsentEndpoints} needs. */
export interface AbsentEndpointsOptions {
  readonly clock: Clock;
  readonly presence: Presence;
  /** The state as it is now. */
  readonly state: () => ClusterState;
  /** Called when {@linkcode AbsentEndpoints.on} has changed for a network. */
  readonly onChange: () => void;
}

/**
 * The endpoints to which a shared name should not lead: their host is silent. A host that comes back may have lost its
 * workloads, so each endpoint stays absent until the host reports its workload. It belongs to one leadership.
 *
 * Only aliases are shared, so endpoints without one are left out.
 */
export class AbsentEndpoints {
  readonly #options: AbsentEndpointsOptions;
  #ids: ReadonlySet<Id> = new Set();
  #byNetwork: ReadonlyMap<Id, readonly Piece[]> = new Map();
  #cancel: Cancel | null = null;

  constructor(options: AbsentEndpointsOptions) {
    this.#options = options;
    this.begin();
  }

  /** Call it when endpoints may have been added. Without aliases, no timer runs. */
  begin(): void {
    const { clock, state } = this.#options;
    if (this.#cancel !== null || !hasAliases(state())) return;
    this.#cancel = clock.schedule(untilBeatMs(clock, LOOK_MS), () => this.#look());
  }

  /** Those of one network, as a list for its members' projections. */
  on(networkId: Id): readonly Piece[] {
    return this.#byNetwork.get(networkId) ?? [];
  }

  close(): void {
    this.#cancel?.();
  }

  #look(): void {
    const { presence, onChange } = this.#options;
    this.#cancel = null;
    this.begin();
    const state = this.#options.state();
    const absent = new Map<Id, Endpoint>();
    for (const nodeId of state.nodes.keys().filter((id) => presence.isSilent(id))) {
      for (const one of endpointsOn(state, nodeId)) {
        if (one.aliases.length > 0) absent.set(one.id, one);
      }
    }
    for (const id of this.#ids) {
      const one = state.endpoints.get(id);
      if (one !== undefined && presence.serves(one) !== true) absent.set(id, one);
    }
    if (absent.size === this.#ids.size && this.#ids.isSubsetOf(absent)) return;
    this.#ids = new Set(absent.keys());
    const ordered = [...absent.values()].sort((left, right) => left.id < right.id ? -1 : 1);
    this.#byNetwork = new Map(
      Map.groupBy(ordered, ({ networkId }) => networkId).entries().map(([networkId, endpoints]) => [
        networkId,
        cutList(endpoints.map(({ id }) => ({ id })), ({ id }) => id),
      ]),
    );
    onChange();
  }
}
