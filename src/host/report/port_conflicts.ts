import { type Frame, isObject, messageOf } from "../../base/mod.ts";
import type { PortOrder } from "../../model/mod.ts";
import { MAX_HOLDER_LENGTH, MAX_SERVICE_ITEMS } from "../../protocol/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import { answerOrder } from "../leader/answer_order.ts";
import type { LeaderLink } from "../leader/leader_link.ts";

interface Ports extends Pick<HostAgentOptions, "overlay" | "logger"> {
  readonly link: Pick<LeaderLink, "request">;
}

/** Tells the leader which of some ports other programs have, as a frame has ordered. Never rejects. */
export async function reportPortConflicts(
  { orderId, ports: asked }: Frame["header"],
  { overlay, link, logger }: Ports,
): Promise<void> {
  const ports = readPorts(asked);
  if (typeof orderId !== "string" || ports === null) return;
  try {
    const conflicts = ports.flatMap((port, index) => {
      const holder = overlay.findPortHolder?.(port) ?? null;
      return holder === null ? [] : [{ index, holder: holder.slice(0, MAX_HOLDER_LENGTH) }];
    });
    await answerOrder(link, "ports", { v: 1, orderId, conflicts });
  } catch (error) {
    logger.warn("Cannot tell the leader which ports are in use", { reason: messageOf(error) });
  }
}

function readPorts(value: unknown): PortOrder["ports"] | null {
  const isPort = (one: unknown): one is PortOrder["ports"][number] =>
    isObject(one) && (one.protocol === "tcp" || one.protocol === "udp") &&
    (one.hostAddress === undefined || one.hostAddress === "::") && Number.isInteger(one.hostPort);
  return Array.isArray(value) && value.length <= MAX_SERVICE_ITEMS && value.every(isPort)
    ? value
    : null;
}
