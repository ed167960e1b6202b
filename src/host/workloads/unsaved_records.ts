import type { Id } from "../../base/mod.ts";
import { JsonFile, UNSAVED_ATTACHMENTS_FILE } from "../files/mod.ts";
import type { RunFiles } from "../ports.ts";
import type { AttachmentRecord } from "./attachment_store.ts";

/** Records by id. Null: it is deleted. */
export type RecordChanges = Map<Id, AttachmentRecord | null>;

/** The changes for which the disk has no room. They wait in the run directory, so they outlast a restart of the agent. */
export class UnsavedRecords {
  #file: JsonFile<{ v: number; changes: [Id, AttachmentRecord | null][] }> | undefined;

  /** @param files absent: no write succeeds */
  constructor(files: RunFiles | undefined) {
    this.#file = files && new JsonFile(files, UNSAVED_ATTACHMENTS_FILE);
  }

  /** What an earlier process has left; nothing if the file is damaged, or of a different version. */
  read(): RecordChanges {
    return this.#file?.tryRead(({ v, changes }) => new Map(v === 1 ? changes : [])) ?? new Map();
  }

  /** Replaces all. False: the run directory has not taken them. */
  write(changes: RecordChanges): boolean {
    if (this.#file === undefined) return false;
    if (changes.size > 0) return this.#file.tryWrite({ v: 1, changes: [...changes] });
    return !this.#file.isPresent || this.#file.tryWrite(null);
  }

  /** From now on the file belongs to the next process. */
  close(): void {
    this.#file = undefined;
  }
}
