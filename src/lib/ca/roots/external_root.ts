import { createPrivateKey, sign } from "node:crypto";
import { type Bytes, equalBytes, type Id, plainDuration, plainTime } from "../../../base/mod.ts";
import type { ExternalRoot } from "../../../model/mod.ts";
import type { Certificate } from "../encoding/certificate.ts";
import { pemToCertificates } from "../encoding/pem.ts";
import { isSignedBy } from "../encoding/signature.ts";
import { RootRejectedError } from "../errors.ts";
import { clusterDomain } from "../identity.ts";
import { EXTENSION } from "../profile.ts";
import type { Trust } from "../verification/verify.ts";
import { clusterIdOfRoot, readRoot, type Root } from "./root.ts";

/** Minimum time for which a new root must still be valid. When it expires, no host reaches a manager. */
const MIN_LIFE_MS = 90 * 86_400_000;
/** Maximum size of a root. Each joining host reads all roots that the cluster has had. */
const MAX_ROOT_BYTES = 1024;

/**
 * Checks a root that a person has made. It needs the constraints of the cluster's own roots, a key that none of
 * the `earlier` roots had, and at least 90 days of life from `nowMs` on.
 *
 * @throws {RootRejectedError} that names the first fault, and never quotes the key
 */
export function readExternalRoot(external: ExternalRoot, earlier: Trust, nowMs: number): Root {
  const der = readOnlyCertificate(external.certificate);
  if (clusterIdOfRoot(der) !== earlier.clusterId) {
    throw new RootRejectedError("wrong-cluster", "The root CA was created for a different cluster");
  }
  if (der.length > MAX_ROOT_BYTES) {
    throw new RootRejectedError("not-a-root", `The root CA is larger than ${MAX_ROOT_BYTES} bytes`);
  }
  const { certificate } = readRoot(der);
  if (!certificate.extensions.has(EXTENSION.subjectKeyIdentifier)) {
    throw new RootRejectedError("not-a-root", "The root CA has no subject key identifier");
  }
  if (nowMs < certificate.notBeforeMs) {
    const from = plainTime(certificate.notBeforeMs);
    throw new RootRejectedError("not-yet-valid", `The root CA is not valid before ${from}`);
  }
  if (certificate.notAfterMs - nowMs < MIN_LIFE_MS) {
    throw new RootRejectedError(
      "expired",
      `The root CA expires at ${plainTime(certificate.notAfterMs)}, but must remain valid ` +
        `for ${plainDuration(MIN_LIFE_MS)}`,
    );
  }
  if (earlier.roots.some((old) => equalBytes(readRoot(old).certificate.spki, certificate.spki))) {
    throw new RootRejectedError(
      "wrong-key",
      "This cluster has already used a root CA with this key",
    );
  }
  return { certificate: der, privateKey: readKeyOf(certificate, external.key) };
}

/** A shell command that writes a root for this cluster to `root.pem`, and its key to `root.key`. */
export function externalRootCommand(clusterId: Id): string {
  return "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 " +
    `-keyout root.key -out root.pem -subj /O=${clusterId}/CN=root ` +
    "-addext basicConstraints=critical,CA:TRUE,pathlen:1 -addext keyUsage=critical,keyCertSign,cRLSign " +
    `-addext 'nameConstraints=critical,permitted;DNS:${clusterDomain(clusterId)}'`;
}

function readOnlyCertificate(pem: string): Bytes {
  try {
    const [der, ...more] = pemToCertificates(blocksOf(pem, "CERTIFICATE").join("\n"));
    if (der !== undefined && more.length === 0) return der;
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
  }
  throw new RootRejectedError(
    "not-a-certificate",
    "The root CA must be exactly one PEM certificate",
  );
}

/** Signs with the key, because a key file can claim any public key. */
function readKeyOf({ tbs, spki }: Certificate, pem: string): Bytes {
  try {
    const key = createPrivateKey(blocksOf(pem, "(?:[A-Z]+ )?PRIVATE KEY").at(-1) ?? "");
    if (isSignedBy({ tbs, signature: sign("sha256", tbs, key) }, spki)) {
      return new Uint8Array(key.export({ type: "pkcs8", format: "der" }));
    }
  } catch {
    // Without its cause: an error must hold nothing that has seen a private key.
    throw new RootRejectedError(
      "wrong-key",
      "The key must be a PEM-encoded P-256 key without a passphrase",
    );
  }
  throw new RootRejectedError("wrong-key", "The key does not belong to the root CA");
}

/** The blocks with this label, in their strict form. Other blocks and text around them are ignored: RFC 7468 section 2. */
function blocksOf(pem: string, label: string): string[] {
  return [...pem.matchAll(new RegExp(`-----BEGIN (${label})-----([^-]*)-----END \\1-----`, "g"))]
    .map(
      ([, found, body = ""]) => {
        const lines = body.replaceAll(/\s/g, "").match(/.{1,64}/g) ?? [];
        return [`-----BEGIN ${found}-----`, ...lines, `-----END ${found}-----`, ""].join("\n");
      },
    );
}
