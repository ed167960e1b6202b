import { decodeUtf8, encodeUtf8, type Id } from "../../base/mod.ts";
import { UNSAVED_ATTACHMENTS_FILE } from "../files/mod.ts";
import type { RunFiles } from "../ports.ts";
import type { AttachmentRecord } from "./attachment_store.ts";

/** Records by id. Null: it is deleted. */
export type RecordChanges = Map<Id, AttachmentRecord | null>;

/** The changes for which the disk has no room. They wait in the run directory, so they outlast a restart of the agent. */
export class UnsavedRecords {
  #files: RunFiles | undefined;
  #exists = false;

  /** @param files absent: no write succeeds */
  constructor(files: RunFiles | undefined) {
    this.#files = files;
  }

  /** What an earlier process has left; nothing if the file is damaged, or of a different version. */
  read(): RecordChanges {
    try {
      const bytes = this.#files?.read(UNSAVED_ATTACHMENTS_FILE) ?? null;
      if (bytes === null) return new Map();
      this.#exists = true;
      const { v, changes } = JSON.parse(decodeUtf8(bytes));
      return new Map(v === 1 ? changes : []);
    } catch {
      return new Map();
    }
  }

  /** Replaces all. False: the run directory has not taken them. */
  write(changes: RecordChanges): boolean {
    if (this.#files === undefined) return false;
    try {
      if (changes.size > 0) {
        this.#files.replace(
          UNSAVED_ATTACHMENTS_FILE,
          encodeUtf8(JSON.stringify({ v: 1, changes: [...changes] })),
        );
      } else if (this.#exists) this.#files.remove(UNSAVED_ATTACHMENTS_FILE);
      this.#exists = changes.size > 0;
      return true;
    } catch {
      return false;
    }
  }

  /** From now on the file belongs to the next process. */
  close(): void {
    this.#files = undefined;
  }
}
