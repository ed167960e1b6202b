import {
  type Cancel,
  type Clock,
  cutList,
  type Id,
  isSameJson,
  type Piece,
  untilBeatMs,
} from "../../../../base/mod.ts";
import type {
  AbsentEndpoint,
  Endpoint,
  NodeReport,
  UnreadyReason,
  WorkloadVerdict,
} from "../../../../model/mod.ts";
import {
  absenceOf,
  balancedAmong,
  checkKeysIn,
  checkTroublesOf,
  generalReasonOf,
  readinessIn,
  type Spoke,
  spokeOf,
} from "../../../../protocol/mod.ts";
import { type ClusterState, hasAliases, servedPorts } from "../../../state/mod.ts";
import type { Presence } from "../presence.ts";
import { findServing } from "./serving_endpoints.ts";
import { Verdicts } from "./verdicts.ts";

/** How often the hosts are looked at. No event says that one has become silent. */
const LOOK_MS = 1_000;

/** What {@linkcode Readiness} needs. */
export interface ReadinessOptions {
  readonly clock: Clock;
  readonly presence: Presence;
  /** The state as it is now. */
  readonly state: () => ClusterState;
  /** Writes verdicts into the log. */
  readonly store: (verdicts: readonly WorkloadVerdict[]) => Promise<unknown>;
  /** Called when a list has changed, although the state has not. It gets the hosts that see that. */
  readonly onChange: (nodeIds: Iterable<Id>) => void;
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
 * The one place where the leader judges endpoints: which are not ready, and which serve ingress ports. It belongs to one leadership.
 *
 * A host that comes back may have lost its workloads, so each endpoint stays absent until the host reports its workload.
 * What a host says of a workload is passed on only if clients have a choice, so a lone container's start costs nothing.
 */
export class Readiness {
  readonly #options: ReadinessOptions;
  readonly #byNetwork = new Map<Id, Listed>();
  /** What each node has last said of its workloads. */
  readonly #said = new Map<Id, unknown>();
  readonly #verdicts: Verdicts;
  #silent = new Set<Id>();
  #serving: ReadonlySet<string>;
  #cancel: Cancel | null = null;

  constructor(options: ReadinessOptions) {
    this.#options = options;
    this.#verdicts = new Verdicts(options.state, options.store);
    this.#serving = this.#findServing(null);
    this.begin();
  }

  /** Call it when endpoints may have been added. Without aliases, services and ingress ports, no timer runs. */
  begin(): void {
    const { clock, state } = this.#options;
    if (this.#cancel !== null || !(hasAliases(state()) || servedPorts(state()).length > 0)) return;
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

  /** The endpoints that get new connections to ingress ports, by `servingKey`. The same object until it changes. */
  get serving(): ReadonlySet<string> {
    return this.#serving;
  }

  /** Brings {@linkcode serving} up to date. */
  lookAtPorts(): void {
    const [before, after] = [this.#serving, this.#findServing(this.#serving)];
    if (before.size === after.size && before.isSubsetOf(after)) return;
    this.#serving = after;
    this.#options.onChange(this.#options.state().hubHosts);
  }

  /** Call it when the presence has a node's report. */
  heard(nodeId: Id, report: NodeReport): void {
    const { attached, unready, verdicts, applied } = report;
    // A host of release 0.4.0 says nothing new when it passes a new check.
    const said = [attached, verdicts ?? [unready ?? null, applied], applied === null];
    if (!this.#silent.delete(nodeId) && isSameJson(said, this.#said.get(nodeId))) return;
    this.#said.set(nodeId, said);
    this.#verdicts.take(nodeId, report);
    if (this.#listAgain([nodeId])) this.lookAtPorts();
    this.#verdicts.store();
  }

  forget(nodeId: Id): void {
    this.#said.delete(nodeId);
    this.#verdicts.forget(nodeId);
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
    this.lookAtPorts();
    this.#verdicts.store();
  }

  #findServing(before: ReadonlySet<string> | null): ReadonlySet<string> {
    const state = this.#options.state();
    return findServing(servedPorts(state), {
      presence: this.#options.presence,
      readinessOn: (networkId) => readinessIn({ absent: this.on(networkId).items }),
      isOut: (one) => state.isDrained(one.id) || this.#verdicts.of(one)?.reason !== undefined,
    }, before);
  }

  /** @returns whether a list has changed */
  #listAgain(nodeIds: readonly Id[]): boolean {
    const state = this.#options.state();
    if (!hasAliases(state)) return false;
    let hasChanged = false;
    for (const networkId of new Set(nodeIds.flatMap((id) => state.networksOfNode(id)))) {
      const before: Listed["bySpoke"] = this.#byNetwork.get(networkId)?.bySpoke ?? new Map();
      const after = this.#list(networkId).bySpoke;
      const changed = new Set(
        [...before.keys(), ...after.keys()].filter((one) =>
          !isSameJson(before.get(one), after.get(one))
        ),
      );
      if (changed.size === 0) continue;
      hasChanged = true;
      const sees = (spoke: Spoke): boolean =>
        spoke === undefined || changed.has(undefined) || changed.has(spoke);
      this.#options.onChange(
        state.nodesOfNetwork(networkId).filter((id) => sees(spokeOf(state.nodes.get(id)))),
      );
    }
    return hasChanged;
  }

  #list(networkId: Id): Listed {
    const { presence } = this.#options;
    const state = this.#options.state();
    const endpoints = state.endpointsOf(networkId);
    const services = state.services(networkId);
    const [balanced, keysOf] = [balancedAmong(endpoints, services), checkKeysIn(services)];
    const before = new Map(this.#byNetwork.get(networkId)?.items.map((one) => [one.id, one]));
    const reasonOf = (endpoint: Endpoint): UnreadyReason | undefined => {
      const { id, nodeId, aliases } = endpoint;
      if (aliases.length === 0 && !balanced.has(endpoint)) return undefined;
      if (state.isDrained(id)) return "drained";
      const trouble = balanced.has(endpoint) ? this.#verdicts.of(endpoint)?.reason : undefined;
      if (trouble !== undefined) return trouble;
      if (this.#silent.has(nodeId)) return "silent";
      if (generalReasonOf(before.get(id)) === "silent" && presence.serves(endpoint) !== true) {
        return "silent";
      }
      return balanced.has(endpoint) && presence.serves(endpoint) === false ? "starting" : undefined;
    };
    const items = endpoints.flatMap((endpoint) => {
      const isBalanced = balanced.has(endpoint);
      this.#verdicts.keep(endpoint, { isBalanced });
      const checks = isBalanced
        ? checkTroublesOf(keysOf(endpoint), this.#verdicts.of(endpoint))
        : [];
      return absenceOf(endpoint.id, reasonOf(endpoint), checks) ?? [];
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
