import { type Id, newId } from "../../../base/mod.ts";
import type { DrainOrder, Endpoint, Node, ReplicaUse } from "../../../model/mod.ts";
import { knowEachOther, Level, spokeOf } from "../../../protocol/mod.ts";
import type { DrainView } from "../../../protocol/schema/mod.ts";
import { patienceForAll } from "./host_questions.ts";
import type { SurveyPorts } from "./prefix_survey.ts";

/**
 * Asks the hosts of a network whether they still use a replica. A host that does not tell may: its kernel goes on without the agent.
 * One that has been silent for long is most likely switched off, and would hold every drain up. It is only named.
 */
export async function findUsers(
  { random, nodes, isReachable, questions, isDead }: SurveyPorts & {
    readonly isDead: (node: Node) => boolean;
  },
  { networkId, ip, spoke }: Endpoint,
  options: Pick<DrainOrder, "resets"> = {},
): Promise<Omit<DrainView, "isDrained">> {
  const { true: dead = [], false: all = [] } = Object.groupBy(
    [...nodes].filter((node) => knowEachOther(spoke, spokeOf(node))),
    (node) => `${isDead(node)}`,
  );
  const asked = all.filter(({ id, facts }) =>
    facts.featureLevel >= Level.services && isReachable(id)
  );
  const uses = new Map<Id, ReplicaUse | null>();
  const orderId = newId(random);
  await questions.ask("drain", {
    nodeIds: asked.map(({ id }) => id),
    orderFor: () => ({ orderId, networkId, ip, ...options }),
    patienceMs: patienceForAll(asked.length),
    onReport: (nodeId, { use }) => uses.set(nodeId, use),
  });
  const hosts = all.map(({ id }) => ({ nodeId: id, use: uses.get(id) ?? null }))
    .filter(({ use }) => use === null || use.isChosen || use.connections > 0);
  return { hosts, ...(dead.length > 0 && { silentNodes: dead.map(({ id }) => id) }) };
}
