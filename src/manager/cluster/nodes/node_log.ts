import { newId, oneLine, safeLogLine } from "../../../base/mod.ts";
import type { Node, NodeLog } from "../../../model/mod.ts";
import { Level, QUESTIONS } from "../../../protocol/mod.ts";
import type { SurveyPorts } from "./prefix_survey.ts";

/** Asks a node for the last lines of its log. The leader stores none of them. */
export async function fetchLog(
  { random, isReachable, questions }: Omit<SurveyPorts, "nodes">,
  { id, facts }: Node,
  tail: number,
): Promise<NodeLog | { readonly problem: string }> {
  if (facts.featureLevel < Level.unattended) {
    return { problem: "the node must be upgraded to 0.7.0 or later" };
  }
  if (!isReachable(id)) return { problem: "the node is not connected to the leader" };
  const order = { orderId: newId(random), tail };
  const report = await questions.askOne(id, "log", order, QUESTIONS.log.reportMs);
  if (report === null) return { problem: "the request timed out. Try again with fewer lines" };
  // A compromised worker must not control the operator's terminal.
  if (report.problem !== undefined) return { problem: oneLine(safeLogLine(report.problem)) };
  const lines = report.lines.map((line) => safeLogLine(line).replaceAll("\n", "\\n"));
  return { lines, truncated: report.truncated };
}
