import {
  type Clock,
  decodeBase64url,
  type Frame,
  IpAddress,
  type Logger,
  messageOf,
} from "../../base/mod.ts";
import { probeAddress, type TransportProbes } from "../../lib/probe/mod.ts";
import type { ProbeReport, TransportResult } from "../../model/mod.ts";
import { answerOrder } from "./answer_order.ts";
import type { LeaderLink } from "./leader_link.ts";

/** How long to answer the probes of a transport. A joining host tests its IPsec before it sends them. */
const ANSWER_MS = 15_000;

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

/** Sends or answers the probes of a {@linkcode TransportOrder}, and tells the leader. Never rejects. */
export async function testTransport(
  { orderId, transport, payload, address, controlPort }: Frame["header"],
  vtepAddress: string,
  ports: {
    readonly link: Pick<LeaderLink, "request">;
    readonly transportProbes?: TransportProbes | undefined;
    readonly logger: Logger;
  },
): Promise<void> {
  if (typeof orderId !== "string" || typeof payload !== "string") return;
  if (transport !== "esp" && transport !== "udp") return;
  const { link, transportProbes: probes, logger } = ports;
  const warn = (error: unknown): void =>
    logger.warn("Cannot test a path for the leader", { transport, reason: messageOf(error) });
  const test = async (): Promise<TransportResult> => {
    if (probes === undefined) return "unknown";
    const source = IpAddress.parse(vtepAddress);
    const end = { transport, source, payload: decodeBase64url(payload) } as const;
    if (typeof address !== "string") {
      probes.answer(end, ANSWER_MS);
      return "passed";
    }
    const port = typeof controlPort === "number" ? controlPort : undefined;
    return await probes.probe(end, IpAddress.parse(address), port);
  };
  const result = await test().catch((error): TransportResult => (warn(error), "unknown"));
  await answerOrder(link, "transport", { v: 1, orderId, result }).catch(warn);
}
