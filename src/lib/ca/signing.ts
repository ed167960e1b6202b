import type { Name, X509Certificate } from "@peculiar/x509";
import { type Bytes, type Id, present } from "../../base/mod.ts";

/** The library that writes certificates and requests. */
export type X509Library = typeof import("@peculiar/x509");

/**
 * Loads the library at its first use, not at the start. It takes 0.08 s and 10 MB. A process that only checks
 * certificates, or only talks to the local socket, never needs it.
 */
export async function loadX509(): Promise<X509Library> {
  await import("reflect-metadata");
  return await import("@peculiar/x509");
}

/** The only key type used here, as WebCrypto names it. */
export const P256 = { name: "ECDSA", namedCurve: "P-256" } as const;
/** As {@linkcode P256}, for signing. */
export const P256_SHA256 = { ...P256, hash: "SHA-256" } as const;

/** A new key pair whose private key can be exported. */
export async function generateKeys(): Promise<CryptoKeyPair> {
  return await crypto.subtle.generateKey(P256, true, ["sign", "verify"]);
}

/** PKCS #8 DER of a private key. */
export async function exportPrivateKey(key: CryptoKey): Promise<Bytes> {
  return new Uint8Array(await crypto.subtle.exportKey("pkcs8", key));
}

/** `O=<cluster>, CN=<common name>`. Values are UTF-8, even where the library would choose differently. */
export function nameOf(x509: X509Library, clusterId: Id, commonName: string): Name {
  return new x509.Name([{ O: [{ utf8String: clusterId }] }, { CN: [{ utf8String: commonName }] }]);
}

/** DER of a certificate that the library made. */
export function derOf(certificate: X509Certificate): Bytes {
  return new Uint8Array(certificate.rawData);
}

/** A root's key identifier, hexadecimal. It is read, because other programs compute it in other ways. */
export function keyIdOf(x509: X509Library, root: X509Certificate): string {
  const extension = root.getExtension(x509.SubjectKeyIdentifierExtension);
  return present(extension?.keyId, "the root's key identifier");
}

/** @throws {TypeError} when it is not a P-256 key in PKCS #8 */
export async function importRootKey(pkcs8: Uint8Array): Promise<CryptoKey> {
  try {
    return await crypto.subtle.importKey("pkcs8", Uint8Array.from(pkcs8), P256, false, ["sign"]);
  } catch {
    // Without its cause: an error must hold nothing that has seen a private key.
    throw new TypeError("Cannot issue certificate: the root key is not a P-256 key in PKCS #8");
  }
}
