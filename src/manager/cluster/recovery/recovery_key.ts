import {
  concatBytes,
  decodeBase32,
  encodeBase32,
  encodeUtf8,
  newerTextFault,
  pastedSecret,
  SecretBytes,
  sha256,
} from "../../../base/mod.ts";
import { BackupError } from "./backup_error.ts";

const PREFIX = "AGTBAK";
const VERSION = "1";
const KEY_BYTES = 32;
const CHECK_BYTES = 4;
const LABEL = "agent/recovery-key/1";

/** `AGTBAK-1-<key>-<checksum>`, both in base32: the text that opens a backup. */
export function formatRecoveryKey(key: SecretBytes): string {
  return [PREFIX, VERSION, encodeBase32(key.reveal()), recoveryKeyCheck(key)].join("-");
}

/** A checksum that tells keys apart. It is no secret: a short hash does not help to guess 256 random bits. */
export function recoveryKeyCheck(key: SecretBytes): string {
  const hash = sha256(concatBytes(encodeUtf8(LABEL), key.reveal()));
  return encodeBase32(hash.subarray(0, CHECK_BYTES));
}

/**
 * Parses the text that {@linkcode formatRecoveryKey} has made.
 *
 * @throws {BackupError} `bad-key`, which does not quote the text
 */
export function parseRecoveryKey(text: string): SecretBytes {
  const [prefix, version, key, check, ...more] = pastedSecret(text).split("-");
  const newer = prefix === PREFIX
    ? newerTextFault("The recovery key", pastedSecret(text), Number(VERSION))
    : null;
  if (newer !== null) throw new BackupError("bad-key", newer);
  if (prefix !== PREFIX || key === undefined || check === undefined || more.length > 0) {
    throw badKey(`it is not of the form ${PREFIX}-${VERSION}-<key>-<checksum>`);
  }
  if (version !== VERSION) throw badKey(`its version is not ${VERSION}`);
  let secret: SecretBytes;
  try {
    secret = new SecretBytes(decodeBase32(key));
  } catch {
    throw badKey("its third part is not lower-case base32");
  }
  if (secret.length !== KEY_BYTES || recoveryKeyCheck(secret) !== check) {
    throw badKey("its checksum does not match: a character is wrong or missing");
  }
  return secret;
}

function badKey(why: string): BackupError {
  return new BackupError(
    "bad-key",
    `Invalid recovery key (${why}). Copy it exactly as \`agent backup\` printed it`,
  );
}
