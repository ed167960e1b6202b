import { encodeUtf8, equalBytes } from "../../base/mod.ts";
import type { NodeFiles } from "../mod.ts";
import type { EncryptionMemory } from "./encryption_probe.ts";

/** Name of the file in the state directory. It must survive the loss of the run directory. */
export const ENCRYPTION_FILE = "encryption";

/** The kernel and the agent for which a result holds. A different kernel or agent version tries again. */
export interface TriedBy {
  /** Boot id of the running kernel. */
  readonly bootId: string;
  readonly agentVersion: string;
}

/** Remembers in a file that this kernel can encrypt. The file names that kernel and the agent. */
export class EncryptionFile implements EncryptionMemory {
  readonly #files: NodeFiles;
  readonly #content: Uint8Array;

  /** Uses the files of the state directory. */
  constructor(files: NodeFiles, { bootId, agentVersion }: TriedBy) {
    this.#files = files;
    this.#content = encodeUtf8(`${JSON.stringify({ v: 1, bootId, agentVersion })}\n`);
  }

  /** Whether the file is of this kernel and this agent. */
  read(): boolean {
    const bytes = this.#files.read(ENCRYPTION_FILE);
    return bytes !== null && equalBytes(bytes, this.#content);
  }

  /** Never throws: without the file, the next start tries again. */
  write(able: boolean): void {
    try {
      if (!able) this.#files.remove(ENCRYPTION_FILE);
      else if (!this.read()) this.#files.write(ENCRYPTION_FILE, this.#content);
    } catch {
      // Ignore a full disk: more important writes report it.
    }
  }
}
