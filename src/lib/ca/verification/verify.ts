import {
  assert,
  encodeBase64url,
  equalBytes,
  type Id,
  plainTime,
  type Role,
  sha256,
} from "../../../base/mod.ts";
import { type Certificate, CertificateError, readCertificate } from "../encoding/certificate.ts";
import { isSignedBy } from "../encoding/signature.ts";
import { PeerRejectedError, RootRejectedError } from "../errors.ts";
import { readRoot } from "../roots/root.ts";
import { memberOf } from "./leaf.ts";
import { type Anchors, findPath } from "./path.ts";

/** The cluster and the roots to trust. */
export interface Trust {
  /** The cluster whose members are trusted. Each root must belong to it. */
  readonly clusterId: Id;
  /** DER of each root. More than one while a root is being replaced. */
  readonly roots: readonly Uint8Array[];
  /** Roots that are no longer trusted. Their certificates are refused with the code `replaced-root`. */
  readonly replacedRoots?: readonly Uint8Array[];
}

/** A peer's identity, proved by its certificate and by TLS's proof that it holds the key. */
export interface PeerIdentity {
  /** The cluster it is a member of: always the one of the {@linkcode Trust}. */
  readonly clusterId: Id;
  /** The role in its certificate. Its rights also depend on the cluster's state. */
  readonly role: Role;
  /** The node, or the operator. */
  readonly id: Id;
  /** Hexadecimal. */
  readonly serial: string;
  /** SHA-256 of the SubjectPublicKeyInfo, base64url. */
  readonly spkiHash: string;
  /** Valid from this time, in whole seconds; an hour before the issue. */
  readonly notBeforeMs: number;
  /** Valid until this time, in whole seconds. */
  readonly notAfterMs: number;
  /** SHA-256 of the certificate's DER, base64url. */
  readonly fingerprint: string;
  /** As `spkiHash`, of the trusted root above it; null when that root was replaced. */
  readonly rootHash: string | null;
}

const DEFAULT_CAPACITY = 1024;

/**
 * Identifies the holder of a certificate. The certificate must meet all of these conditions:
 *
 * - One of the roots signed it, or an intermediate of `chain` that one of the roots signed. The peer sends
 *   `chain` with its certificate, in any order.
 * - It is version 3, P-256, ECDSA with SHA-256, in strict DER throughout.
 * - It and all authorities above it are within their validity periods.
 * - It is not an authority, and has the key usages of its role.
 * - It has one identity, of this cluster.
 *
 * @throws {PeerRejectedError} when it is anything else
 * @throws {RootRejectedError} when `trust` itself is broken
 */
export function verifyPeer(
  der: Uint8Array,
  trust: Trust,
  nowMs: number,
  chain: readonly Uint8Array[] = [],
): PeerIdentity {
  const verified = verifyUndated(der, readTrust(trust), chain);
  checkDates(verified, nowMs);
  return verified.identity;
}

/**
 * {@linkcode verifyPeer} for many connections. It caches good certificates by fingerprint, so that a known
 * peer costs one hash. Dates are checked every time. Refused certificates are not cached, so strangers cannot
 * push members out.
 */
export class PeerVerifier {
  readonly #capacity: number;
  readonly #known = new Map<string, Verified>();
  #anchors: Anchors;

  /**
   * Caches at most `capacity` certificates, by default 1024.
   *
   * @throws {RootRejectedError} when `trust` is broken
   * @throws {RangeError} when `capacity` is not a whole number from 1
   */
  constructor(trust: Trust, options: { readonly capacity?: number } = {}) {
    const { capacity = DEFAULT_CAPACITY } = options;
    if (!Number.isInteger(capacity) || capacity < 1) {
      throw new RangeError(`Cannot make peer verifier: capacity ${capacity} is not 1 or more`);
    }
    this.#capacity = capacity;
    this.#anchors = readTrust(trust);
  }

  /**
   * Trusts only these roots from now on, and empties the cache.
   *
   * @throws {RootRejectedError} when `trust` is broken: then the old one stays
   */
  setTrust(trust: Trust): void {
    this.#anchors = readTrust(trust);
    this.#known.clear();
  }

