/** How long before its issue a certificate becomes valid, so that a host with a slow clock accepts it. */
export const BACKDATE_MS = 3_600_000;

/** Certificates count whole seconds. */
export const SECOND_MS = 1000;

/** The last whole second that is not after `timeMs`. */
export function wholeSecond(timeMs: number): number {
  return Math.floor(timeMs / SECOND_MS) * SECOND_MS;
}

/** The validity period of a certificate, and the point in it at which to renew. */
export interface RenewalTimeOptions {
  /** As the certificate says. */
  readonly notBeforeMs: number;
  /** As the certificate says. */
  readonly notAfterMs: number;
  /** 0.5 … 0.8. Draw a new one for each certificate, so that nodes do not all renew at once. */
  readonly fraction: number;
}

/**
 * When to renew: after `fraction` of the time from issue to notAfter. Certificates are backdated, so the
 * issue was an hour after notBefore.
 *
 * @throws {RangeError} when the fraction is not in 0.5 … 0.8, or the certificate ended before its issue
 */
export function renewalTime(options: RenewalTimeOptions): number {
  const { notBeforeMs, notAfterMs, fraction } = options;
  if (!(fraction >= 0.5 && fraction <= 0.8)) {
    throw new RangeError(`Cannot plan renewal: fraction ${fraction} is not in 0.5..0.8`);
  }
  const issuedMs = notBeforeMs + BACKDATE_MS;
  if (!(notAfterMs > issuedMs)) {
    throw new RangeError(
      `Cannot plan renewal: notAfter ${notAfterMs} is not after the issue at ${issuedMs}`,
    );
  }
  return Math.floor(issuedMs + fraction * (notAfterMs - issuedMs));
}
