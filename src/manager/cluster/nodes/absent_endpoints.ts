import {
  type Cancel,
  type Clock,
  cutList,
  type Id,
  isSameJson,
  type Piece,
  untilBeatMs,
} from "../../../base/mod.ts";
import type { AbsentEndpoint, Endpoint, NodeReport, UnreadyReason } from "../../../model/mod.ts";
import {
  balancedAmong,
  chooseBackends,
  isReplicaOf,
  readinessIn,
  type Spoke,
  spokeOf,
} from "../../../protocol/mod.ts";
import { type ClusterState, hasAliases } from "../../state/mod.ts";
import type { Presence } from "./presence.ts";

/** How often the hosts are looked at. No event says that one has become silent. */
const LOOK_MS = 1_000;

/** What {@linkcode AbsentEndpoints} needs. */
export interface AbsentEndpointsOptions {
  readonly clock: Clock;
  readonly presence: Presence;
  /** The state as it is now. */
  readonly state: () => ClusterState;
  /** Called when {@linkcode AbsentEndpoints.on} has changed for a network, although the state has not. It gets the hosts that see that. */
  readonly onChange: (nodeIds: readonly Id[]) => void;
}

/** The list of one network, as of a revision of the state. */
interface Listed {
  readonly revision: number;
  readonly items: readonly AbsentEndpoint[];
  readonly pieces: readonly Piece[];
  /** The same items by the spokes of their endpoints. */
  readonly bySpoke: ReadonlyMap<Spoke, readonly AbsentEndpoint[]>;
}

/**
 * The endpoints that are not ready, as far as the leader knows. It belongs to one leadership.
 *
 * A host that comes back may have lost its workloads, so each endpoint stays absent until the host reports its workload.
 * What a host says of a workload is passed on only if clients have a choice, so a lone container's start costs nothing.
 */
export class AbsentEndpoints {
  readonly #options: AbsentEndpointsOptions;
  readonly #byNetwork = new Map<Id, Listed>();
  /** What each node has last said of its workloads. */
  readonly #said = new Map<Id, unknown>();
  #silent = new Set<Id>();
  #cancel: Cancel | null = null;

  constructor(options: AbsentEndpointsOptions) {
    this.#options = options;
    this.begin();
  }

  /** Call it when endpoints may have been added. Without aliases and services, no timer runs. */
  begin(): void {
    const { clock, state } = this.#options;
    if (this.#cancel !== null || !hasAliases(state())) return;
    this.#cancel = clock.schedule(untilBeatMs(clock, LOOK_MS), () => this.#look());
  }

  /** Those of one network, ordered by id, and as a list for the projections of the hubs. */
  on(networkId: Id): Omit<Listed, "revision"> {
    const state = this.#options.state();
    if (!hasAliases(state)) return { items: [], pieces: [], bySpoke: new Map() };
    const known = this.#byNetwork.get(networkId);
    return known?.revision === state.revision ? known : this.#list(networkId);
  }

  /** Those that the hubs or a spoke know, for a projection. */
  piecesFor(networkId: Id, spoke: Spoke): readonly Piece[] {
    const { pieces, bySpoke } = this.on(networkId);
    if (spoke === undefined) return pieces;
    return [undefined, spoke].flatMap((one) => cutList(bySpoke.get(one) ?? [], ({ id }) => id));
  }

  /** The backends of a network's published services that are not ready. A service has such ones only if it has no better. */
  lastResortsOn(networkId: Id): readonly Id[] {
    const [state, absent] = [this.#options.state(), this.on(networkId).items];
    if (absent.length === 0) return [];
    const readinessOf = readinessIn({ absent });
    return state.services(networkId).filter(({ published }) => published).flatMap((service) => {
      const replicas = state.endpointsOf(networkId).filter((one) =>
        one.spoke === undefined && isReplicaOf(service, one)
      );
      return chooseBackends(replicas, readinessOf, service).map(({ id }) => id);
    }).filter((id) => readinessOf(id) !== undefined);
  }

  /** Call it when the presence has a node's report. */
  heard(nodeId: Id, { attached, unready, applied }: NodeReport): void {
    const said = [attached, unready, applied === null];
    if (!this.#silent.delete(nodeId) && isSameJson(said, this.#said.get(nodeId))) return;
    this.#said.set(nodeId, said);
    this.#listAgain([nodeId]);
  }

  forget(nodeId: Id): void {
    this.#said.delete(nodeId);
  }

  close(): void {
    this.#cancel?.();
  }

  #look(): void {
    this.#cancel = null;
    this.begin();
    const { nodes, networks } = this.#options.state();
    for (const id of this.#byNetwork.keys()) if (!networks.has(id)) this.#byNetwork.delete(id);
    const before = this.#silent;
    this.#silent = new Set(nodes.keys().filter((id) => this.#options.presence.isSilent(id)));
    this.#listAgain([...this.#silent.symmetricDifference(before)]);
  }

  #listAgain(nodeIds: readonly Id[]): void {
    const state = this.#options.state();
    if (!hasAliases(state)) return;
    for (const networkId of new Set(nodeIds.flatMap((id) => state.networksOfNode(id)))) {
      const before: Listed["bySpoke"] = this.#byNetwork.get(networkId)?.bySpoke ?? new Map();
      const after = this.#list(networkId).bySpoke;
      const changed = new Set(
        [...before.keys(), ...after.keys()].filter((one) =>
          !isSameJson(before.get(one), after.get(one))
        ),
      );
      if (changed.size === 0) continue;
      const sees = (spoke: Spoke): boolean =>
        spoke === undefined || changed.has(undefined) || changed.has(spoke);
      this.#options.onChange(
        state.nodesOfNetwork(networkId).filter((id) => sees(spokeOf(state.nodes.get(id)))),
      );
    }
  }

  #list(networkId: Id): Listed {
    const { presence } = this.#options;
    const state = this.#options.state();
    const endpoints = state.endpointsOf(networkId);
    const balanced = balancedAmong(endpoints, state.services(networkId));
    const before = readinessIn({ absent: this.#byNetwork.get(networkId)?.items ?? [] });
    const reasonOf = (endpoint: Endpoint): UnreadyReason | undefined => {
      const { id, nodeId, aliases } = endpoint;
      if (aliases.length === 0 && !balanced.has(endpoint)) return undefined;
      if (state.isDrained(id)) return "drained";
      const trouble = balanced.has(endpoint) ? presence.troubleOf(endpoint) : undefined;
      if (trouble !== undefined) return trouble;
      if (this.#silent.has(nodeId)) return "silent";
      if (before(id) === "silent" && presence.serves(endpoint) !== true) return "silent";
      return balanced.has(endpoint) && presence.serves(endpoint) === false ? "starting" : undefined;
    };
    const items = endpoints.flatMap((endpoint): AbsentEndpoint[] => {
      const reason = reasonOf(endpoint);
      return reason === undefined
        ? []
        : [{ id: endpoint.id, ...(reason !== "silent" && { reason }) }];
    });
    const listed = {
      revision: state.revision,
      items,
      pieces: cutList(items, ({ id }) => id),
      bySpoke: Map.groupBy(items, ({ id }) => state.endpoints.get(id)?.spoke),
    };
    this.#byNetwork.set(networkId, listed);
    return listed;
  }
}
