import { type Frame, messageOf } from "../../base/mod.ts";
import { MAX_PROBED_HOSTS } from "../../protocol/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import { answerOrder } from "../leader/answer_order.ts";
import type { LeaderLink } from "../leader/leader_link.ts";

interface Ports extends Pick<HostAgentOptions, "probeHosts" | "logger"> {
  readonly link: Pick<LeaderLink, "request">;
}

/** Tells the leader which hosts still answer on a network, as a frame has ordered. Never rejects. */
export async function reportLiveness(
  { orderId, networkId, endpointId, nodeIds }: Frame["header"],
  { probeHosts, link, logger }: Ports,
): Promise<void> {
  const isOrder = typeof orderId === "string" && typeof networkId === "string" &&
    typeof endpointId === "string" && isIdList(nodeIds);
  if (!isOrder) return;
  try {
    const result = await probeHosts?.({ orderId, networkId, endpointId, nodeIds }) ??
      { answered: [], unanswered: [] };
    await answerOrder(link, "liveness", { v: 1, orderId, ...result });
  } catch (error) {
    logger.warn("Cannot tell the leader whether unreachable hosts still answer", {
      reason: messageOf(error),
    });
  }
}

function isIdList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.length <= MAX_PROBED_HOSTS &&
    value.every((one) => typeof one === "string");
}
