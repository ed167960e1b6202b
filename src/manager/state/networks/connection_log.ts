/** The switch of a network's connection log. Nothing else of that log is in the state. */
import type { Id } from "../../../base/mod.ts";
import type { Network } from "../../../model/mod.ts";
import type { Tables } from "../tables.ts";

/**
 * Records who has turned the log on, and when. An administrator who asks for a running log takes it over.
 *
 * @param network with its options after the command
 * @param asked the command's own value
 */
export function withLogOrigin(
  { timeMs, limitedCallerId: operatorId }: Tables,
  network: Network,
  asked: boolean | undefined,
): Network {
  const { connectionLog: before, ...rest } = network;
  if (!network.logConnections) return rest;
  if (before === undefined) {
    return { ...rest, connectionLog: { sinceMs: timeMs, ...(operatorId && { operatorId }) } };
  }
  const takesOver = asked === true && operatorId === undefined;
  return takesOver ? { ...rest, connectionLog: { sinceMs: before.sinceMs } } : network;
}

/** Call it when a device comes or goes. Returns the hosts that name devices in their logs. */
export function touchDeviceNames(tables: Tables, networkId: Id): readonly Id[] {
  if (!tables.networks.get(networkId)?.logConnections) return [];
  const index = tables.networkIndex(networkId);
  index.projected = null;
  tables.changedSpokes.add(undefined);
  return [...index.nodes.keys()];
}
