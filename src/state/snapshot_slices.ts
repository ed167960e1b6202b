import { type Bytes, canonicalJson, encodeUtf8, type Json } from "../base/mod.ts";

/** Minimum length of a slice in characters, except for the last. It takes about a millisecond to encode. */
const SLICE_LENGTH = 48 * 1024;

/** An object whose lists may be made while they are read. */
export type Lazy<Value> = {
  readonly [Key in keyof Value]: Value[Key] extends readonly (infer Item)[] ? Iterable<Item>
    : Value[Key];
};

/** The JSON text of an object, in slices that are encoded on demand. Its lists are cut between their items. */
export function* jsonSlices(value: object): Generator<Bytes> {
  let text = "";
  for (const token of tokensOf(value)) {
    text += token;
    if (text.length < SLICE_LENGTH) continue;
    yield encodeUtf8(text);
    text = "";
  }
  yield encodeUtf8(text);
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
