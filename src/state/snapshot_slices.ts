import { type Bytes, canonicalJson, type Json } from "../base/mod.ts";

/** Maximum size of a slice. It takes about a millisecond to encode. */
const SLICE_BYTES = 64 * 1024;

/** An object whose lists may be made while they are read. */
export type Lazy<Value> = {
  readonly [Key in keyof Value]: Value[Key] extends readonly (infer Item)[] ? Iterable<Item>
    : Value[Key];
};

/** The JSON text of an object, in slices that are encoded on demand. Its lists are cut between their items. */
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

function* tokensOf(value: object): Generator<string> {
  yield "{";
  for (const [place, [key, member]] of Object.entries(value).entries()) {
    yield `${place === 0 ? "" : ","}${JSON.stringify(key)}:`;
    const isList = typeof member === "object" && member !== null && Symbol.iterator in member;
    if (isList) yield* tokensOfList(member);
    else yield canonicalJson(member);
  }
  yield "}";
}

function* tokensOfList(items: Iterable<Json>): Generator<string> {
  let separator = "";
  yield "[";
  for (const item of items) {
    yield separator + canonicalJson(item);
    separator = ",";
  }
  yield "]";
}
