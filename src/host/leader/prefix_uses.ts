import { type Frame, isObject, type Logger, messageOf } from "../../base/mod.ts";
import type { ClosingPrefix } from "../../model/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import { answerOrder } from "./answer_order.ts";
import type { LeaderLink } from "./leader_link.ts";

const ROLES: readonly ClosingPrefix["role"][] = ["route", "own-lan", "pod-range", "service-range"];

interface Ports extends Pick<HostAgentOptions, "findUses"> {
  readonly link: LeaderLink;
  readonly logger: Logger;
}

/** Tells the leader what this host would lose with some prefixes, as a frame has ordered. Never rejects. */
export async function reportUses(
  { orderId, prefixes }: Frame["header"],
  ports: Ports,
): Promise<void> {
  if (typeof orderId !== "string" || !Array.isArray(prefixes)) return;
  const closing = prefixes.filter(isObject).flatMap(({ prefix, role: given }): ClosingPrefix[] => {
    const role = ROLES.find((one) => one === given);
    return typeof prefix === "string" && role !== undefined ? [{ prefix, role }] : [];
  });
  if (closing.length !== prefixes.length) return;
  try {
    const uses = await ports.findUses?.(closing) ?? [];
    await answerOrder(ports.link, "survey", { v: 1, orderId, uses });
  } catch (error) {
    ports.logger.warn("The leader was not told what this host uses in a prefix", {
      reason: messageOf(error),
    });
  }
}
