import { type Id, newId } from "../../../base/mod.ts";
import type { Endpoint, ReplicaUse } from "../../../model/mod.ts";
import { knowEachOther, Level, spokeOf } from "../../../protocol/mod.ts";
import type { DrainView } from "../../../protocol/schema/mod.ts";
import { patienceForAll } from "./host_questions.ts";
import type { SurveyPorts } from "./prefix_survey.ts";

/** Asks the hosts of a network whether they still use a replica. A host that does not tell may: its kernel goes on without the agent. */
export async function findUsers(
  { random, nodes, isReachable, questions }: SurveyPorts,
  { networkId, ip, spoke }: Endpoint,
): Promise<DrainView["hosts"]> {
  const all = [...nodes].filter((node) => knowEachOther(spoke, spokeOf(node)));
  const asked = all.filter(({ id, facts }) =>
    facts.featureLevel >= Level.services && isReachable(id)
  );
  const uses = new Map<Id, ReplicaUse | null>();
  const orderId = newId(random);
  await questions.ask("drain", {
    nodeIds: asked.map(({ id }) => id),
    orderFor: () => ({ orderId, networkId, ip }),
    patienceMs: patienceForAll(asked.length),
    onReport: (nodeId, { use }) => uses.set(nodeId, use),
  });
  return all.map(({ id }) => ({ nodeId: id, use: uses.get(id) ?? null }))
    .filter(({ use }) => use === null || use.isChosen || use.connections > 0);
}
