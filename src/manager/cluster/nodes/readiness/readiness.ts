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
  WorkloadVerdict,
} from "../../../../model/mod.ts";
import {
  absenceOf,
  checkTroublesOf,
  readinessIn,
  readinessRecordOf,
  type Spoke,
  spokeOf,
} from "../../../../protocol/mod.ts";
import { type ClusterState, hasAliases, servedPorts } from "../../../state/mod.ts";
import type { Presence } from "../presence.ts";
import { type AbsenceList, Absences, type EndpointStanding, NO_ABSENCES } from "./absences.ts";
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

/**
 * The one place where the leader judges endpoints: which are not ready, and which serve ingress ports. It belongs to one leadership.
 *
 * A host that comes back may have lost its workloads, so each endpoint stays absent until the host reports its workload.
 * What a host says of a workload is passed on only if clients have a choice, so a lone container's start costs nothing.
 */
export class Readiness {
  readonly #options: ReadinessOptions;
  readonly #byNetwork = new Map<Id, Absences>();
  /** What each node has last said of its workloads. */
  readonly #said = new Map<Id, unknown>();
  readonly #verdicts: Verdicts;
  #silent = new Set<Id>();
  #serving: ReadonlySet<string>;
  #cancel: Cancel | null = null;

  constructor(options: ReadinessOptions) {
    this.#options = options;
    this.#verdicts = new Verdicts(options.state, async (verdicts) => {
      await options.store(verdicts);
      // Their hosts may have said something else meanwhile.
      for (const { id } of verdicts) {
        this.#byNetwork.get(options.state().endpoints.get(id)?.networkId ?? "")?.touch(
          "endpoint",
          id,
        );
      }
    });
    this.#serving = this.#findServing(null);
    this.begin();
  }

  /** Call it when endpoints may have been added. Without aliases, services and ingress ports, no timer runs. */
  begin(): void {
    const { clock, state } = this.#options;
    if (this.#cancel !== null || !(hasAliases(state()) || servedPorts(state()).length > 0)) return;
    this.#cancel = clock.schedule(untilBeatMs(clock, LOOK_MS), () => this.#look());
  }

  /** The endpoints of one network that are not ready. */
  on(networkId: Id): AbsenceList {
    const state = this.#options.state();
    return this.#hasLists(state) ? this.#absencesOn(networkId).update(state) : NO_ABSENCES;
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
    if (!this.#hasLists(state)) return false;
    const networkIds = new Set<Id>();
    for (const nodeId of nodeIds) {
      for (const networkId of state.networksOfNode(nodeId)) {
        networkIds.add(networkId);
        this.#absencesOn(networkId).touch("node", nodeId);
      }
    }
    let hasChanged = false;
    for (const networkId of networkIds) {
      const absences = this.#absencesOn(networkId);
      absences.update(state);
      const changed = absences.takeNews();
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

  /** Without any, no list follows what hosts say. */
  #hasLists(state: ClusterState): boolean {
    if (!hasAliases(state)) this.#byNetwork.clear();
    return hasAliases(state);
  }

  #absencesOn(networkId: Id): Absences {
    return this.#byNetwork.getOrInsertComputed(
      networkId,
      () => new Absences(networkId, (endpoint, standing) => this.#judge(endpoint, standing)),
    );
  }

  #judge(
    endpoint: Endpoint,
    { isBalanced, checkKeys, before }: EndpointStanding,
  ): AbsentEndpoint | undefined {
    const { id, nodeId, aliases } = endpoint;
    this.#verdicts.keep(endpoint, { isBalanced });
    if (aliases.length === 0 && !isBalanced) return undefined;
    const verdict = isBalanced ? this.#verdicts.of(endpoint) : undefined;
    const serves = this.#options.presence.serves(endpoint);
    return absenceOf(id, {
      isDrained: this.#options.state().isDrained(id),
      verdict: verdict?.reason,
      isSilent: this.#silent.has(nodeId) ||
        (readinessRecordOf(before).isSilent === true && serves !== true),
      lacksWorkload: isBalanced && serves === false,
      checks: isBalanced ? checkTroublesOf(checkKeys, verdict) : [],
    });
  }
}
