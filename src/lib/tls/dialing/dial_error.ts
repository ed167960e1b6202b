import { messageOf, plainDuration } from "../../../base/mod.ts";
import { PeerRejectedError } from "../../ca/mod.ts";

/**
 * Why there is no complete answer:
 *
 * - `connection-refused`: no program listens there;
 * - `unreachable`: no route, or the network reports the host as unreachable;
 * - `timeout`: no answer within the given time;
 * - `peer-rejected`: the server's certificate is not one of this cluster;
 * - `not-a-manager`: it is one of this cluster, but not a manager's;
 * - `clock`: only the dates do not fit: one of the two clocks is wrong, or the certificate has expired;
 * - `closed`: the server ended the connection before it had the request, or before its answer was complete.
 *   It also does so when it refuses this host's certificate;
 * - `response-too-large`: the answer is larger than the caller allows;
 * - `protocol`: the server does not speak TLS 1.3 with HTTP/1.1.
 */
export type TlsDialErrorCode =
  | "connection-refused"
  | "unreachable"
  | "timeout"
  | "peer-rejected"
  | "not-a-manager"
  | "clock"
  | "closed"
  | "response-too-large"
  | "protocol";

/** A request that got no complete answer. */
export class TlsDialError extends Error {
  /** For `toString`. */
  override name = "TlsDialError";
  /** The reason, for a program. */
  readonly code: TlsDialErrorCode;
  /** The dialled address, `192.0.2.1:7443`. */
  readonly address: string;
  /** Whether the time ran out after the host had accepted the connection: the link or the manager is slow. */
  readonly isLate: boolean;

  /** `message` is one sentence for a person: what, why, and what to do next. */
  constructor(
    code: TlsDialErrorCode,
    address: string,
    message: string,
    options?: ErrorOptions & { readonly isLate?: boolean },
  ) {
    super(message, options);
    this.code = code;
    this.address = address;
    this.isLate = options?.isLate ?? false;
  }
}

/** The runtime's error codes that are not about a certificate. */
const CONNECTION_ERRORS: Readonly<Record<string, [TlsDialErrorCode, string]>> = {
  ECONNREFUSED: [
    "connection-refused",
    "connection refused. Run `agent status` on that host to see why",
  ],
  EHOSTUNREACH: ["unreachable", "no route to host. Check the address and the network"],
  EHOSTDOWN: ["unreachable", "the host is not responding. Check the address and the network"],
  ENETUNREACH: ["unreachable", "the network is unreachable. Check the address and the routes"],
  EADDRNOTAVAIL: ["unreachable", "this host has no address to reach it from"],
  EACCES: ["unreachable", "blocked by this host's own rules. Check the firewall"],
  EPERM: ["unreachable", "blocked by this host's own rules. Check the firewall"],
  ETIMEDOUT: [
    "timeout",
    "the host is not responding. Check the address, the network and the firewall",
  ],
  ECONNRESET: ["closed", "the connection closed before the response was complete"],
  ECONNABORTED: ["closed", "the connection closed before the response was complete"],
  EPIPE: ["closed", "the connection closed before the response was complete"],
};

/** The typed error of a failed connection, or `null` when the error may be about a certificate. */
export function connectionError(address: string, cause: unknown): TlsDialError | null {
  if (cause instanceof TlsDialError) return cause;
  if (codeOf(cause).startsWith("HPE_")) return protocolError(address, cause);
  const [code, why] = CONNECTION_ERRORS[codeOf(cause)] ?? [];
  if (code === undefined) return null;
  return new TlsDialError(code, address, `Cannot talk to ${address}: ${why}`, { cause });
}

/** The typed error for a server's certificate that `ca` has rejected. */
export function rejectionError(address: string, cause: PeerRejectedError): TlsDialError {
  const isClock = cause.code === "expired" || cause.code === "not-yet-valid";
  const advice = isClock
    ? "Compare the clocks on both hosts. If both are correct, that host will renew its " +
      "certificate automatically"
    : "Is this the right address?";
  return new TlsDialError(
    isClock ? "clock" : "peer-rejected",
    address,
    `Cannot trust ${address}: ${cause.message}. ${advice}`,
    { cause },
  );
}

/** The typed error for a server that is a member, but not a manager. */
export function notManagerError(address: string, role: string): TlsDialError {
  return new TlsDialError(
    "not-a-manager",
    address,
    `Cannot trust ${address}: it has a ${role}'s certificate. Use the address of a manager`,
  );
}

export function timeoutError(address: string, timeoutMs: number): TlsDialError {
  return new TlsDialError(
    "timeout",
    address,
    `Cannot talk to ${address}: timed out after ${plainDuration(timeoutMs)}. Check the ` +
      "address, the network and the firewall",
  );
}

/** The first message of a post-quantum handshake takes two packets. Some firewalls drop it, although they pass other TLS. */
export const DROPPED_HANDSHAKE =
  "a firewall on the path drops large packets or post-quantum TLS handshakes";

/** The host has accepted the connection, and the TLS handshake has stalled. */
export function lateHandshakeError(address: string, timeoutMs: number): TlsDialError {
  return new TlsDialError(
    "timeout",
    address,
    `${address} accepted the connection, but did not finish the TLS handshake within ` +
      `${plainDuration(timeoutMs)}. That manager is busy or has stopped, or ${DROPPED_HANDSHAKE}`,
    { isLate: true },
  );
}

/** Explains an error that has ended an accepted connection before its TLS handshake was complete. Other errors stay as they are. */
export function inHandshake<Cause>(address: string, cause: Cause): Cause | TlsDialError {
  if (connectionError(address, cause)?.code !== "closed") return cause;
  return new TlsDialError(
    "closed",
    address,
    `Cannot talk to ${address}: the connection closed during the TLS handshake. If this happens ` +
      `every time, check whether ${DROPPED_HANDSHAKE}`,
    { cause },
  );
}

/** The host has completed the TLS handshake, so address and firewall are right. */
export function lateAnswerError(address: string, timeoutMs: number): TlsDialError {
  return new TlsDialError(
    "timeout",
    address,
    `${address} accepted the connection, but did not finish responding within ` +
      `${plainDuration(timeoutMs)}. That manager is busy or has stopped`,
    { isLate: true },
  );
}

export function closedError(address: string, cause?: unknown): TlsDialError {
  const [code, why] = ["closed", "the connection closed before the response was complete"] as const;
  return new TlsDialError(code, address, `Cannot talk to ${address}: ${why}`, { cause });
}

/**
 * Status of a server that stopped waiting for a request and did nothing (408: RFC 9110, 15.5.9). It means no
 * more than a closed connection, so the caller gets an error and not this answer.
 */
export const REQUEST_TIMEOUT = 408;

export function requestTimeoutError(address: string): TlsDialError {
  return new TlsDialError(
    "closed",
    address,
    `Cannot talk to ${address}: it timed out before it received the whole request. Check ` +
      "whether either host is overloaded",
  );
}

export function tooLargeError(address: string, limitBytes: number): TlsDialError {
  return new TlsDialError(
    "response-too-large",
    address,
    `Stopped reading from ${address}: it sent more than ${limitBytes} bytes`,
  );
}

export function protocolError(address: string, cause: unknown): TlsDialError {
  return new TlsDialError(
    "protocol",
    address,
    `Cannot talk to ${address}: it does not speak TLS 1.3 with HTTP/1.1, so it is not an agent ` +
      `(${messageOf(cause)})`,
    { cause },
  );
}

function codeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "";
}
