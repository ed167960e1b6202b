import type { Extension } from "@peculiar/x509";
import {
  assert,
  type Bytes,
  decodeUtf8,
  encodeHex,
  equalBytes,
  type Id,
  isId,
} from "../../../base/mod.ts";
import { type Certificate, CertificateError, readCertificate } from "../encoding/certificate.ts";
import { DerError, DerReader, TAG } from "../encoding/der.ts";
import { isSignedBy } from "../encoding/signature.ts";
import { RootRejectedError } from "../errors.ts";
import {
  EXTENSION,
  formatSerial,
  nameConstraints,
  rootCommonName,
  rootName,
  VALUE,
} from "../profile.ts";
import { wholeSecond } from "../renewal.ts";
import {
  derOf,
  exportPrivateKey,
  generateKeys,
  loadX509,
  nameOf,
  P256_SHA256,
  type X509Library,
} from "../signing.ts";

/**
 * How long a root is valid after it is made: 100 years of 365.25 days, so that no outage and no backup outlasts it.
 * A rotation ends a root. Its age must not begin one, because a wrong clock would then do what cannot be undone.
 */
const ROOT_LIFETIME_MS = 876_600 * 3_600_000;
/**
 * The notBefore of every root. It is not the time at which the root is made: if the clock was ahead then, no
 * host could trust the cluster's certificates until that date. A clock that
 * shows an earlier date is wrong.
 */
const ROOT_NOT_BEFORE_MS = Date.UTC(2025, 0, 1);
const NAME_CONSTRAINTS_OID = "2.5.29.30";

/** Options of {@linkcode createRoot}. */
export interface CreateRootOptions {
  /** The new cluster. */
  readonly clusterId: Id;
  /** 16 random bytes. */
  readonly serial: Uint8Array;
  /** Milliseconds since 1970. */
  readonly nowMs: number;
}

/** A root and its key. */
export interface Root {
  /** DER. */
  readonly certificate: Bytes;
  /** PKCS #8 DER. It never leaves the managers. */
  readonly privateKey: Bytes;
}

/**
 * Makes a cluster's root with a new P-256 key. It is valid until 100 years after `nowMs`, and only for names
 * in the cluster's DNS domain. Its path length is 1, because 0 would leave no room for a cross-signed
 * successor.
 *
 * @throws {TypeError} when `clusterId` is not an id
 * @throws {RangeError} when `serial` is not 16 bytes
 */
