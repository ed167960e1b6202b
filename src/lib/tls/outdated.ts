/**
 * Only a leader signs certificates, and without streams between managers there is no leader. So managers that
 * were all off until their certificates expired could never renew them. For that case, a manager's
 * certificate outside its validity period still opens a manager's stream, in both directions, when
 *
 * 1. its key is on record in the state of the other end, and
 * 2. the clocks of both ends agree. If they do not, a clock is wrong and not the certificate. A manager with
 *    a wrong clock must not lead, because other hosts would reject the certificates that it signs.
 *
 * The same holds for a certificate of a replaced root: the others may need the vote of a manager that has missed
 * a root rotation.
 */
import { plainDuration } from "../../base/mod.ts";
import { BACKDATE_MS, type PeerIdentity, PeerRejectedError } from "../ca/mod.ts";

/**
 * Header of a client that finds the server's certificate outside its validity period: the server compares the
 * clocks.
 */
export const OUTDATED_HEADER = "agent-outdated";

/** How long such a connection may last. A leader has renewed all certificates by then. */
export const OUTDATED_FOR_MS = 60_000;

/** This host's time as an HTTP date (RFC 9110 section 6.6.1). */
export function httpDate(nowMs: number): string {
  return new Date(nowMs).toUTCString();
}

/**
 * How the other end's clock differs from this one. Null when they agree: a certificate that either end signs
 * now is valid for the other.
 *
 * @param date the other end's `Date` header
 */
export function clockFault(date: string | null | undefined, nowMs: number): string | null {
  const theirsMs = Date.parse(date ?? "");
  if (Number.isNaN(theirsMs)) return "its clock is not known";
  const aheadMs = theirsMs - nowMs;
  if (Math.abs(aheadMs) < BACKDATE_MS) return null;
  const direction = aheadMs > 0 ? "ahead of" : "behind";
  return `its clock is ${plainDuration(Math.abs(aheadMs))} ${direction} this host's`;
}

/**
 * The peer whose certificate was refused only because of its dates; null if the error has a different cause.
 */
export function outdatedPeerOf(error: unknown): PeerIdentity | null {
  const cause = error instanceof Error ? error.cause : undefined;
  return cause instanceof PeerRejectedError ? cause.outdated : null;
}
