/** A joining host's part in the test of ESP. */
import { type Cancel, IpAddress, isObject } from "../../base/mod.ts";
import type { TransportProbes } from "../../lib/probe/mod.ts";
import type { JoinRequest, NodeFacts } from "../../model/mod.ts";
import { CARRIER_PORT } from "../../protocol/mod.ts";

/** The leader has found that ESP is blocked, and offers a site of this host's own. */
export interface SiteOffer {
  /** The site that the host would share otherwise. */
  readonly site: string;
  /** A relay that answers this host's UDP probes for some seconds. */
  readonly relayAddress: string;
  /** Whether the cluster publishes a port on every host. */
  readonly hasIngressPorts: boolean;
}

/** Answers ESP probes until cancelled. Null if it cannot: the host then joins untested, as an older one does. */
export function answerEsp(
  probes: TransportProbes | undefined,
  { vtepAddress }: NodeFacts,
  payload: Uint8Array,
): Cancel | null {
  const source = IpAddress.parse(vtepAddress);
  try {
    return probes?.answer({ transport: "esp", source, payload }) ?? null;
  } catch {
    return null;
  }
}

/** Null when the answer is not that refusal. */
export function siteOfferIn(problem: unknown): SiteOffer | null {
  if (!isObject(problem) || problem.code !== "trial-needed" || !isObject(problem.details)) {
    return null;
  }
  const { site, relayAddress, hasIngressPorts } = problem.details;
  return typeof site === "string" && typeof relayAddress === "string"
    ? { site, relayAddress, hasIngressPorts: hasIngressPorts === true }
    : null;
}

/** Why this host cannot use the path between sites; null if it can. */
export async function faultOfFarPath(
  probes: TransportProbes | undefined,
  { relayAddress }: SiteOffer,
  { facts, payload }: Pick<JoinRequest, "facts"> & { readonly payload: Uint8Array },
): Promise<string | null> {
  if (facts.encryption !== "ok") return facts.encryption;
  const end = { transport: "udp", source: IpAddress.parse(facts.vtepAddress), payload } as const;
  const result = await probes?.probe(end, IpAddress.parse(relayAddress)).catch(() => "unknown");
  return result === "passed" ? null : `it cannot reach UDP port ${CARRIER_PORT} of ${relayAddress}`;
}
