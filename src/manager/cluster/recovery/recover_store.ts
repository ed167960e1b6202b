import { type Clock, encodeBase64url, type Id, newId, type Random } from "../../../base/mod.ts";
import type { CommandBodies, Outcome, RecoveryReport } from "../../../model/mod.ts";
import { isEncryptedNetwork, Level } from "../../../protocol/mod.ts";
import {
  type ClusterState,
  decodeEntry,
  encodeSnapshot,
  propose,
  valueOf,
} from "../../state/mod.ts";
import { createStore, type DataKeySource, salvageStore } from "../../store/mod.ts";
import { ClusterMachine } from "../cluster_machine.ts";
import { RejectedError } from "../rejected_error.ts";

/** What {@linkcode recoverStore} needs. */
export interface RecoverStoreOptions extends DataKeySource {
  /** The store of a manager whose cluster has lost its quorum for good; no process has it open. */
  readonly from: string;
  /** Where the new store is made; null: a dry run. */
  readonly to: string | null;
  /** The manager's id. */
  readonly nodeId: Id;
  /** Time. */
  readonly clock: Clock;
  /** Randomness. */
  readonly random: Random;
}

/**
 * Makes the store for a new incarnation of the cluster, with this manager alone, from all that its disk
 * has. The old store is not changed.
 *
 * @throws {DataLostError} when the disk has lost entries or votes that this manager had acknowledged
 * @throws {RejectedError} when this node is not a manager in it
 */
export function recoverStore(options: RecoverStoreOptions): RecoveryReport {
  const { from, to, nodeId, clock, random, lockedKeys } = options;
  const machine = new ClusterMachine();
  const { uncommitted } = salvageStore({ directory: from, machine, random, lockedKeys });
  if (!machine.state.exists) {
    const message =
      "This manager's disk holds no cluster state: it joined but never heard from a leader. " +
      "Use a different manager, or a backup";
    throw new RejectedError({ code: "no-cluster", message });
  }
  const begin = { to, memberId: nodeId, clock, random, lockedKeys };
  const recovery = beginAnew(machine.state, begin, { keep: nodeId });
  return { ...recovery, uncommitted };
}

/** What {@linkcode beginAnew} needs. */
export interface BeginAnewOptions
  extends Pick<RecoverStoreOptions, "to" | "clock" | "random" | "lockedKeys"> {
  /** The only voter. */
  readonly memberId: Id;
}

/**
 * Brings the state into its next incarnation, and makes a store that begins with a snapshot of it.
 *
 * Why not a snapshot of the old state, with the command as the next entry? The discarded secrets would stay
 * on the disk and be sent to each new manager. And an agent too old to know the command would reach a
 * different state.
 *
 * @throws {RejectedError} when the state rejects it; then no store is made
 */
export function beginAnew(
  state: ClusterState,
  { to, memberId, clock, random, lockedKeys }: BeginAnewOptions,
  manager: Pick<CommandBodies["cluster.recover"], "keep" | "node">,
): Omit<RecoveryReport, "uncommitted"> {
  const before = describe(state);
  const encrypted = [...state.networks.values()].filter(({ keys }) => keys !== null);
  const { steadyMs } = state.now;
  const incarnation = newId(random);
  const secrets = encrypted.map(() => encodeBase64url(random.bytes(32)));
  const proposal = propose(state, {
    kind: "cluster.recover",
    body: { ...manager, incarnation, secrets },
  }, {
    requestId: newId(random),
    principal: `manager:${memberId}`,
    bodyHash: incarnation,
    from: steadyMs,
    at: clock.nowMs(),
    steadyMs,
  });
  if ("rejection" in proposal) throw new RejectedError(proposal.rejection);
  const { removed, removedEndpoints, removedTokens, rekeyed, generation } = valueOf(
    "cluster.recover",
    doneOf(state.apply(decodeEntry(proposal.entry)).outcome),
  );
  const rulesOf = [...state.networks.values()]
    .filter(({ id }) => state.rules(id) !== before.rules.get(id)).map(({ name }) => name).sort();
  if (to !== null) {
    createStore({
      directory: to,
      incarnation,
      random,
      lockedKeys,
      founder: memberId,
      snapshot: encodeSnapshot(state),
    });
  }
  return {
    clusterId: state.clusterId,
    incarnation: { generation, id: incarnation },
    kept: {
      revision: before.revision,
      writtenAtMs: before.writtenAtMs,
      nodes: state.nodes.size,
      networks: state.networks.size,
      endpoints: state.endpoints.size,
    },
    discarded: {
      managers: removed.map((id) => before.hostnames.get(id) ?? id).sort(),
      endpoints: removedEndpoints,
      tokens: removedTokens,
      ...(before.operators.length > 0 && { operators: before.operators }),
      ...(before.devices > 0 && { devices: before.devices }),
      ...(rulesOf.length > 0 && { rulesOf }),
    },
    rekeyed,
    ...describeCleartextRisk(state, memberId),
    ...(state.autolock.lockKey !== null && { hasAutolock: true }),
  };
}

/** Only the hosts know whether a plain network was encrypted after this state was written. */
function describeCleartextRisk(
  { networks, nodes }: ClusterState,
  managerId: Id,
): Pick<RecoveryReport, "plainNetworks" | "outdatedHosts"> {
  const plainNetworks = [...networks.values()].filter((network) => !isEncryptedNetwork(network))
    .map(({ name }) => name).sort();
  if (plainNetworks.length === 0) return {};
  const outdatedHosts = [...nodes.values()]
    .filter(({ id, facts }) => id !== managerId && facts.featureLevel < Level.unattended)
    .map(({ facts }) => facts.hostname).sort();
  return { plainNetworks, ...(outdatedHosts.length > 0 && { outdatedHosts }) };
}

function describe(state: ClusterState) {
  return {
    revision: state.revision,
    writtenAtMs: state.timeMs,
    operators: [...state.operators.values()].map(({ name }) => name).sort(),
    devices: [...state.devices.values()].reduce((sum, { size }) => sum + size, 0),
    rules: new Map([...state.networks.keys()].map((id) => [id, state.rules(id)])),
    hostnames: new Map([...state.nodes.values()].map(({ id, facts }) => [id, facts.hostname])),
  };
}

/** @throws {RejectedError} when it is a rejection */
function doneOf(outcome: Outcome) {
  if (outcome.ok) return outcome.value;
  throw new RejectedError(outcome.rejection);
}
