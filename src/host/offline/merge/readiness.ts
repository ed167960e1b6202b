/** Puts into a projection what hosts say of the readiness of their own endpoints. Pure. */
import { type Id, isSameJson, itemOf } from "../../../base/mod.ts";
import type { AbsentEndpoint, Projection, WorkloadVerdict } from "../../../model/mod.ts";
import {
  absenceOf,
  checkKeysIn,
  checkTroublesOf,
  endpointsOfNodes,
  readinessRecordOf,
} from "../../../protocol/mod.ts";
import type { HostStatements, StatedPlaces } from "../statement/statement.ts";

/**
 * A host's word replaces the leader's, but it cannot undo a drain. Of a check that the host does not mention, the leader's word
 * holds. Where they agree, it is the same object.
 *
 * @param leader the projection before hosts have named their endpoints
 */
export function withReadiness(
  projection: Projection,
  leader: Pick<Projection, "networks">,
  own: readonly WorkloadVerdict[],
  statements: HostStatements,
): Projection {
  const { absent = [], networks, node } = projection;
  if (absent.length + own.length + statements.size === 0) return projection;
  const byId = new Map<Id, AbsentEndpoint>(absent.map((one) => [one.id, one]));
  const ownWord: Pick<StatedPlaces, "unready" | "verdicts"> = { unready: [], verdicts: own };
  for (const network of networks) {
    const keysOf = checkKeysIn(network.services);
    const granted = leader.networks.find(({ id }) => id === network.id)?.endpoints;
    for (const endpoint of endpointsOfNodes(network.endpoints, [node.id, ...statements.keys()])) {
      const { id, nodeId } = endpoint;
      const word = nodeId === node.id ? ownWord : statements.get(nodeId)?.places;
      if (!word) continue;
      const [told, isAbout] = [byId.get(id), (one: { readonly id: Id }): boolean => one.id === id];
      const verdict = word.verdicts?.find(isAbout);
      const checks = checkTroublesOf(keysOf(endpoint), verdict, (key) => {
        const known = granted && itemOf(granted, id);
        if (word.verdicts && !(known && keysOf(known).includes(key))) return "unchecked";
        return told?.checks?.find(({ check }) => check === key)?.state ?? "ready";
      });
      const ofLeader = readinessRecordOf(told);
      const ofHost = word.verdicts
        ? { verdict: verdict?.reason }
        : readinessRecordOf(word.unready?.find(isAbout));
      const { isDrained = false } = ofLeader;
      const record = word.unready === null ? ofLeader : { isDrained, ...ofHost };
      const entry = absenceOf(id, { ...record, checks });
      if (entry === undefined) byId.delete(id);
      else byId.set(id, entry);
    }
  }
  const merged = [...byId.values()];
  return isSameJson(merged, absent) ? projection : { ...projection, absent: merged };
}
