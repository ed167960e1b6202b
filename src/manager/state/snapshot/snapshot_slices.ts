import { type Bytes, canonicalJson, type Json } from "../../../base/mod.ts";
import { StateDecodeError } from "../decode_error.ts";

/** Maximum size of a slice. It takes about two milliseconds to encode. */
const SLICE_BYTES = 32 * 1024;

/**
 * The JSON text of an object, in slices that are encoded on demand. Each member, and each item of a member that is a
 * list, has a line of its own. So {@linkcode JsonSliceReader} can parse them one by one.
 */
export function* jsonSlices(value: object): Generator<Bytes> {
  const encoder = new TextEncoder();
  const slice = new Uint8Array(SLICE_BYTES);
  let length = 0;
  // Each text is encoded at once. Texts that were gathered would grow old, and cause full garbage collections.
  for (let text of tokensOf(value)) {
    for (;;) {
      const { read, written } = encoder.encodeInto(text, slice.subarray(length));
      length += written;
      if (read === text.length) break;
      yield slice.slice(0, length);
      text = text.slice(read);
      length = 0;
    }
  }
  yield slice.slice(0, length);
}

/** Whether the text begins as {@linkcode jsonSlices} begins it. A snapshot of c7976cd is a single line. */
export function isSnapshotInLines(bytes: Uint8Array): boolean {
  return String.fromCharCode(...bytes.subarray(0, 2)) === "{\n";
}

function* tokensOf(value: object): Generator<string> {
  yield "{";
  for (const [place, [key, member]] of Object.entries(value).entries()) {
    yield `${place === 0 ? "" : ","}\n${JSON.stringify(key)}:`;
    const isList = typeof member === "object" && member !== null && Symbol.iterator in member;
    if (isList) yield* tokensOfList(member);
    else yield canonicalJson(member);
  }
  yield "\n}";
}

function* tokensOfList(items: Iterable<Json>): Generator<string> {
  let separator = "\n";
  yield "[";
  for (const item of items) {
    yield separator + canonicalJson(item);
    separator = ",\n";
  }
  yield "\n]";
}

/** Receives the contents of an object, in the order of its text. */
export interface JsonVisitor {
  /** A member. A list is empty here, and its items follow. */
  member(key: string, value: unknown): void;
  item(key: string, value: unknown): void;
}

/** Reads what {@linkcode jsonSlices} has written, wherever it was cut. Its methods throw `StateDecodeError`. */
export class JsonSliceReader {
  readonly #visitor: JsonVisitor;
  readonly #decoder = new TextDecoder("utf-8", { fatal: true });
  /** The line that has not ended yet. */
  #rest = "";
  #hasBegun = false;
  #openList: string | null = null;

  constructor(visitor: JsonVisitor) {
    this.#visitor = visitor;
  }

  push(bytes: Uint8Array): void {
    const text = orMalformed(() => this.#decoder.decode(bytes, { stream: true }));
    const lines = (this.#rest + text).split("\n");
    this.#rest = lines.pop() ?? "";
    for (const line of lines) this.#read(line.endsWith(",") ? line.slice(0, -1) : line);
  }

  finish(): void {
    if (this.#rest !== "}" || this.#openList !== null) throw malformed();
  }

  #read(line: string): void {
    if (!this.#hasBegun) {
      if (line !== "{") throw malformed();
      this.#hasBegun = true;
    } else if (this.#openList === null) {
      const isList = line.endsWith("[");
      const members = orMalformed(() => JSON.parse(`{${line}${isList ? "]" : ""}}`));
      for (const [key, value] of Object.entries(members)) {
        this.#visitor.member(key, value);
        if (isList) this.#openList = key;
      }
    } else if (line === "]") this.#openList = null;
    else this.#visitor.item(this.#openList, orMalformed(() => JSON.parse(line)));
  }
}

function orMalformed<T>(read: () => T): T {
  try {
    return read();
  } catch {
    // Without its cause, which quotes the text. That has secrets.
    throw malformed();
  }
}

function malformed(): StateDecodeError {
  return new StateDecodeError("malformed", "A snapshot is truncated, or is not valid JSON Lines");
}
