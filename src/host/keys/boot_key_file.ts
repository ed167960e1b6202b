import {
  decodeBase64url,
  decodeUtf8,
  encodeBase64url,
  encodeUtf8,
  type Id,
  isId,
  SecretBytes,
} from "../../base/mod.ts";
import { PUBLIC_KEY_BYTES } from "../../lib/esp/mod.ts";
import type { RunFiles } from "../ports.ts";
import { JOURNAL_FILE } from "./journal_file.ts";

/** Name of the file in the run directory. */
export const BOOT_KEY_FILE = "boot.key";

/** Content of the file: the boot key and the number of the last report, which must always fit together. */
export interface StoredBootKey {
  readonly privateKey: SecretBytes;
  /** The kernel's boot id when it was made. */
  readonly bootId: string;
  /** The cluster's incarnation when it was made. */
  readonly incarnation: Id;
  /** Number of the last report that may have been sent. */
  readonly reportNumber: number;
}

/** Replaces the file. */
export function writeBootKey(files: RunFiles, key: StoredBootKey): void {
  const { bootId, incarnation, reportNumber } = key;
  const privateKey = encodeBase64url(key.privateKey.reveal());
  const text = JSON.stringify({ v: 1, bootId, incarnation, reportNumber, privateKey });
  files.replace(BOOT_KEY_FILE, encodeUtf8(`${text}\n`));
}

/** Null when the file is missing, damaged, or of a different version. */
export function readBootKey(files: RunFiles): StoredBootKey | null {
  const bytes = files.read(BOOT_KEY_FILE);
  if (bytes === null) return null;
  try {
    const value: unknown = JSON.parse(decodeUtf8(bytes));
    if (!isFile(value)) return null;
    const { bootId, incarnation, reportNumber } = value;
    const privateKey = new SecretBytes(decodeBase64url(value.privateKey));
    if (privateKey.length !== PUBLIC_KEY_BYTES) return null;
    return { privateKey, bootId, incarnation, reportNumber };
  } catch {
    // The parser's error quotes the text, which has the private key: do not pass it on.
    return null;
  }
}

/** Whether a newer program has written the key or its journal. Then it is not known which SAs were installed with the key. */
export function isOfNewerProgram(files: RunFiles): boolean {
  const versionOf = (name: string, head: RegExp): number =>
    Number(head.exec(new TextDecoder().decode(files.read(name)?.subarray(0, 32)))?.[1]);
  return versionOf(BOOT_KEY_FILE, /^\{"v":(\d+)/) > 1 ||
    versionOf(JOURNAL_FILE, /^agent-journal (\d+)/) > 1;
}

interface File {
  readonly bootId: string;
  readonly incarnation: Id;
  readonly reportNumber: number;
  readonly privateKey: string;
}

function isFile(value: unknown): value is File {
  if (value === null || typeof value !== "object") return false;
  const file = value as Partial<Record<keyof File | "v", unknown>>;
  return file.v === 1 && typeof file.bootId === "string" && typeof file.privateKey === "string" &&
    typeof file.incarnation === "string" && isId(file.incarnation) &&
    typeof file.reportNumber === "number" && Number.isSafeInteger(file.reportNumber);
}
