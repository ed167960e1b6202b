import { newId, oneLine, safeLogLine } from "../../../base/mod.ts";
import type { PortOrder, PortSurvey } from "../../../model/mod.ts";
import { Level, MAX_SERVICE_ITEMS } from "../../../protocol/mod.ts";
import { patienceForAll } from "./host_questions.ts";
import type { SurveyPorts } from "./prefix_survey.ts";

/** Asks the hosts that open ingress ports whether other programs have these. It skips disconnected hosts and those of earlier releases. */
export async function surveyPorts(
  { random, nodes, isReachable, questions }: SurveyPorts,
  ports: PortOrder["ports"],
): Promise<PortSurvey> {
  const hostnames = new Map(
    [...nodes].filter(({ id, isSpoke, facts }) =>
      !isSpoke && facts.gateway === "ok" && facts.featureLevel >= Level.tenants && isReachable(id)
    ).map(({ id, facts }) => [id, facts.hostname]),
  );
  const conflicts: PortSurvey["conflicts"][number][] = [];
  const silent = new Set<string>();
  // A host ignores a question with more ports than MAX_SERVICE_ITEMS.
  const askFrom = async (first: number): Promise<void> => {
    const order = { orderId: newId(random), ports: ports.slice(first, first + MAX_SERVICE_ITEMS) };
    const awaited = new Map(hostnames);
    await questions.ask("ports", {
      nodeIds: [...awaited.keys()],
      orderFor: () => order,
      patienceMs: patienceForAll(awaited.size),
      onReport: (nodeId, report) => {
        const hostname = hostnames.get(nodeId) ?? nodeId;
        awaited.delete(nodeId);
        for (const { index, holder } of report.conflicts) {
          // A compromised worker must not control the operator's terminal.
          conflicts.push({ index: first + index, hostname, holder: oneLine(safeLogLine(holder)) });
        }
      },
    });
    for (const hostname of awaited.values()) silent.add(hostname);
  };
  await Promise.all([...ports.keys()].filter((at) => at % MAX_SERVICE_ITEMS === 0).map(askFrom));
  return {
    conflicts: conflicts.sort((one, other) => one.hostname.localeCompare(other.hostname)),
    silent: [...silent].sort(),
  };
}