export async function createRoot(options: CreateRootOptions): Promise<Root> {
  const { clusterId, nowMs } = options;
  if (!isId(clusterId)) throw new TypeError("Cannot create root: the cluster id is not an id");
  const serial = formatSerial(options.serial);
  const x509 = await loadX509();
  const keys = await generateKeys();
  const written = await x509.X509CertificateGenerator.createSelfSigned({
    name: nameOf(x509, clusterId, rootCommonName(serial)),
    serialNumber: serial,
    notBefore: new Date(ROOT_NOT_BEFORE_MS),
    notAfter: new Date(wholeSecond(nowMs) + ROOT_LIFETIME_MS),
    keys,
    signingAlgorithm: P256_SHA256,
    extensions: [
      ...caExtensions(x509, clusterId, 1),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  const certificate = derOf(written);
  // A certificate that members would refuse must not become a cluster's root.
  assert(clusterIdOfRoot(certificate) === clusterId, "the new root CA is of the cluster");
  return { certificate, privateKey: await exportPrivateKey(keys.privateKey) };
}

/** The constraints of an authority of this cluster, below which `pathLength` more may follow. */
export function caExtensions(x509: X509Library, clusterId: Id, pathLength: 0 | 1): Extension[] {
  return [
    new x509.BasicConstraintsExtension(true, pathLength, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
    new x509.Extension(NAME_CONSTRAINTS_OID, true, nameConstraints(clusterId)),
  ];
}

/**
 * The cluster of a root certificate. The certificate is checked to have the profile of {@linkcode createRoot},
 * its own signature included. Only the pin of a token proves that it is the *right* root, and
 * {@linkcode verifyPeer} checks its dates.
 *
 * @throws {RootRejectedError} when it is not such a root
 */
export function clusterIdOfRoot(der: Uint8Array): Id {
  const root = readRoot(der);
  if (!isSignedBy(root.certificate, root.certificate.spki)) {
    throw new RootRejectedError("bad-signature", "The root CA is not signed by its own key");
  }
  return root.clusterId;
}

/** A root whose profile and names are checked; its signature is not. */
export interface ReadRoot {
  readonly certificate: Certificate;
  readonly clusterId: Id;
}

/** @throws {RootRejectedError} when the profile or the names are not those of a root */
export function readRoot(der: Uint8Array): ReadRoot {
  const certificate = read(der);
  const fault = caFault(certificate, VALUE.rootCa);
  if (fault !== null) throw new RootRejectedError("not-a-root", `Not a root CA: ${fault}`);
  const clusterId = organizationOf(certificate.subject);
  if (
    clusterId === null || !isNamedRight(certificate, clusterId) ||
    !equalBytes(certificate.issuer, certificate.subject) || !constrainedTo(certificate, clusterId)
  ) {
    throw new RootRejectedError(
      "wrong-name",
      "The root CA's subject, issuer and name constraint do not name the same cluster",
    );
  }
  return { certificate, clusterId };
}

/** A root from outside may have any name after the cluster's id, but not that of a different root of ours. */
function isNamedRight({ subject, serial }: Certificate, clusterId: Id): boolean {
  return equalBytes(subject, rootName(clusterId, serial)) ||
    !new TextDecoder().decode(subject).includes(rootCommonName(""));
}

function read(der: Uint8Array): Certificate {
  try {
    return readCertificate(der);
  } catch (cause) {
    if (!(cause instanceof CertificateError)) throw cause;
    const code = cause.code === "not-a-certificate" ? cause.code : "not-a-root";
    throw new RootRejectedError(code, cause.message, { cause });
  }
}

const CA_EXTENSIONS: ReadonlySet<string> = new Set([
  EXTENSION.basicConstraints,
  EXTENSION.keyUsage,
  EXTENSION.nameConstraints,
]);

/**
 * Why a certificate cannot be an authority with these basic constraints; null if it can. It must have no
 * extended key usage, because most verifiers apply that to the certificates that it signs.
 */
export function caFault(certificate: Certificate, basicConstraints: string): string | null {
  const { extensions } = certificate;
  for (const [id, { kind }] of extensions) {
    if (kind === "critical" && !CA_EXTENSIONS.has(id)) return `critical extension ${id} is unknown`;
  }
  const constraints = extensions.get(EXTENSION.basicConstraints);
  if (
    constraints?.kind !== "critical" || encodeHex(constraints.value) !== basicConstraints
  ) {
    return "basic constraints are missing, or wrong for its position in the chain";
  }
  const usage = extensions.get(EXTENSION.keyUsage);
  if (usage?.kind !== "critical" || encodeHex(usage.value) !== VALUE.caKeyUsage) {
    return "key usage must be certificate signing and CRL signing";
  }
  return extensions.has(EXTENSION.extendedKeyUsage) ? "it has an extended key usage" : null;
}

/** Whether the certificate's name constraint is exactly the cluster's. */
export function constrainedTo(certificate: Certificate, clusterId: Id): boolean {
  const constraint = certificate.extensions.get(EXTENSION.nameConstraints);
  return constraint?.kind === "critical" &&
    equalBytes(constraint.value, nameConstraints(clusterId));
}

/** Whether a root names its cluster in a PrintableString. Release a1c3dc2 refuses such a root. */
export function hasPrintableName(der: Uint8Array): boolean {
  return firstValueOf(readRoot(der).certificate.subject).peek() === TAG.printableString;
}

function firstValueOf(name: Uint8Array): DerReader {
  const attribute = new DerReader(name).enter(TAG.sequence).enter(TAG.set).enter(TAG.sequence);
  attribute.oid();
  return attribute;
}

/** The id in the first attribute of a name. RFC 5280 section 4.1.2.4 allows two string types. */
function organizationOf(name: Uint8Array): Id | null {
  try {
    const attribute = firstValueOf(name);
    const tag = attribute.peek() === TAG.printableString ? TAG.printableString : TAG.utf8String;
    const text = decodeUtf8(attribute.content(tag));
    return isId(text) ? text : null;
  } catch (error) {
    if (error instanceof DerError || error instanceof TypeError) return null;
    throw error;
  }
}
