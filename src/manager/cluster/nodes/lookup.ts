import { decodeBase64url, type Id } from "../../../base/mod.ts";
import { spkiHashOf } from "../../../lib/ca/mod.ts";
import type { ManagerRecord, RootExposure } from "../../../model/mod.ts";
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
 * Whether a former manager may have the key of a trusted root. During a rotation, that holds for the earlier roots. The managers that
 * a recovery has discarded count only when the cluster has several managers again: until then a person may restore a backup once more.
 */
export function rootExposureOf(state: ClusterState): RootExposure {
  const { rootHistory: { knownTo, isDue }, authority: { roots: [root = "", ...earlier] } } = state;
  const isKnown = knownTo.length > 0 && (state.generation === 0 || state.managers().length > 1);
  if (isDue || isKnown) return { isRootExposed: true };
  if (earlier.length === 0) return { isRootExposed: false };
  return { isRootExposed: true, unexposedRoot: spkiHashOf(decodeBase64url(root)) };
}
