import { decodeUtf8, encodeUtf8 } from "../../base/mod.ts";
import type { NodeFiles, RunFiles } from "../ports.ts";

type Directory = NodeFiles | Pick<RunFiles, "read" | "replace" | "remove">;

/**
 * One small JSON file. In the state directory, a write is durable when it returns. `Content` is what this release writes,
 * so a reader has to check the version and the fields that it relies on.
 */
export class JsonFile<Content> {
  readonly #files: Directory;
  readonly #name: string;
  readonly #format: (content: Content) => string;
  /** Whether the last read or write has found or left a file, even a damaged one. */
  isPresent = false;

  constructor(files: Directory, name: string, format?: (content: Content) => string) {
    this.#files = files;
    this.#name = name;
    this.#format = format ?? JSON.stringify;
  }

  /** Undefined if there is no file. @throws if it cannot be read, or is not JSON */
  read(): Content | undefined {
    const bytes = this.#files.read(this.#name);
    this.isPresent = bytes !== null;
    return bytes === null ? undefined : JSON.parse(decodeUtf8(bytes));
  }

  /** Null if the file is missing, unreadable or damaged, or if `decode` throws. */
  tryRead<Value>(decode: (content: Content) => Value): Value | null {
    try {
      const content = this.read();
      return content === undefined ? null : decode(content);
    } catch {
      return null;
    }
  }

  /** Replaces the file. Null removes it. */
  write(content: Content | null): void {
    const files = this.#files;
    if (content === null) files.remove(this.#name);
    else if ("replace" in files) files.replace(this.#name, encodeUtf8(this.#format(content)));
    else files.write(this.#name, encodeUtf8(this.#format(content)));
    this.isPresent = content !== null;
  }

  /** Whether `write` has succeeded. A full directory has a fault of its own, so no reason is given. */
  tryWrite(content: Content | null): boolean {
    try {
      this.write(content);
      return true;
    } catch {
      return false;
    }
  }
}

/** The format of a file that ends with a newline. */
export function jsonLine(content: unknown): string {
  return `${JSON.stringify(content)}\n`;
}
