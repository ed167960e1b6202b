import {
  type Bytes,
  decodeBase32,
  encodeBase32,
  encodeBase64url,
  equalBytes,
  newerTextFault,
  sha256,
} from "../../base/mod.ts";
import { CertificateError, readCertificate } from "./encoding/certificate.ts";
import { RootRejectedError, TokenRejectedError } from "./errors.ts";

const KINDS = {
  join: { prefix: "AGTKN", printedBy: '"agent init" or "agent token create"' },
  login: { prefix: "AGTOP", printedBy: '"agent operator add"' },
} as const;
const VERSION = "1";
const PIN_BYTES = 32;
const SECRET_BYTES = 16;

/** A host joins with a token, and an operator logs in with one. They differ only in their prefix. */
export type TokenKind = "join" | "login";

/** The parts of a token. */
export interface JoinToken {
  /** SHA-256 of the root's SubjectPublicKeyInfo. By it, a joining host recognises its cluster. */
  readonly rootSpkiPin: Uint8Array;
  /** 16 random bytes. With them, a joining host proves that it may join. */
  readonly secret: Uint8Array;
}

/**
 * `AGTKN-1-<pin>-<secret>`, both in base32. A login token begins with `AGTOP`.
 *
 * @throws {RangeError} when the pin is not 32 bytes or the secret not 16
 */
export function makeToken(token: JoinToken, kind: TokenKind = "join"): string {
  const { rootSpkiPin, secret } = token;
  if (rootSpkiPin.length !== PIN_BYTES || secret.length !== SECRET_BYTES) {
    throw new RangeError(
      `Cannot make join token: pin and secret are ${rootSpkiPin.length} and ${secret.length} ` +
        `bytes, not ${PIN_BYTES} and ${SECRET_BYTES}`,
    );
  }
  return [KINDS[kind].prefix, VERSION, encodeBase32(rootSpkiPin), encodeBase32(secret)].join("-");
}

/**
 * Parses exactly the form that {@linkcode makeToken} writes.
 *
 * @throws {TokenRejectedError} that names the malformed part and does not quote it
 */
export function parseToken(text: string, kind: TokenKind = "join"): JoinToken {
  const { prefix: expected, printedBy } = KINDS[kind];
  const [prefix, version, pin, secret, ...more] = text.split("-");
  if (prefix !== expected) {
    throw new TokenRejectedError(
      "not-a-token",
      `Invalid ${kind} token: it must begin with "${expected}-". Copy it exactly as ` +
        `${printedBy} printed it`,
    );
  }
  if (version !== VERSION) {
    throw new TokenRejectedError(
      "unknown-version",
      newerTextFault(`The ${kind} token`, text, Number(VERSION)) ??
        `The token's version is not ${VERSION}. Check that it was copied completely and ` +
          "correctly",
    );
  }
  if (pin === undefined || secret === undefined || more.length > 0) {
    throw new TokenRejectedError(
      "wrong-parts",
      `The token is not of the form ${expected}-${VERSION}-<pin>-<secret>. Check that it ` +
        "was copied completely",
    );
  }
  return {
    rootSpkiPin: decodePart(pin, PIN_BYTES, "bad-pin", "third part, the pin of the root CA,"),
    secret: decodePart(secret, SECRET_BYTES, "bad-secret", "fourth part, the secret,"),
  };
}

/**
 * SHA-256 of a root's SubjectPublicKeyInfo, 32 bytes: the pin in a token.
 *
 * @throws {RootRejectedError} when the bytes are not a certificate
 */
export function rootPinOf(rootDer: Uint8Array): Bytes {
  try {
    return sha256(readCertificate(rootDer).spki);
  } catch (cause) {
    if (!(cause instanceof CertificateError)) throw cause;
    throw new RootRejectedError("not-a-certificate", cause.message, { cause });
  }
}

/**
 * Whether an unverified root has the key that a token pins. The comparison takes constant time.
 *
 * @throws {RootRejectedError} when the bytes are not a certificate
 */
export function rootMatchesPin(rootDer: Uint8Array, pin: Uint8Array): boolean {
  return equalBytes(rootPinOf(rootDer), pin);
}

/**
 * SHA-256 of a token's secret, base64url, as the cluster stores it. A plain hash is enough, because 128
 * random bits cannot be guessed.
 */
export function hashSecret(secret: Uint8Array): string {
  return encodeBase64url(sha256(secret));
}

function decodePart(
  text: string,
  length: number,
  code: "bad-pin" | "bad-secret",
  what: string,
): Bytes {
  const characters = Math.ceil((length * 8) / 5);
  if (text.length !== characters) {
    throw new TokenRejectedError(
      code,
      `The token's ${what} has ${text.length} characters, not ${characters}. Check that ` +
        "it was copied completely",
    );
  }
  try {
    return decodeBase32(text);
  } catch {
    // Without its cause, so that the error never holds a part of a secret.
    throw new TokenRejectedError(
      code,
      `The token's ${what} is not lower-case base32. Check it for typos`,
    );
  }
}
