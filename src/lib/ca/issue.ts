import type { JsonGeneralName } from "@peculiar/x509";
import { type Bytes, type Id, type IpAddress, isId, plainTime, type Role } from "../../base/mod.ts";
import { readCertificate } from "./encoding/certificate.ts";
import { PeerRejectedError, RootRejectedError } from "./errors.ts";
import { formatMemberUri, managerServerName } from "./identity.ts";
import { formatSerial, isP256 } from "./profile.ts";
import { BACKDATE_MS, SECOND_MS, wholeSecond } from "./renewal.ts";
import { readRoot } from "./roots/root.ts";
import { derOf, importRootKey, keyIdOf, loadX509, nameOf, P256_SHA256 } from "./signing.ts";
import { type PeerIdentity, spkiHashOf, verifyPeer } from "./verification/verify.ts";

/** Options of {@linkcode issue}. */
export interface IssueOptions {
  /** DER. */
  readonly root: Uint8Array;
  /** PKCS #8 DER. */
  readonly rootKey: Uint8Array;
  /** SubjectPublicKeyInfo DER, as {@linkcode checkCsr} gives it. */
  readonly publicKey: Uint8Array;
  /** The cluster of the root. */
  readonly clusterId: Id;
  /** Role of the holder. */
  readonly role: Role;
  /** Id of the holder. */
  readonly id: Id;
  /** 16 random bytes. 126 bits of them make the serial number. */
  readonly serial: Uint8Array;
  /** Milliseconds since 1970, by the clock of the signing manager. */
  readonly nowMs: number;
  /** Time from `nowMs` to notAfter; at least a second. */
  readonly lifetimeMs: number;
  /** IP addresses at which other programs may reach a manager. They are not an identity. */
  readonly addresses?: readonly IpAddress[];
}

/**
 * Signs a certificate for a member, and returns its DER. It is valid from an hour before `nowMs` until
 * `lifetimeMs` after it, both in whole seconds, and no longer than the root. Only managers may be servers.
 *
 * Read the facts for the record (serial number, key hash, notAfter) from the result with
 * {@linkcode readIssued}: they differ slightly from the options.
 *
 * @throws {RootRejectedError} when `root` is not a root of `clusterId`, or is outside its validity period
 * @throws {TypeError} when an id is not valid, the public key is not P-256, or `rootKey` is not the root's
 * @throws {RangeError} when `serial` is not 16 bytes, or the lifetime is under a second
 */
export async function issue(options: IssueOptions): Promise<Bytes> {
  const { clusterId, role, id } = options;
  if (!isId(clusterId) || !isId(id)) {
    throw new TypeError("Cannot issue certificate: the cluster or member id is not an id");
  }
  if (!isP256(options.publicKey)) {
    throw new TypeError("Cannot issue certificate: the public key is not P-256");
  }
  const serialNumber = formatSerial(options.serial);
  const { notBeforeMs, notAfterMs } = lifetimeOf(options);
  const x509 = await loadX509();
  const root = new x509.X509Certificate(Uint8Array.from(options.root));
  const publicKey = Uint8Array.from(options.publicKey);
  const written = await x509.X509CertificateGenerator.create({
    serialNumber,
    issuer: root.subjectName,
    subject: nameOf(x509, clusterId, `${role} ${id}`),
    notBefore: new Date(notBeforeMs),
    notAfter: new Date(notAfterMs),
    publicKey,
    signingKey: await importRootKey(options.rootKey),
    signingAlgorithm: P256_SHA256,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(
        role === "manager"
          ? [x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]
          : [x509.ExtendedKeyUsage.clientAuth],
      ),
      new x509.SubjectAlternativeNameExtension(alternativeNames(options)),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      new x509.AuthorityKeyIdentifierExtension(keyIdOf(x509, root)),
    ],
  });
  return checked(derOf(written), options);
}

/** Reads a result of {@linkcode issue}, which has verified it already. Never use it for a peer's certificate. */
export function readIssued(
  der: Uint8Array,
): Pick<PeerIdentity, "serial" | "spkiHash" | "notAfterMs"> {
  const { serial, notAfterMs } = readCertificate(der);
  return { serial, spkiHash: spkiHashOf(der), notAfterMs };
}

/** Checks a new certificate as members do. This finds a root of a different cluster, and a wrong root key. */
function checked(leaf: Bytes, options: IssueOptions): Bytes {
  const trust = { clusterId: options.clusterId, roots: [options.root] };
  try {
    verifyPeer(leaf, trust, wholeSecond(options.nowMs));
  } catch (error) {
    if (!(error instanceof PeerRejectedError && error.code === "bad-signature")) throw error;
    throw new TypeError("Cannot issue certificate: the root key is not the key of the root CA");
  }
  return leaf;
}

function lifetimeOf(options: IssueOptions): { notBeforeMs: number; notAfterMs: number } {
  const { certificate: root } = readRoot(options.root);
  if (!(options.lifetimeMs >= SECOND_MS)) {
    throw new RangeError(
      `Cannot issue certificate: a lifetime of ${options.lifetimeMs} ms is under a second`,
    );
  }
  const issuedMs = wholeSecond(options.nowMs);
  const notAfterMs = Math.min(issuedMs + wholeSecond(options.lifetimeMs), root.notAfterMs);
  const clock = `this manager's clock says ${plainTime(options.nowMs)}`;
  if (notAfterMs <= issuedMs) {
    throw new RootRejectedError(
      "expired",
      `The cluster's root certificate expired at ${plainTime(root.notAfterMs)}, and ${clock}`,
    );
  }
  if (issuedMs < root.notBeforeMs) {
    throw new RootRejectedError(
      "not-yet-valid",
      `Cannot sign certificates: ${clock}. Correct the clock`,
    );
  }
  return { notBeforeMs: issuedMs - BACKDATE_MS, notAfterMs };
}

function alternativeNames(options: IssueOptions): JsonGeneralName[] {
  const names: JsonGeneralName[] = [{ type: "url", value: formatMemberUri(options) }];
  if (options.role === "manager") {
    names.push({ type: "dns", value: managerServerName(options.clusterId) });
  }
  for (const address of options.addresses ?? []) {
    names.push({ type: "ip", value: address.toString() });
  }
  return names;
}
