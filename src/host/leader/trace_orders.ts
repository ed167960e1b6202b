import { type Frame, type Logger, messageOf } from "../../base/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import { answerOrder } from "./answer_order.ts";
import type { LeaderLink } from "./leader_link.ts";

interface Ports extends Pick<HostAgentOptions, "trace"> {
  readonly link: LeaderLink;
  readonly logger: Logger;
}

/** Takes the step of a trace that a frame has ordered, and tells the leader what was seen. Never rejects. */
export async function reportSight({ orderId, task }: Frame["header"], ports: Ports): Promise<void> {
  if (typeof orderId !== "string" || ports.trace === undefined) return;
  try {
    await answerOrder(ports.link, "trace", { v: 1, orderId, sight: await ports.trace(task) });
  } catch (error) {
    ports.logger.warn("Cannot send probe results to the leader", {
      reason: messageOf(error),
    });
  }
}
