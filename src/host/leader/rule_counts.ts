import { type Frame, type Logger, messageOf } from "../../base/mod.ts";
import type { CountReport } from "../../model/mod.ts";
import { isSingleLabel, MAX_RULES } from "../../protocol/mod.ts";
import type { Overlay } from "../ports.ts";
import { answerOrder } from "./answer_order.ts";
import type { LeaderLink } from "./leader_link.ts";

/** Tells the leader what the rules of a network have counted, as a frame has ordered. Never rejects. */
export async function reportRuleCounts(
  { orderId, networkId, takesWorkloads, takesAge }: Frame["header"],
  ports: { readonly overlay: Overlay; readonly link: LeaderLink; readonly logger: Logger },
): Promise<void> {
  if (typeof orderId !== "string" || typeof networkId !== "string") return;
  try {
    const all = await ports.overlay.ruleCounts(networkId);
    const refused = (all?.refused ?? [])
      .filter(({ name = "" }) => takesWorkloads === true || !isSingleLabel(name))
      .slice(0, MAX_RULES.refusedKinds)
      .map(({ workload, isOnLan, ...kind }) => ({
        ...kind,
        ...(takesAge === true && isOnLan && { isOnLan }),
        ...(takesWorkloads === true && workload && { workload }),
      }));
    const countedForMs = takesAge === true ? all?.countedForMs : undefined;
    const counts = all &&
      {
        allowed: all.allowed,
        refused,
        refusedCount: all.refusedCount,
        ...(countedForMs !== undefined && { countedForMs }),
      };
    const report: CountReport = { v: 1, orderId, counts };
    await answerOrder(ports.link, "count", report);
  } catch (error) {
    ports.logger.warn("Cannot send rule counters to the leader", {
      network: networkId,
      reason: messageOf(error),
    });
  }
}
