import type { Id } from "../../../base/mod.ts";
import type { PeerPath } from "../../../model/mod.ts";
import { isBefore, siteOf } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { isMeteredMember, type NetworkPair, networkPairKey } from "./check_scope.ts";
import type { Coverage } from "./coverage.ts";
import type { Faults } from "./faults.ts";
import { FarTurns, NearTurns, type TurnGroup } from "./turns.ts";

/** Number of pairs of inherited networks at which a turn takes no further network: all pairs of 26 hosts. */
const INHERITED_PAIRS_PER_TURN = 325;

/** What {@linkcode RoutineChecks} needs. */
export interface RoutineChecksOptions {
  readonly state: () => ClusterState;
  readonly checks: { readonly faults: Faults; readonly coverage: Coverage };
  /** Whether a node's stream is open here: only the leader has any. */
  readonly isConnected: (nodeId: Id) => boolean;
  /** A node's paths to other sites. */
  readonly pathsOf: (nodeId: Id) => readonly PeerPath[];
}

/** Finds the pairs that take turns. Metered hosts take none, and neither do pairs with a fault, which have their retries. */
export class RoutineChecks {
  readonly #options: RoutineChecksOptions;
  readonly #near = new NearTurns();
  readonly #far = new FarTurns();

  constructor(options: RoutineChecksOptions) {
    this.#options = options;
  }

  /** The next turn within sites. A new leader's first turns also have all pairs of the networks that it has inherited. */
  nextNear(): readonly NetworkPair[] {
    const { state, isConnected, checks: { coverage } } = this.#options;
    const inherited: NetworkPair[] = [];
    for (const id of coverage.inherited) {
      if (inherited.length >= INHERITED_PAIRS_PER_TURN) break;
      coverage.inherited.delete(id);
      inherited.push(...this.#groupsOf(id, () => true).flatMap(allPairs));
    }
    const groups = [...state().networks]
      .filter(([, { switchover }]) => !isBefore(switchover?.step, "done"))
      .flatMap(([id]) => this.#groupsOf(id, isConnected));
    return [...inherited, ...this.#near.next(groups, this.#withoutFault())];
  }

  /** The next turn between sites. It has only pairs with traffic, because a check would keep the others from resting. */
  nextFar(): readonly NetworkPair[] {
    const { state, pathsOf } = this.#options;
    const isBusy = (one: Id, other: Id): boolean =>
      pathsOf(one).some(({ nodeId, isIdle }) => nodeId === other && !isIdle);
    const candidates: NetworkPair[] = [];
    for (const one of state().nodes.keys()) {
      // Both ends must say so: a host keeps the path to its relay awake without any traffic.
      const peers = pathsOf(one).filter(({ nodeId, isIdle }) =>
        !isIdle && one < nodeId && isBusy(nodeId, one) && !isMeteredMember(state(), nodeId)
      );
      if (peers.length === 0 || isMeteredMember(state(), one)) continue;
      const own = new Set(state().networksOfNode(one));
      for (const { nodeId } of peers) {
        for (const networkId of state().networksOfNode(nodeId)) {
          if (own.has(networkId)) candidates.push({ networkId, pair: [one, nodeId] });
        }
      }
    }
    return this.#far.next(candidates.filter(this.#withoutFault()));
  }

  #groupsOf(networkId: Id, takesPart: (nodeId: Id) => boolean): readonly TurnGroup[] {
    const state = this.#options.state();
    const isEncrypted = Boolean(state.networks.get(networkId)?.keys);
    const members = state.nodesOfNetwork(networkId)
      .filter((id) => takesPart(id) && !isMeteredMember(state, id)).sort();
    return [...Map.groupBy(members, (id) => siteOf(state.nodes.get(id) ?? {}))]
      .filter(([, nodeIds]) => nodeIds.length > 1)
      .map(([site, nodeIds]) => ({ networkId, site, isEncrypted, nodeIds }));
  }

  #withoutFault(): (pair: NetworkPair) => boolean {
    const { state, checks: { faults } } = this.#options;
    const faulty = new Set(
      [...state().networks.keys()].flatMap((networkId) =>
        faults.of(networkId).map(({ from, to }) => networkPairKey({ networkId, pair: [from, to] }))
      ),
    );
    return (pair) => !faulty.has(networkPairKey(pair));
  }
}

function allPairs({ networkId, nodeIds }: TurnGroup): readonly NetworkPair[] {
  return nodeIds.flatMap((one, at) =>
    nodeIds.slice(at + 1).map((other): NetworkPair => ({ networkId, pair: [one, other] }))
  );
}
