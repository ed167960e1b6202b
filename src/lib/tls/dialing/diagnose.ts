import { connect } from "node:tls";
import { type Bytes, type Clock, scheduleTimeout, type SocketAddress } from "../../../base/mod.ts";
import type { PeerVerifier } from "../../ca/mod.ts";
import { presentedCertificate } from "../listening/guest.ts";
import { connectionError, protocolError, TlsDialError } from "./dial_error.ts";
import { blameProxy, wayTo } from "./proxy.ts";
import { verifyManager } from "./verified_agent.ts";

const DIAGNOSIS_TIMEOUT_MS = 3_000;

/**
 * Turns the runtime's error about a failed connection into one that an operator can act on. The runtime has
 * one error for expired, not yet valid, foreign and self-signed certificates. So this connects a second time
 * to get the server's certificate, and sends no request.
 */
export async function diagnose(
  server: SocketAddress,
  servername: string,
  verifier: PeerVerifier,
  clock: Clock,
  cause: unknown,
): Promise<TlsDialError> {
  const { address } = server;
  const known = connectionError(address, cause);
  if (known !== null) return blameProxy(known);
  const certificate = await fetchCertificate(server, servername, clock);
  if (certificate === null) return blameProxy(protocolError(address, cause));
  const verdict = verifyManager(address, certificate, verifier, clock.nowMs());
  if (verdict instanceof Error) return blameProxy(verdict, certificate);
  return new TlsDialError(
    "peer-rejected",
    address,
    `Cannot trust ${address}: the TLS library rejected its certificate`,
    { cause },
  );
}

/** The server's certificate, not verified; `null` when the server shows none. */
function fetchCertificate(
  server: SocketAddress,
  servername: string,
  clock: Clock,
): Promise<Bytes | null> {
  return new Promise((resolve) => {
    const socket = connect({
      ...wayTo(server),
      servername,
      minVersion: "TLSv1.3",
      rejectUnauthorized: false,
    });
    const finish = (certificate: Bytes | null) => {
      cancel();
      socket.destroy();
      resolve(certificate);
    };
    const cancel = scheduleTimeout(clock, DIAGNOSIS_TIMEOUT_MS, () => finish(null));
    socket.once("secureConnect", () => finish(presentedCertificate(socket)));
    socket.on("error", () => finish(null));
    socket.once("close", () => finish(null));
  });
}
