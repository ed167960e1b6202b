import { generateKeyPairSync, sign } from "node:crypto";
import { type Bytes, decodeHex, encodeBase64url, encodeHex, sha256 } from "../../base/mod.ts";
import { checkDer, DerError, DerReader, encodeElement, TAG } from "./encoding/der.ts";
import { privateKeyToPem } from "./encoding/pem.ts";
import { isSignedBy, type Signed } from "./encoding/signature.ts";
import { CsrRejectedError } from "./errors.ts";
import { ECDSA_SHA256, isP256 } from "./profile.ts";

/** Maximum size of a request. Ours have about 220 bytes. */
const MAX_CSR_BYTES = 4096;

/** A new key and the request to certify it. */
export interface KeyAndCsr {
  /** PKCS #8 in PEM. It stays on the host that made it. */
  readonly privateKey: string;
  /** PKCS #10 DER. */
  readonly csr: Bytes;
}

/** The facts that the authority takes from a request. */
export interface CheckedCsr {
  /** SubjectPublicKeyInfo DER, P-256. */
  readonly publicKey: Bytes;
  /** Its SHA-256, base64url. */
  readonly spkiHash: string;
}

/**
 * Makes a P-256 key and a request to certify it. The request has no names: the authority sets them.
 *
 * The library that writes certificates is not used here. Every host makes a request when it joins and at each
 * renewal, and would load that library, 85 ms and 10 MB, only for this.
 */
export function createKeyAndCsr(): KeyAndCsr {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const spki = publicKey.export({ format: "der", type: "spki" });
  // CertificationRequestInfo (RFC 2986 section 4.1): version 0, no subject, the key, no attributes.
  const info = encodeElement(
    TAG.sequence,
    encodeElement(TAG.integer, new Uint8Array(1)),
    encodeElement(TAG.sequence),
    spki,
    encodeElement(TAG.context0),
  );
  // A BIT STRING begins with the number of bits that its last byte does not use.
  const signature = encodeElement(
    TAG.bitString,
    new Uint8Array(1),
    sign("sha256", info, privateKey),
  );
  return {
    privateKey: privateKeyToPem(privateKey.export({ format: "der", type: "pkcs8" })),
    csr: encodeElement(TAG.sequence, info, decodeHex(ECDSA_SHA256), signature),
  };
}

/**
 * Checks a PKCS #10 request (RFC 2986): P-256, ECDSA with SHA-256, signed by the key that it asks for. The
 * signature proves that the sender holds the key. Names and attributes are ignored: only the key gets into a
 * certificate.
 *
 * @throws {CsrRejectedError} when it is not such a request
 */
export function checkCsr(der: Uint8Array): CheckedCsr {
  if (der.length > MAX_CSR_BYTES) {
    throw new CsrRejectedError(
      "too-large",
      `The request is ${der.length} bytes, which exceeds the limit of ${MAX_CSR_BYTES}`,
    );
  }
  const request = readCsr(der);
  if (!isP256(request.spki)) {
    throw new CsrRejectedError("wrong-key", "The request's key is not P-256. Generate a P-256 key");
  }
  if (request.algorithm !== ECDSA_SHA256) {
    throw new CsrRejectedError(
      "wrong-algorithm",
      "The request must be signed with ECDSA and SHA-256",
    );
  }
  if (!isSignedBy(request, request.spki)) {
    throw new CsrRejectedError("bad-signature", "The request is not signed by its own key");
  }
  return { publicKey: request.spki, spkiHash: encodeBase64url(sha256(request.spki)) };
}

interface ReadCsr extends Signed {
  readonly spki: Bytes;
  readonly algorithm: string;
}

/** `{ { version 0, subject, spki, [0] attributes }, signatureAlgorithm, signature }`. */
function readCsr(der: Uint8Array): ReadCsr {
  try {
    checkDer(der);
    const file = new DerReader(der);
    const outer = file.enter(TAG.sequence);
    file.end();
    const tbs = outer.element(TAG.sequence);
    const algorithm = encodeHex(outer.element(TAG.sequence));
    const signature = outer.bits();
    outer.end();
    const fields = new DerReader(tbs).enter(TAG.sequence);
    if (encodeHex(fields.content(TAG.integer)) !== "00") throw new DerError("Its version is not 0");
    fields.element(TAG.sequence);
    const spki = Uint8Array.from(fields.element(TAG.sequence));
    fields.element(TAG.context0);
    fields.end();
    return { tbs, algorithm, signature, spki };
  } catch (cause) {
    if (!(cause instanceof DerError)) throw cause;
    throw new CsrRejectedError(
      "not-a-csr",
      `Expected a single DER-encoded PKCS #10 request: ${cause.message}`,
      { cause },
    );
  }
}
