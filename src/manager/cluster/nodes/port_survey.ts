import { newId, oneLine, safeLogLine } from "../../../base/mod.ts";
import type { PortOrder, PortSurvey } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { patienceForAll } from "./host_questions.ts";
import type { SurveyPorts } from "./prefix_survey.ts";

/** Asks the hosts that open ingress ports whether other programs have these. It skips disconnected hosts and those of earlier releases. */
export async function surveyPorts(
  { random, nodes, isReachable, questions }: SurveyPorts,
  ports: PortOrder["ports"],
): Promise<PortSurvey> {
  const silent = new Map(
    [...nodes].filter(({ id, isSpoke, facts }) =>
      !isSpoke && facts.gateway === "ok" && facts.featureLevel >= Level.tenants && isReachable(id)
    ).map(({ id, facts }) => [id, facts.hostname]),
  );
  const order = { orderId: newId(random), ports };
  const conflicts: PortSurvey["conflicts"][number][] = [];
  await questions.ask("ports", {
    nodeIds: [...silent.keys()],
    orderFor: () => order,
    patienceMs: patienceForAll(silent.size),
    onReport: (nodeId, report) => {
      const hostname = silent.get(nodeId) ?? nodeId;
      silent.delete(nodeId);
      for (const { index, holder } of report.conflicts) {
        // A compromised worker must not control the operator's terminal.
        conflicts.push({ index, hostname, holder: oneLine(safeLogLine(holder)) });
      }
    },
  });
  return {
    conflicts: conflicts.sort((one, other) => one.hostname.localeCompare(other.hostname)),
    silent: [...silent.values()].sort(),
  };
}
