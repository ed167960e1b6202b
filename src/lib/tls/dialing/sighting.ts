import { X509Certificate } from "node:crypto";
import { connect } from "node:tls";
import { type Bytes, type Id, parseNamedAddress } from "../../../base/mod.ts";
import { managerServerName, parseMemberUri } from "../../ca/mod.ts";
import { presentedCertificate } from "../listening/guest.ts";
import type { TlsIdentity } from "../peer.ts";
import {
  closedError,
  connectionError,
  inHandshake,
  protocolError,
  TlsDialError,
} from "./dial_error.ts";
import { blameProxy, wayTo } from "./proxy.ts";

/** Who looks, and for what. */
export interface SightingOptions {
  readonly clusterId: Id;
  /** Shown, so that the handshake does not count against the strangers behind the same router. */
  readonly identity: TlsIdentity | null;
  readonly signal: AbortSignal;
  /** The host has accepted the TCP connection. */
  readonly onConnected?: () => void;
}

/** A server whose certificate names a manager of the cluster. Nothing of it is verified. */
export interface Sighting {
  readonly id: Id;
  readonly certificate: Bytes;
}

/**
 * Shakes hands with the server at an IP address, to see who it is. It sends no request.
 *
 * @throws {TlsDialError} when there is no server, or it does not even claim to be a manager of the cluster
 */
export async function sightManager(address: string, options: SightingOptions): Promise<Sighting> {
  const certificate = await certificateAt(address, options);
  const id = claimedManager(certificate, options.clusterId);
  if (id !== null) return { id, certificate };
  throw blameProxy(
    new TlsDialError(
      "peer-rejected",
      address,
      `The server at ${address} is not a manager of this cluster`,
    ),
    certificate,
  );
}

function certificateAt(
  address: string,
  { clusterId, identity, signal, onConnected }: SightingOptions,
): Promise<Bytes> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) return reject(closedError(address));
    const socket = connect({
      ...wayTo(parseNamedAddress(address), onConnected),
      servername: managerServerName(clusterId),
      minVersion: "TLSv1.3",
      rejectUnauthorized: false,
      ...(identity !== null && { key: identity.privateKeyPem, cert: identity.certificatePem }),
    });
    const abort = () => {
      socket.destroy();
      reject(closedError(address));
    };
    signal.addEventListener("abort", abort);
    socket.once("connect", () => onConnected?.());
    socket.once("secureConnect", () => {
      signal.removeEventListener("abort", abort);
      resolve(presentedCertificate(socket) ?? new Uint8Array());
      // The server has yet to get the end of the handshake.
      socket.end(() => socket.destroy());
    });
    socket.on("error", (cause) => {
      const error = connectionError(address, cause) ?? protocolError(address, cause);
      reject(blameProxy(inHandshake(address, error)));
    });
    socket.once("close", () => {
      signal.removeEventListener("abort", abort);
      reject(inHandshake(address, closedError(address)));
    });
  });
}

function claimedManager(certificate: Bytes, clusterId: Id): Id | null {
  try {
    const names = new X509Certificate(certificate).subjectAltName?.split(", ") ?? [];
    const member = parseMemberUri(names.find((name) => name.startsWith("URI:"))?.slice(4) ?? "");
    return member?.role === "manager" && member.clusterId === clusterId ? member.id : null;
  } catch {
    return null;
  }
}
