import type { Bytes } from "../../base/mod.ts";
import { fsyncDirectory, writeFileDurably } from "../../lib/sys/mod.ts";
import type { NodeFiles } from "../ports.ts";

/** Files of the state directory, readable by root alone. */
export class StateFiles implements NodeFiles {
  readonly #directory: string;

  /** The directory has to exist. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  /** The file's bytes, or null when there is none. */
  read(name: string): Bytes | null {
    try {
      return Deno.readFileSync(`${this.#directory}/${name}`);
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return null;
      throw error;
    }
  }

  /** Replaces the file. The new one is durable when this returns. */
  write(name: string, bytes: Uint8Array): void {
    const path = `${this.#directory}/${name}`;
    const parent = path.slice(0, path.lastIndexOf("/"));
    Deno.mkdirSync(parent, { recursive: true, mode: 0o700 });
    writeFileDurably(path, bytes, 0o600);
    // The name of a new directory has to last, too.
    if (parent !== this.#directory) fsyncDirectory(this.#directory);
  }

  /** Overwrites and removes the file, and what a killed write has left. The medium may still keep the bytes. */
  wipe(name: string): void {
    for (const one of [name, `${name}.new`]) {
      const bytes = this.read(one);
      if (bytes === null) continue;
      using file = Deno.openSync(`${this.#directory}/${one}`, { write: true });
      file.writeSync(bytes.fill(0));
      file.syncSync();
      this.remove(one);
    }
  }

  /** Removes the file; does nothing when there is none. */
  remove(name: string): void {
    const path = `${this.#directory}/${name}`;
    try {
      Deno.removeSync(path);
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return;
      throw error;
    }
    fsyncDirectory(path.slice(0, path.lastIndexOf("/")));
  }
}
