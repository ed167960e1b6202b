/**
 * A link silently drops packets above its MTU, so a lowered MTU would freeze the connections of a host that lags. As in a
 * switchover, hosts first lower only what they send. Their links follow when the leader has a confirmation from all of them.
 */
import type { Network } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { Decide } from "../decision.ts";
import type { Tables } from "../tables.ts";

/** The updated network, with the reduction that its change of the MTU begins, restarts or ends. */
export function withMtuReduction(
  tables: Tables,
  before: Network,
  updated: Network,
  revision: number,
): Network {
  if (tables.level < Level.tenants || updated.mtuBytes === before.mtuBytes) return updated;
  const { mtuReduction, ...network } = updated;
  const formerMtuBytes = mtuReduction ? mtuReduction.formerMtuBytes : before.mtuBytes;
  const isLower = (network.mtuBytes ?? Infinity) < (formerMtuBytes ?? Infinity);
  const hasPeers = tables.networkIndex(network.id).nodes.size > 1;
  return isLower && hasPeers ? { ...network, mtuReduction: { formerMtuBytes, revision } } : network;
}

/** The network keeps its revision: no client can see this change, so it must not fail a conditional request. */
export const confirmMtu: Decide<"network.confirm-mtu"> = (tables, { id, revision }) => {
  const before = tables.networks.get(id);
  if (before?.mtuReduction?.revision !== revision) return { value: {} };
  return {
    commit: () => {
      const { mtuReduction: _, ...network } = before;
      tables.putNetwork(network);
      return { value: {}, touched: { nodes: tables.networkIndex(id).nodes.keys() } };
    },
  };
};
