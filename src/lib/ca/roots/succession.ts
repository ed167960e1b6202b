/**
 * How one root leads to the next. The old root signs the name and key of the new one: "new with old" of RFC 4210
 * section 4.4.1. There is no certificate in the other direction, so trust never moves back.
 *
 * A cross-certificate proves only that its maker had the old key. A former manager can make one, too. That gives
 * it nothing new, because it can sign any certificate with the old key anyway.
 */
import {
  type Bytes,
  concatBytes,
  encodeBase32,
  encodeBase64url,
  equalBytes,
  sha256,
} from "../../../base/mod.ts";
import type { RootFacts } from "../../../model/mod.ts";
import { type Certificate, CertificateError, readCertificate } from "../encoding/certificate.ts";
import { isSignedBy } from "../encoding/signature.ts";
import { RootRejectedError } from "../errors.ts";
import { formatSerial, VALUE } from "../profile.ts";
import { derOf, importRootKey, keyIdOf, loadX509, P256_SHA256 } from "../signing.ts";
import { rootPinOf } from "../token.ts";
import type { Trust } from "../verification/verify.ts";
import {
  caExtensions,
  caFault,
  clusterIdOfRoot,
  constrainedTo,
  readRoot,
  type Root,
} from "./root.ts";

/** Maximum number of certificates of each kind that are read from a server: each costs a signature check. */
const MAX_SHOWN = 32;

/** What a server says of its cluster's roots, as DER. Nothing in it is proved. */
export interface ShownRoots {
  /** The roots that it trusts. */
  readonly roots: readonly Bytes[];
  /** The roots that no longer sign, oldest first, each with its certificate for the next one. */
  readonly replaced: readonly { readonly root: Bytes; readonly crossCertificate: Bytes }[];
}

/**
 * Signs the name and key of the root `next` with the root `old`, and returns the DER. It has the dates of `next`.
 *
 * @param serial 16 random bytes
 * @throws {RootRejectedError} when `next` is not a root
 */
export async function crossSign(old: Root, next: Bytes, serial: Uint8Array): Promise<Bytes> {
  const { clusterId } = readRoot(next);
  const x509 = await loadX509();
  const issuer = new x509.X509Certificate(old.certificate);
  const subject = new x509.X509Certificate(next);
  const written = await x509.X509CertificateGenerator.create({
    serialNumber: formatSerial(serial),
    issuer: issuer.subjectName,
    subject: subject.subjectName,
    notBefore: subject.notBefore,
    notAfter: subject.notAfter,
    publicKey: subject.publicKey,
    signingKey: await importRootKey(old.privateKey),
    signingAlgorithm: P256_SHA256,
    extensions: [
      ...caExtensions(x509, clusterId, 0),
      new x509.SubjectKeyIdentifierExtension(keyIdOf(x509, subject)),
      new x509.AuthorityKeyIdentifierExtension(keyIdOf(x509, issuer)),
    ],
  });
  return derOf(written);
}

/**
 * Those of the shown roots that are not trusted yet, and to which cross-certificates lead from a trusted one. None
 * if the server has shown something malformed. Dates do not count here: a host may have been off for years.
 */
export function successorsOf(trust: Trust, shown: ShownRoots): readonly Bytes[] {
  const trusted = trust.roots.map((der) => readRoot(der).certificate);
  const reached: Certificate[] = [];
  try {
    for (const { crossCertificate } of shown.replaced.slice(-MAX_SHOWN)) {
      const cross = readCertificate(crossCertificate);
      // A root has also signed the key of each member. A member must not become a root by that.
      if (caFault(cross, VALUE.intermediateCa) !== null || !constrainedTo(cross, trust.clusterId)) {
        return [];
      }
      const isSigner = ({ subject, spki }: Certificate) =>
        equalBytes(subject, cross.issuer) && isSignedBy(cross, spki);
      if ([...reached.slice(-1), ...trusted].some(isSigner)) reached.push(cross);
    }
    return shown.roots.slice(0, MAX_SHOWN).filter((der) => {
      const { spki } = readCertificate(der);
      const hasKey = (other: Certificate) => equalBytes(other.spki, spki);
      return reached.some(hasKey) && !trusted.some(hasKey) &&
        clusterIdOfRoot(der) === trust.clusterId;
    });
  } catch (error) {
    if (error instanceof CertificateError || error instanceof RootRejectedError) return [];
    throw error;
  }
}

/** SHA-256 of a list of roots, base64url. A node and the leader compare their lists by it. */
export function digestOfRoots(roots: readonly Uint8Array[]): string {
  return encodeBase64url(sha256(concatBytes(...roots)));
}

/**
 * What people want to know of a root.
 *
 * @throws {RootRejectedError} when it is not a root
 */
export function describeRoot(der: Uint8Array): RootFacts {
  return { pin: encodeBase32(rootPinOf(der)), notAfterMs: readRoot(der).certificate.notAfterMs };
}
