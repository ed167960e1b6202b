import { type Bytes, decodeUtf8, encodeUtf8 } from "../../base/mod.ts";
import {
  decodeJournal,
  encodeJournalHeader,
  encodeJournalRecord,
  type Installation,
  type Journal,
  type LiveEpochs,
} from "../../lib/esp/mod.ts";
import type { RunFiles } from "../ports.ts";

/** Name of the file in the run directory. */
export const JOURNAL_FILE = "journal";
/** Minimum length of a file that is worth rewriting. */
const SMALL_BYTES = 64 * 1024;

/**
 * The journal of one boot key, in memory and as a file. The file rules out every key that was installed. If it is changed
 * or removed from outside, it is written again from memory.
 */
export class JournalFile {
  readonly #files: RunFiles;
  readonly #bootKey: string;
  #journal: Journal;
  #lengthBytes: number;
  #compactBytes: number;

  private constructor(files: RunFiles, bootKey: string, journal: Journal, lengthBytes: number) {
    this.#files = files;
    this.#bootKey = bootKey;
    this.#journal = journal;
    this.#lengthBytes = lengthBytes;
    this.#compactBytes = lengthBytes;
  }

  /**
   * Reads the file of an earlier process.
   *
   * @param bootKey digest of the public boot key; the journal of a different key counts as damaged
   */
  static read(files: RunFiles, bootKey: string): JournalFile | "missing" | "damaged" {
    const bytes = files.read(JOURNAL_FILE);
    if (bytes === null) return "missing";
    const text = textOf(bytes);
    const reading = text === null ? null : decodeJournal(text, bootKey);
    if (reading === null || reading.kind === "damaged") return "damaged";
    // An unfinished last line would swallow the next record. `validLength` excludes it, so the next write
    // finds a different length and rewrites the file.
    return new JournalFile(files, bootKey, reading.journal, reading.validLength);
  }

  /** Replaces the file with an empty journal. */
  static make(files: RunFiles, bootKey: string): JournalFile {
    const text = encodeJournalHeader(bootKey);
    files.replace(JOURNAL_FILE, encodeUtf8(text));
    return new JournalFile(files, bootKey, decode(text, bootKey), text.length);
  }

  /** Content of the file. */
  get journal(): Journal {
    return this.#journal;
  }

  /**
   * Appends to the journal; the file is written when this returns.
   *
   * @throws if the write fails. Memory is unchanged then. The file may have part of the records, which is
   * harmless: keys that were not installed count as installed
   */
  record(installations: readonly Installation[]): void {
    const text = installations.map(encodeJournalRecord).join("");
    // After a partial write the file has a different length, so the next call rewrites it.
    const answer = this.#files.append(JOURNAL_FILE, encodeUtf8(text), this.#lengthBytes);
    if (answer === "appended") this.#lengthBytes += text.length;
    else this.#rewrite(text);
    for (const installation of installations) this.#journal.add(installation);
  }

  /** Takes note of retired epochs. Rewrites the file without them when most of it may be obsolete. */
  compact(live: LiveEpochs): void {
    this.#journal.retireAllBut(live);
    if (this.#lengthBytes <= 2 * this.#compactBytes + SMALL_BYTES) return;
    const text = this.#journal.compact(this.#bootKey);
    this.#files.replace(JOURNAL_FILE, encodeUtf8(text));
    this.#journal = decode(text, this.#bootKey);
    this.#lengthBytes = text.length;
    this.#compactBytes = text.length;
  }

  /** Writes the file again if it is missing or its length has changed. */
  restore(): void {
    if (this.#files.size(JOURNAL_FILE) !== this.#lengthBytes) this.#rewrite("");
  }

  #rewrite(added: string): void {
    const text = this.#journal.compact(this.#bootKey) + added;
    this.#files.replace(JOURNAL_FILE, encodeUtf8(text));
    this.#lengthBytes = text.length;
  }
}

/** Decodes a text that this file's functions have encoded. */
function decode(text: string, bootKey: string): Journal {
  const reading = decodeJournal(text, bootKey);
  if (reading.kind === "intact") return reading.journal;
  throw new Error(`Cannot read the new journal: line ${reading.line}`);
}

/** Null when the bytes are not UTF-8. */
function textOf(bytes: Bytes): string | null {
  try {
    return decodeUtf8(bytes);
  } catch {
    return null;
  }
}
