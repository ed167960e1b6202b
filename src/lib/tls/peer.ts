import type { PeerIdentity } from "../ca/mod.ts";

/** The key and the certificate with which this process proves its identity. */
export interface TlsIdentity {
  /** PKCS #8 */
  readonly privateKeyPem: string;
  /** The node's certificate first, then the intermediate certificates, if there are any. */
  readonly certificatePem: string;
}

/** The other end of a connection. These facts come from the connection, never from a header. */
export interface PeerInfo {
  /** `192.0.2.1:40000` or `[2001:db8::1]:40000`: for logs and limits, never an identity. */
  readonly address: string;
  /** The identity in the certificate; `null` if there is none, or if it was not verified. */
  readonly identity: PeerIdentity | null;
  /**
   * SHA-256 of the public key in the certificate that was shown, verified or not. The other end has proved
   * that it holds the private key. `null` when it showed none. This identifies a member whose certificate has
   * expired.
   */
  readonly presentedSpkiHash: string | null;
  /** The identity in the certificate, if only its dates are wrong or its root was replaced. */
  readonly outdated?: PeerIdentity;
  /** Present when its root was replaced. A former manager can forge such a certificate. */
  readonly isOfReplacedRoot?: true;
}

/**
 * The rights of a peer at the listener:
 *
 * - `member`: its certificate is verified and the state knows it. Members' limits.
 * - `outdated`: a manager whose key is on record, and only the dates of its certificate are wrong. It may
 *   open a manager's stream, and make one request. Members' limits, for a minute, and only on a full
 *   handshake.
 * - `recovering`: its certificate is not verified, but its key is on record. Strangers' limits, and only on a
 *   full handshake.
 * - `stranger`: it showed no certificate. Strangers' limits.
 * - `refused`: no rights. A peer with a verified certificate (a removed node) gets the answer 403, so that it
 *   can report the reason. Any other connection is closed.
 */
export type Standing = "member" | "outdated" | "recovering" | "stranger" | "refused";
