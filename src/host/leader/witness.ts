import {
  type Clock,
  decodeBase64url,
  type Frame,
  IpAddress,
  type Logger,
  messageOf,
} from "../../base/mod.ts";
import { probeAddress } from "../../lib/probe/mod.ts";
import type { ProbeReport } from "../../model/mod.ts";
import { answerOrder } from "./answer_order.ts";
import type { LeaderLink } from "./leader_link.ts";

/** Probes a host that wants to join this host's site, and tells the leader. Never rejects. */
export async function witness(
  { probeId, address, port, payload }: Frame["header"],
  vtepAddress: string,
  ports: { readonly link: LeaderLink; readonly clock: Clock; readonly logger: Logger },
): Promise<void> {
  const isOrder = typeof probeId === "string" && typeof address === "string" &&
    typeof port === "number" && typeof payload === "string";
  if (!isOrder) return;
  try {
    const result = await probeAddress({
      source: IpAddress.parse(vtepAddress),
      address: IpAddress.parse(address),
      port,
      payload: decodeBase64url(payload),
      clock: ports.clock,
    });
    const report: ProbeReport = { v: 1, probeId, result };
    await answerOrder(ports.link, "probe", report);
  } catch (error) {
    ports.logger.warn("Cannot tell the leader whether a joining host is reachable", {
      address,
      reason: messageOf(error),
    });
  }
}
