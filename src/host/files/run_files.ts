import type { Bytes } from "../../base/mod.ts";
import type { RunFiles } from "../ports.ts";
import { StateFiles } from "./files.ts";

/**
 * Files of the run directory, readable by root alone. The directory is a tmpfs, so "written" means that the
 * kernel has the data. It is lost only when the kernel ends, and so is the state that it describes.
 */
export class RunDirectory implements RunFiles {
  readonly #directory: string;
  readonly #files: StateFiles;

  /** The directory need not exist: it is made when something is written. */
  constructor(directory: string) {
    this.#directory = directory;
    this.#files = new StateFiles(directory);
  }

  /** The file's bytes, or null when there is none. */
  read(name: string): Bytes | null {
    return this.#files.read(name);
  }

  /** The file's length in bytes, or null when there is none. */
  size(name: string): number | null {
    return unlessMissing(() => Deno.statSync(this.#path(name)).size);
  }

  /** Replaces the file, or makes it. */
  replace(name: string, bytes: Uint8Array): void {
    this.#files.write(name, bytes);
  }

  /**
   * Appends in one write, but only if the file has this length.
   *
   * @throws when there is no room; then the file may have a part of the bytes
   */
  append(name: string, bytes: Uint8Array, length: number): "appended" | "other-file" {
    if (this.size(name) !== length) return "other-file";
    const options = { append: true, create: false };
    return unlessMissing(() => {
      Deno.writeFileSync(this.#path(name), bytes, options);
      return "appended";
    }) ?? "other-file";
  }

  /** Removes the file; does nothing when there is none. */
  remove(name: string): void {
    this.#files.remove(name);
    // A killed process may have left a replacement, which has the same secrets as the file.
    unlessMissing(() => Deno.removeSync(`${this.#path(name)}.new`));
  }

  #path(name: string): string {
    return `${this.#directory}/${name}`;
  }
}

function unlessMissing<T>(look: () => T): T | null {
  try {
    return look();
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}
