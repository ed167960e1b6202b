/** Verifies what `ssh-keygen -Y sign` writes: OpenSSH's PROTOCOL.sshsig, with the keys of RFC 8709, RFC 5656 and RFC 8332. */
import { Buffer } from "node:buffer";
import { createHash, createPublicKey, type KeyObject, verify } from "node:crypto";
import {
  type Bytes,
  concatBytes,
  decodeUtf8,
  encodeBase64url,
  encodeUtf8,
  sha256,
} from "../../base/mod.ts";
import type { SignedText } from "../../model/mod.ts";
import { ReleaseError } from "./release_error.ts";

const MAGIC = "SSHSIG";
/** A signature for a different purpose, such as a commit, is no release. */
const NAMESPACE = "agent";
const ARMOR = /-----BEGIN SSH SIGNATURE-----([^-]*)-----END SSH SIGNATURE-----/;
/** Minimum size of an RSA modulus: 2048 bits. */
const MIN_RSA_BYTES = 256;
const P256_BYTES = 32;

/** Reads the types of RFC 4251 section 5. */
class WireReader {
  #rest: Bytes;

  constructor(bytes: Bytes) {
    this.#rest = bytes;
  }

  take(length: number): Bytes {
    if (length > this.#rest.length) throw new RangeError("The bytes end early");
    const taken = this.#rest.slice(0, length);
    this.#rest = this.#rest.subarray(length);
    return taken;
  }

  number(): number {
    return new DataView(this.take(4).buffer).getUint32(0);
  }

  bytes(): Bytes {
    return this.take(this.number());
  }

  text(): string {
    return decodeUtf8(this.bytes());
  }

  /** An `mpint` without its leading zeros. */
  magnitude(): Bytes {
    const bytes = this.bytes();
    return bytes.subarray(Math.max(0, bytes.findIndex(Boolean)));
  }
}

type Verifier = (algorithm: string, data: Bytes, signature: Bytes) => boolean;

/** The fingerprint of a key in base64, as `ssh-keygen -l` prints it. @throws {ReleaseError} for a key that cannot be used */
export function fingerprintOfKey(base64: string): string {
  return reading("The key is damaged", () => {
    const blob = Uint8Array.fromBase64(base64);
    verifierOf(blob);
    return fingerprintOf(blob);
  });
}

/** The fingerprint of the key that has signed a text. The caller decides whether it trusts that key. @throws {ReleaseError} */
export function signerOf({ text, signature }: SignedText): string {
  return reading("The signature was not created by `ssh-keygen -Y sign`", () => {
    const outer = new WireReader(Uint8Array.fromBase64(ARMOR.exec(signature)?.[1] ?? ""));
    if (decodeUtf8(outer.take(MAGIC.length)) !== MAGIC || outer.number() !== 1) {
      throw new RangeError("The format is unknown");
    }
    const [key, namespace, reserved, hash] = [
      outer.bytes(),
      outer.text(),
      outer.bytes(),
      outer.text(),
    ];
    if (namespace !== NAMESPACE) {
      throw new ReleaseError(`The signature is for a different purpose. Sign with -n ${NAMESPACE}`);
    }
    if (hash !== "sha256" && hash !== "sha512") throw new RangeError("The hash is unknown");
    const digest = createHash(hash).update(encodeUtf8(text)).digest();
    const fields = [encodeUtf8(namespace), reserved, encodeUtf8(hash), digest].map(withLength);
    const inner = new WireReader(outer.bytes());
    if (!verifierOf(key)(inner.text(), concatBytes(encodeUtf8(MAGIC), ...fields), inner.bytes())) {
      throw new ReleaseError(
        "The signature does not match: the file was changed after it was signed",
      );
    }
    return fingerprintOf(key);
  });
}

function verifierOf(blob: Bytes): Verifier {
  const reader = new WireReader(blob);
  const type = reader.text();
  if (type === "ssh-ed25519") {
    const key = keyOf({ kty: "OKP", crv: "Ed25519", x: encodeBase64url(reader.bytes()) });
    return (algorithm, data, signature) => algorithm === type && verify(null, data, key, signature);
  }
  if (type === "ecdsa-sha2-nistp256" && reader.text() === "nistp256") {
    const point = new WireReader(reader.bytes());
    // OpenSSH has only uncompressed points, which begin with 4: SEC 1, section 2.3.3.
    if (point.take(1)[0] !== 4) throw new ReleaseError("This ECDSA key is damaged");
    const coordinate = (): string => encodeBase64url(point.take(P256_BYTES));
    const key = keyOf({ kty: "EC", crv: "P-256", x: coordinate(), y: coordinate() });
    return (algorithm, data, signature) => {
      const pair = new WireReader(signature);
      const next = (): Bytes => padded(pair.magnitude(), P256_BYTES);
      return algorithm === type &&
        verify("sha256", data, { key, dsaEncoding: "ieee-p1363" }, Buffer.concat([next(), next()]));
    };
  }
  if (type === "ssh-rsa") {
    const [e, n] = [reader.magnitude(), reader.magnitude()];
    if (n.length < MIN_RSA_BYTES) throw new ReleaseError("An RSA key needs at least 2048 bits");
    const key = keyOf({ kty: "RSA", e: encodeBase64url(e), n: encodeBase64url(n) });
    return (algorithm, data, signature) => {
      const [, bits] = /^rsa-sha2-(256|512)$/.exec(algorithm) ?? [];
      return bits !== undefined && verify(`sha${bits}`, data, key, padded(signature, n.length));
    };
  }
  throw new ReleaseError(
    "A release key must be Ed25519, ECDSA P-256 or RSA, and cannot be a FIDO key or a " +
      "certificate. Create one with `ssh-keygen -t ed25519`",
  );
}

function keyOf(key: Readonly<Record<string, string>>): KeyObject {
  return createPublicKey({ key, format: "jwk" });
}

function fingerprintOf(blob: Bytes): string {
  return `SHA256:${sha256(blob).toBase64({ omitPadding: true })}`;
}

function padded(bytes: Bytes, length: number): Bytes {
  return concatBytes(new Uint8Array(length - bytes.length), bytes);
}

function withLength(bytes: Uint8Array): Bytes {
  const length = new Uint8Array(4);
  new DataView(length.buffer).setUint32(0, bytes.length);
  return concatBytes(length, bytes);
}

function reading(refusal: string, read: () => string): string {
  try {
    return read();
  } catch (cause) {
    throw cause instanceof ReleaseError ? cause : new ReleaseError(refusal, { cause });
  }
}
