import { encodeUtf8, isId, newId, type Random } from "../../base/mod.ts";
import type { RunFiles } from "../ports.ts";

/** Name of the file in the run directory. */
export const BOOT_ID_FILE = "boot.id";

/**
 * Identifies this boot of this machine across restarts of the agent. The kernel's own boot id is not enough:
 * the containers of a host share it, and a machine that was copied with its memory keeps it. So a random id
 * follows it: `<kernel's boot id>.<id>`.
 */
export class BootId {
  readonly #files: RunFiles;
  readonly #kernel: string;
  readonly #random: Random;
  #text: string;

  /** Reads the id that an earlier process of this boot has drawn, or draws a new one. */
  constructor(
    { files, kernel, random }: {
      readonly files: RunFiles;
      /** The kernel's boot id. */
      readonly kernel: string;
      readonly random: Random;
    },
  ) {
    this.#files = files;
    this.#kernel = kernel;
    this.#random = random;
    this.#text = this.#read() ?? this.#draw();
  }

  /** The id as it is sent to other machines. */
  get text(): string {
    return this.#text;
  }

  /** The kernel's own id, which only a boot changes. */
  get kernel(): string {
    return this.#kernel;
  }

  /** Draws a new id, because a copy of this machine has the same one. */
  renew(): void {
    this.#text = this.#draw();
  }

  #read(): string | null {
    const text = new TextDecoder().decode(this.#files.read(BOOT_ID_FILE) ?? new Uint8Array());
    const prefix = `${this.#kernel}.`;
    return text.startsWith(prefix) && isId(text.slice(prefix.length)) ? text : null;
  }

  #draw(): string {
    const text = `${this.#kernel}.${newId(this.#random)}`;
    try {
      this.#files.replace(BOOT_ID_FILE, encodeUtf8(text));
    } catch {
      // The run directory is full: the next process draws a new id, as after a reboot.
    }
    return text;
  }
}
