import { type Id, newId } from "../../../base/mod.ts";
import type { DeviceQuestion, DeviceReport, Node } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { SurveyPorts } from "./prefix_survey.ts";

/** Asks a node about a network's tunnel. A missing answer is a problem, never a success. */
export async function askDeviceHost(
  { random, isReachable, questions }: Omit<SurveyPorts, "nodes">,
  { id, facts }: Node,
  question: DeviceQuestion & { readonly networkId: Id },
  timeoutMs: number,
): Promise<Pick<DeviceReport, "problem" | "devices">> {
  if (facts.featureLevel < Level.unattended) return { problem: "its agent is older than 0.7.0" };
  if (!isReachable(id)) return { problem: "it is not connected to the leader" };
  const order = { ...question, orderId: newId(random) };
  return await questions.askOne(id, "devices", order, timeoutMs) ??
    { problem: "the request timed out" };
}
