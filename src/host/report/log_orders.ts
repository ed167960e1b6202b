import { type Frame, type Logger, messageOf, truncate } from "../../base/mod.ts";
import { LOG_LIMITS } from "../../protocol/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import { answerOrder } from "../leader/answer_order.ts";
import type { LeaderLink } from "../leader/leader_link.ts";

interface Ports extends Pick<HostAgentOptions, "readLog"> {
  readonly link: LeaderLink;
  readonly logger: Logger;
}

/** Sends the leader the end of this agent's log, as a frame has ordered. Never rejects. */
export async function reportLog(
  { orderId, tail }: Frame["header"],
  { readLog, link, logger }: Ports,
): Promise<void> {
  if (typeof orderId !== "string" || typeof tail !== "number" || readLog === undefined) return;
  const log = await readLog(tail).catch((error) => ({
    lines: [],
    truncated: false,
    problem: truncate(messageOf(error), LOG_LIMITS.lineLength - 1),
  }));
  await answerOrder(link, "log", { v: 1, orderId, ...log }).catch((error) =>
    logger.warn("Could not send the log to the leader", { reason: messageOf(error) })
  );
}
