import { type Frame, messageOf } from "../../base/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import { answerOrder } from "../leader/answer_order.ts";
import type { LeaderLink } from "../leader/leader_link.ts";

interface Ports extends Pick<HostAgentOptions, "replicaUse" | "logger"> {
  readonly link: LeaderLink;
}

/** Tells the leader whether this host still uses a replica, as a frame has ordered. Never rejects. */
export async function reportReplicaUse(
  { orderId, networkId, ip, resets }: Frame["header"],
  ports: Ports,
): Promise<void> {
  if (typeof orderId !== "string" || typeof networkId !== "string" || typeof ip !== "string") {
    return;
  }
  try {
    const use = await ports.replicaUse?.(networkId, ip, { resets: resets === true }) ?? null;
    await answerOrder(ports.link, "drain", { v: 1, orderId, use });
  } catch (error) {
    ports.logger.warn("Cannot tell the leader whether this host uses a replica", {
      reason: messageOf(error),
    });
  }
}