  /**
   * Decides as {@linkcode verifyPeer} does.
   *
   * @throws {PeerRejectedError} as there
   */
  verify(der: Uint8Array, nowMs: number, chain: readonly Uint8Array[] = []): PeerIdentity {
    const fingerprint = encodeBase64url(sha256(der));
    const known = this.#known.get(fingerprint);
    const verified = known ?? verifyUndated(der, this.#anchors, chain);
    checkDates(verified, nowMs);
    this.#remember(fingerprint, verified);
    return verified.identity;
  }

  /** A Map keeps its keys in the order in which they were set: the first is the least recently used. */
  #remember(fingerprint: string, verified: Verified): void {
    this.#known.delete(fingerprint);
    this.#known.set(fingerprint, verified);
    if (this.#known.size <= this.#capacity) return;
    const [oldest] = this.#known.keys();
    assert(oldest !== undefined, "a map over its capacity has a first key");
    this.#known.delete(oldest);
  }
}

/**
 * SHA-256 of a certificate's public key, base64url. Dates, issuer, names and signature are not checked. It
 * identifies a member whose certificate has expired, because TLS has proved that the member holds the key.
 *
 * @throws {PeerRejectedError} when the bytes are not a certificate of a P-256 key
 */
export function spkiHashOf(der: Uint8Array): string {
  return encodeBase64url(sha256(read(der).spki));
}

/** A certificate that is good except for its dates, and the authorities above it. */
interface Verified {
  readonly identity: PeerIdentity;
  readonly authorities: readonly Certificate[];
}

function readTrust(trust: Trust): Anchors {
  if (trust.roots.length === 0) {
    throw new RootRejectedError("not-a-root", "No trusted root CA is available");
  }
  const readOne = (der: Uint8Array) => {
    const { certificate, clusterId } = readRoot(der);
    if (clusterId === trust.clusterId) return certificate;
    throw new RootRejectedError(
      "wrong-cluster",
      "A trusted root CA belongs to a different cluster",
    );
  };
  const { clusterId, roots, replacedRoots = [] } = trust;
  return { clusterId, roots: roots.map(readOne), replacedRoots: replacedRoots.map(readOne) };
}

function read(der: Uint8Array): Certificate {
  try {
    return readCertificate(der);
  } catch (cause) {
    if (!(cause instanceof CertificateError)) throw cause;
    throw new PeerRejectedError(cause.code, cause.message, { cause });
  }
}

function verifyUndated(
  der: Uint8Array,
  anchors: Anchors,
  chain: readonly Uint8Array[],
): Verified {
  const leaf = read(der);
  // The signature comes first, so that all later errors are about a certificate that the cluster made.
  const isReplaced = anchors.replacedRoots.some(({ subject, spki }) =>
    equalBytes(subject, leaf.issuer) && isSignedBy(leaf, spki)
  );
  const authorities = isReplaced ? [] : findPath(leaf, anchors, chain);
  const root = authorities.find((one) => anchors.roots.includes(one));
  const identity = {
    ...memberOf(leaf, anchors.clusterId),
    serial: leaf.serial,
    spkiHash: encodeBase64url(sha256(leaf.spki)),
    notBeforeMs: leaf.notBeforeMs,
    notAfterMs: leaf.notAfterMs,
    fingerprint: encodeBase64url(sha256(der)),
    rootHash: root === undefined ? null : encodeBase64url(sha256(root.spki)),
  };
  if (!isReplaced) return { authorities, identity };
  const message = "Its certificate is from a root CA that the cluster has replaced";
  throw new PeerRejectedError("replaced-root", message, { outdated: identity });
}

function checkDates({ identity, authorities }: Verified, nowMs: number): void {
  for (const authority of authorities) {
    const fault = dateFault(authority, nowMs);
    if (fault === null) continue;
    throw new PeerRejectedError(fault.code, `The issuer of its certificate ${fault.why}`, {
      outdated: identity,
    });
  }
  const fault = dateFault(identity, nowMs);
  if (fault === null) return;
  throw new PeerRejectedError(fault.code, `Its certificate ${fault.why}`, { outdated: identity });
}

/** Both limits are included (RFC 5280 section 4.1.2.5). */
function dateFault(
  { notBeforeMs, notAfterMs }: Pick<PeerIdentity, "notBeforeMs" | "notAfterMs">,
  nowMs: number,
): { readonly code: "not-yet-valid" | "expired"; readonly why: string } | null {
  if (nowMs >= notBeforeMs && nowMs <= notAfterMs) return null;
  const clock = `and the clock here says ${plainTime(nowMs)}`;
  return nowMs < notBeforeMs
    ? { code: "not-yet-valid", why: `is not valid before ${plainTime(notBeforeMs)}, ${clock}` }
    : { code: "expired", why: `expired at ${plainTime(notAfterMs)}, ${clock}` };
}
