/**
 * The sizes beyond which a leader takes nothing more. They are checked before a command goes into the log, and never when it is
 * applied. So a cluster keeps all that it has, and managers of different versions agree on each entry.
 */
import type { Command } from "../../../model/mod.ts";
import { reject } from "../rejected.ts";
import type { Tables } from "../tables.ts";

/** Maximum number of workers. Managers do not count: a lost one must always be replaceable. */
export const MAX_WORKERS = 10_000;
/** Maximum number of the hubs' hosts on one network. The leader tells each of them of every change there. */
export const MAX_NETWORK_HOSTS = 3_000;
/** Maximum number of all hosts on one network. Each is a peer of the hubs' hosts. */
export const MAX_NETWORK_HOSTS_WITH_SPOKES = 5_000;

/** @throws {Rejected} `quota-exceeded` when the command would add a worker or a host beyond these limits */
export function requireWithinSizes(tables: Tables, { kind, body }: Command): void {
  if (kind === "node.join") {
    const { role, certificate } = body.node;
    const isNew = role === "worker" && !tables.nodeBySpki.has(certificate.spkiHash);
    if (!isNew || tables.nodes.size - tables.managers.size < MAX_WORKERS) return;
    reject(
      "quota-exceeded",
      `The cluster has reached its limit of ${MAX_WORKERS} workers. ` +
        "Remove hosts that are gone (agent node rm), or create a second cluster",
    );
  }
  if (kind !== "endpoints.create") return;
  for (const [networkId, added] of Map.groupBy(body.endpoints, ({ networkId }) => networkId)) {
    const network = tables.networks.get(networkId);
    if (network === undefined) continue;
    const { nodes } = tables.networkIndex(networkId);
    const newHosts = new Set(added.map(({ nodeId }) => nodeId).filter((id) => !nodes.has(id)));
    if (newHosts.size === 0 || nodes.size + newHosts.size <= MAX_NETWORK_HOSTS) continue;
    const all = [...nodes.keys(), ...newHosts];
    const ofHubs = all.filter((id) => tables.spokeOfNode(id) === undefined);
    const most = ofHubs.length > MAX_NETWORK_HOSTS
      ? MAX_NETWORK_HOSTS
      : MAX_NETWORK_HOSTS_WITH_SPOKES;
    if (all.length <= most) continue;
    reject(
      "quota-exceeded",
      `The network ${network.name} is limited to ${most} hosts. ` +
        "Use a host that is already on it, or create another network",
    );
  }
}
