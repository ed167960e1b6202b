import type { Id } from "../../../base/mod.ts";
import type { ManagerRecord } from "../../../model/mod.ts";
import type { ClusterState } from "../../state/mod.ts";

/** Where the managers of the cluster listen, and their keys. */
export function managerAddresses(state: ClusterState): ManagerRecord[] {
  return state.managers()
    .map((node) => ({
      id: node.id,
      address: node.facts.controlAddress,
      keys: node.certificates.map(({ spkiHash }) => spkiHash),
      ...((node.publicAddresses?.length ?? 0) > 0 && { publicAddresses: node.publicAddresses }),
    }));
}

/** The hostname of a member, or its id. */
export function hostnameOf(state: ClusterState, nodeId: Id): string {
  return state.nodes.get(nodeId)?.facts.hostname ?? nodeId;
}

/**
 * Whether a former manager may have the key of a trusted root. The managers that a recovery has discarded count only
 * when the cluster has several managers again: until then a person may restore a backup once more.
 */
export function isRootExposed(state: ClusterState): boolean {
  const { rootHistory: { knownTo, isDue }, authority, generation } = state;
  if (isDue || authority.roots.length > 1) return true;
  return knownTo.length > 0 && (generation === 0 || managerAddresses(state).length > 1);
}
