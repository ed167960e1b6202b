import { type Frame, isId, isObject, type Logger, messageOf } from "../../base/mod.ts";
import type { ConnectionsOrder } from "../../model/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import { answerOrder } from "../leader/answer_order.ts";
import type { LeaderLink } from "../leader/leader_link.ts";

interface Ports extends Pick<HostAgentOptions, "searchConnections" | "clock"> {
  readonly link: LeaderLink;
  readonly logger: Logger;
}

/** Searches this host's connection log, as a frame has ordered. Never rejects. */
export async function reportConnections(
  header: Frame["header"],
  { searchConnections, clock, link, logger }: Ports,
): Promise<void> {
  if (!isOrder(header) || searchConnections === undefined) return;
  try {
    const found = await searchConnections(header);
    const nowMs = Math.floor(clock.nowMs());
    await answerOrder(link, "connections", { v: 1, orderId: header.orderId, nowMs, ...found });
  } catch (error) {
    logger.warn("Could not send connections to the leader", { reason: messageOf(error) });
  }
}

/** The network's name and ID become a path. */
function isOrder(header: Frame["header"]): header is Frame["header"] & ConnectionsOrder {
  const { orderId, networkId, networkName, query } = header;
  return typeof orderId === "string" && typeof networkId === "string" && isId(networkId) &&
    typeof networkName === "string" && !networkName.includes("/") && isObject(query);
}
