/**
 * A JSON value that changes often, and may be large. A small one is one file in its plain format. A large one is two files, so
 * that a change writes about as much as has changed:
 *
 * | file         | has                                                                        |
 * |--------------|----------------------------------------------------------------------------|
 * | `NAME`       | the base: the value of some moment, and a generation                       |
 * | `NAME.edits` | one edit from a base to the newest value, and the generation of that base  |
 *
 * Each write replaces one file atomically. Edits of an earlier generation are in the base already. A base without its edits is
 * damaged, because these may have taken a right away. Releases before 0.6.0 refuse a base by its version.
 *
 * @module
 */
import {
  applyJsonEdit,
  type Bytes,
  concatBytes,
  decodeUtf8,
  encodeBase64url,
  encodeUtf8,
  equalBytes,
  isObject,
  type JsonEdit,
  jsonEditOf,
  sha256,
} from "../../base/mod.ts";
import type { NodeFiles, RunFiles } from "../ports.ts";
import { editsOf } from "./paths.ts";

/** Maximum size of a value that is written whole. */
const SMALL_BYTES = 64 * 1024;
/** The first line of both files begins with this. No plain format has had this version. */
const MARK = '{"v":100,';

/** How a small value is stored. */
export interface PlainFormat<Value> {
  encode(value: Value): Bytes;
  /** May throw. */
  decode(bytes: Bytes): Value;
}

/** The files of a large value do not belong together, or do not match their checksums. */
export class DamagedFileError extends Error {
  override readonly name = "DamagedFileError";
}

/** The base that this process has written. */
interface FileBase<Value> {
  readonly value: Value;
  readonly bytes: number;
  /** The sum of all edits that were written for it. */
  editedBytes: number;
}

/** The one writer of such a value. No part of a value may be modified after it was written. */
export class EditedFile<Value> {
  readonly #files: Pick<NodeFiles, "read" | "write" | "remove">;
  readonly #name: string;
  readonly #plain: PlainFormat<Value>;
  #base: FileBase<Value> | null = null;
  /** That of the last base. Null: no file of edits is known to be there. */
  #generation: number | null = null;

  constructor(
    files: NodeFiles | Pick<RunFiles, "read" | "replace" | "remove">,
    name: string,
    plain: PlainFormat<Value>,
  ) {
    this.#files = {
      read: (one) => files.read(one),
      write: (one, bytes) =>
        "replace" in files ? files.replace(one, bytes) : files.write(one, bytes),
      remove: (one) => files.remove(one),
    };
    this.#name = name;
    this.#plain = plain;
  }

  /** Null when there is none. @throws {DamagedFileError} @throws what the plain format throws */
  read(): Value | null {
    const bytes = this.#files.read(this.#name);
    if (bytes === null) return null;
    if (!equalBytes(bytes.subarray(0, MARK.length), encodeUtf8(MARK))) {
      // An earlier release may have left it, with secrets.
      if (this.#files.read(editsOf(this.#name)) !== null) this.#files.remove(editsOf(this.#name));
      return this.#plain.decode(bytes);
    }
    const base = decodePart<Value>(bytes);
    const edits = decodePart<JsonEdit | null>(this.#files.read(editsOf(this.#name)));
    if (edits.generation > base.generation) throw new DamagedFileError("is damaged");
    this.#generation = base.generation;
    const edit = edits.generation === base.generation ? edits.content : null;
    return edit === null ? base.content : applyJsonEdit(base.content, edit) as Value;
  }

  /** @returns the number of bytes that were written */
  write(value: Value): number {
    const [base, generation] = [this.#base, this.#generation];
    if (base !== null && generation !== null) {
      const edits = encodePart(generation, jsonEditOf(base.value, value));
      // A new base is due when the edits have cost as much as it does.
      if ((base.editedBytes += edits.length) < base.bytes) {
        this.#files.write(editsOf(this.#name), edits);
        return edits.length;
      }
    }
    const plain = base === null || base.bytes <= SMALL_BYTES ? this.#plain.encode(value) : null;
    return plain !== null && plain.length <= SMALL_BYTES
      ? this.#writePlain(plain)
      : this.#writeBase(value);
  }

  /** Writes the plain format, which an earlier release can read, too. */
  writeWhole(value: Value): void {
    this.#writePlain(this.#plain.encode(value));
  }

  /** Whether the last write has left two files. */
  get isSplit(): boolean {
    return this.#base !== null;
  }

  /** Removes both files. */
  remove(): void {
    this.#base = this.#generation = null;
    this.#files.remove(this.#name);
    this.#files.remove(editsOf(this.#name));
  }

  #writePlain(bytes: Bytes): number {
    const hasEdits = this.#generation !== null;
    this.#base = null;
    this.#files.write(this.#name, bytes);
    this.#generation = null;
    if (hasEdits) this.#files.remove(editsOf(this.#name));
    return bytes.length;
  }

  #writeBase(value: Value): number {
    this.#base = null;
    if (this.#generation === null) this.#files.write(editsOf(this.#name), encodePart(0, null));
    const bytes = encodePart(this.#generation = (this.#generation ?? 0) + 1, value);
    this.#files.write(this.#name, bytes);
    this.#base = { value, bytes: bytes.length, editedBytes: 0 };
    return bytes.length;
  }
}

function encodePart(generation: number, content: unknown): Bytes {
  const body = encodeUtf8(JSON.stringify({ generation, content }));
  const head = `${MARK}"sha256":"${encodeBase64url(sha256(body))}"}\n`;
  return concatBytes(encodeUtf8(head), body, encodeUtf8("\n"));
}

function decodePart<Content>(
  bytes: Bytes | null,
): { readonly generation: number; readonly content: Content } {
  try {
    const [head = "", body = ""] = decodeUtf8(bytes ?? new Uint8Array()).split("\n");
    const header: unknown = JSON.parse(head);
    if (isObject(header) && header.sha256 === encodeBase64url(sha256(encodeUtf8(body)))) {
      return JSON.parse(body);
    }
  } catch {
    // The message of a parser would quote the file, which may have secrets.
  }
  throw new DamagedFileError("is damaged");
}
