import { type Id, isSameJson } from "../../../../base/mod.ts";
import type { Endpoint, NodeReport, WorkloadVerdict } from "../../../../model/mod.ts";
import { checkKeysIn, Level } from "../../../../protocol/mod.ts";
import { type ClusterState, endpointsOn } from "../../../state/mod.ts";

/** Maximum number of verdicts in one command. */
const MAX_STORED = 256;

/**
 * What hosts have said of their workloads. A verdict holds until its own host gives a newer one, so the state keeps it for the next
 * leader. Clients do not wait for that write: until it is done, a new leader has the verdict before, as if the report were late.
 */
export class Verdicts {
  readonly #state: () => ClusterState;
  readonly #store: (verdicts: readonly WorkloadVerdict[]) => Promise<unknown>;
  /** By node and endpoint. A node is missing until it has spoken in this leadership. */
  readonly #said = new Map<Id, ReadonlyMap<Id, WorkloadVerdict>>();
  readonly #unstored = new Map<Id, WorkloadVerdict>();
  #isStoring = false;

  constructor(
    state: () => ClusterState,
    store: (verdicts: readonly WorkloadVerdict[]) => Promise<unknown>,
  ) {
    this.#state = state;
    this.#store = store;
  }

  of({ id, nodeId }: Pick<Endpoint, "id" | "nodeId">): WorkloadVerdict | undefined {
    const said = this.#said.get(nodeId);
    return said === undefined ? this.#state().verdictOf(id) : said.get(id);
  }

  /** Takes a report. A check of which it says nothing keeps its result. */
  take(nodeId: Id, { verdicts, unready, applied, facts }: NodeReport): void {
    // A host that does not know the format level yet sends neither list. One of release 0.4.0 does the same when all is well.
    const isOlder = facts.featureLevel < Level.spokes && applied !== null;
    const told: readonly WorkloadVerdict[] | undefined = verdicts ?? unready ??
      (isOlder ? [] : undefined);
    if (told === undefined) return;
    const state = this.#state();
    const byId = new Map(told.map((one) => [one.id, one]));
    const next = new Map<Id, WorkloadVerdict>();
    for (
      const [networkId, own] of Map.groupBy(endpointsOn(state, nodeId), (one) => one.networkId)
    ) {
      const keysOf = checkKeysIn(state.services(networkId));
      for (const endpoint of own) {
        const { reason, checks: results = [] } = byId.get(endpoint.id) ?? {};
        const known = [...results, ...this.of(endpoint)?.checks ?? []];
        // In `unready`, a check that has failed is the reason for all.
        const checks = keysOf(endpoint).flatMap((check) =>
          verdicts === undefined
            ? { check, state: "ready" as const }
            : known.find((one) => one.check === check) ?? []
        );
        if (reason === undefined && checks.length === 0) continue;
        const { id } = endpoint;
        next.set(id, { id, ...(reason && { reason }), ...(checks.length > 0 && { checks }) });
      }
    }
    this.#said.set(nodeId, next);
  }

  /** Notes what the state should have of an endpoint. So a lone container's start costs no write. */
  keep(endpoint: Endpoint, { isBalanced }: { readonly isBalanced: boolean }): void {
    const [{ id }, state] = [endpoint, this.#state()];
    const wanted = isBalanced ? this.of(endpoint) : undefined;
    if (state.level < Level.spokes || isSameJson(wanted, state.verdictOf(id))) {
      this.#unstored.delete(id);
    } else this.#unstored.set(id, wanted ?? { id });
  }

  /** Writes what the state lacks, unless a write is under way. */
  store(): void {
    if (this.#isStoring || this.#unstored.size === 0) return;
    const some = this.#unstored.values().take(MAX_STORED).toArray();
    this.#isStoring = true;
    this.#store(some).then(() => {
      for (const one of some) if (this.#unstored.get(one.id) === one) this.#unstored.delete(one.id);
    }, () => {
      // The next call tries again.
    }).finally(() => this.#isStoring = false);
  }

  forget(nodeId: Id): void {
    this.#said.delete(nodeId);
  }
}
