/**
 * Why a backup cannot be opened:
 *
 * - `bad-key`: the text is no recovery key;
 * - `wrong-key`: the key is of a different backup;
 * - `not-a-backup`, `unknown-version`: the file is something else, or too new;
 * - `damaged`: the file was changed, or a part of it is missing.
 */
export type BackupErrorCode =
  | "bad-key"
  | "wrong-key"
  | "not-a-backup"
  | "unknown-version"
  | "damaged";

/** A backup cannot be opened; nothing has been changed. */
export class BackupError extends Error {
  /** `BackupError`. */
  override name = "BackupError";
  /** For programs. */
  readonly code: BackupErrorCode;

  /** `message` is a sentence for a person. */
  constructor(code: BackupErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}
