import { type Id, newId, type Random } from "../../../base/mod.ts";
import type { ClosingPrefix, Node } from "../../../model/mod.ts";
import { type HostUse, Level } from "../../../protocol/mod.ts";
import { type HostQuestions, patienceForAll } from "./host_questions.ts";

/** What {@linkcode surveyPrefixes} needs. */
export interface SurveyPorts {
  readonly random: Random;
  readonly nodes: Iterable<Node>;
  /** Whether an order would reach the node. */
  readonly isReachable: (nodeId: Id) => boolean;
  readonly questions: HostQuestions;
}

/** Asks the hosts that have prefixes what they would lose. A host that is away or of an earlier release holds nothing up, and has no say. */
export async function surveyPrefixes(
  { random, nodes, isReachable, questions }: SurveyPorts,
  prefixesFor: (nodeId: Id) => readonly ClosingPrefix[],
): Promise<readonly HostUse[]> {
  const hostnames = new Map(
    [...nodes].filter(({ id, facts }) => facts.featureLevel >= Level.edge && isReachable(id))
      .filter(({ id }) => prefixesFor(id).length > 0)
      .map(({ id, facts }) => [id, facts.hostname]),
  );
  const orderId = newId(random);
  const found: HostUse[] = [];
  await questions.ask("survey", {
    nodeIds: [...hostnames.keys()],
    orderFor: (nodeId) => ({ orderId, prefixes: prefixesFor(nodeId) }),
    patienceMs: patienceForAll(hostnames.size),
    onReport: (nodeId, { uses }) =>
      found.push(...uses.map((use) => ({ ...use, hostname: hostnames.get(nodeId) ?? nodeId }))),
  });
  return found.sort((one, other) => one.hostname.localeCompare(other.hostname));
}
