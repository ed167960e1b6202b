import { type Frame, type Logger, messageOf } from "../../base/mod.ts";
import { MAX_PREFIX_USES } from "../../protocol/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import { answerOrder } from "./answer_order.ts";
import { readClosing } from "./closing_prefixes.ts";
import type { LeaderLink } from "./leader_link.ts";

interface Ports extends Pick<HostAgentOptions, "findUses"> {
  readonly link: LeaderLink;
  readonly logger: Logger;
}

/** Tells the leader what this host would lose with some prefixes, as a frame has ordered. Never rejects. */
export async function reportUses(
  { orderId, prefixes }: Frame["header"],
  ports: Ports,
): Promise<void> {
  const closing = readClosing(prefixes);
  if (typeof orderId !== "string" || closing === null) return;
  try {
    // The leader would reject a longer report, and see no use at all.
    const uses = (await ports.findUses?.(closing) ?? []).slice(0, MAX_PREFIX_USES);
    await answerOrder(ports.link, "survey", { v: 1, orderId, uses });
  } catch (error) {
    ports.logger.warn("Cannot tell the leader which addresses this host uses in a prefix", {
      reason: messageOf(error),
    });
  }
}
