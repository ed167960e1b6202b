import { type Clock, decodeBase64url, IpAddress, type Logger, messageOf } from "../../base/mod.ts";
import { probeAddress } from "../../lib/probe/mod.ts";
import type { ProbeOrder, ProbeReport } from "../../model/mod.ts";
import { answerOrder } from "./answer_order.ts";
import type { LeaderLink } from "./leader_link.ts";

/** How long to try to send the result. The leader does not wait longer. */
const DEADLINE_MS = 5_000;

/** Probes a host that wants to join this host's site, and tells the leader. Never rejects. */
export async function witness(
  { probeId, address, port, payload }: ProbeOrder,
  vtepAddress: string,
  ports: { readonly link: LeaderLink; readonly clock: Clock; readonly logger: Logger },
): Promise<void> {
  try {
    const result = await probeAddress({
      source: IpAddress.parse(vtepAddress),
      address: IpAddress.parse(address),
      port,
      payload: decodeBase64url(payload),
      clock: ports.clock,
    });
    const report: ProbeReport = { v: 1, probeId, result };
    await answerOrder(ports.link, "/v1/self/probe", report, DEADLINE_MS);
  } catch (error) {
    ports.logger.warn("The leader was not told whether a joining host answers", {
      address,
      reason: messageOf(error),
    });
  }
}

/** @returns null when the frame's header is not an order */
export function probeOrderOf(header: Readonly<Record<string, unknown>>): ProbeOrder | null {
  const { probeId, address, port, payload } = header;
  const isOrder = typeof probeId === "string" && typeof address === "string" &&
    typeof port === "number" && typeof payload === "string";
  return isOrder ? { probeId, address, port, payload } : null;
}
