import { AttributeReader } from "../attribute_reader.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_CREATE, NLM_F_DUMP, NLM_F_REQUEST } from "../constants.ts";
import type { Message } from "../message.ts";
import type { Dump, Request } from "../request.ts";
import * as c from "./constants.ts";
import { type NftCounter, readCounter } from "./counter.ts";
import { describeTable, encodeNfgenmsg, NFGENMSG_BYTES, type NftTableId } from "./nfgenmsg.ts";
import type { NftSet, NftSetId } from "./set.ts";
import { decodeKey, encodeKey, type NftKey, type NftType } from "./value.ts";

/** An element of a set or a map, with the packets that matched it in a rule: 0 if the set does not count. */
export interface NftElement extends NftCounter {
  /** Identifies the element: a set has each key once. In a map, the data follow the key. */
  readonly key: NftKey;
  /** Time until the kernel stops matching it. Absent: it has no timeout. */
  readonly remainingMs?: number;
}

/** Maximum number of elements in one request: with the longest keys they just fit an attribute. */
export const MAX_ELEMENTS = 500;

/** Number of elements that are hashed between two pauses. */
const ELEMENTS_AT_ONCE = 1_000;

/** Minimum timeout of an element. The kernel rounds down to its ticks of up to 10 ms, and 0 means "never". */
const MIN_TIMEOUT_MS = 10;

const ADDITION = {
  verb: "add",
  type: c.NFT_MSG_NEWSETELEM,
  flags: NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE,
};

const HASH_SEED = 0x811c9dc5;

/** Declared elements never change, and most are the same object in each plan. */
const hashes = new WeakMap<NftKey, number>();

/** Adds elements to a set. An element that the set already has stays as it is, with its counter. */
export function addNftElements(
  table: NftTableId,
  set: NftSetId,
  keys: readonly NftKey[],
): Request[] {
  return requests(table, set, keys, ADDITION);
}

/** Adds elements with a timeout each. On older kernels, an element that the set already has keeps its timeout. */
export function addExpiringNftElements(
  table: NftTableId,
  set: NftSetId,
  elements: readonly Required<Pick<NftElement, "key" | "remainingMs">>[],
): Request[] {
  const timeoutsMs = elements.map(({ remainingMs }) => Math.max(MIN_TIMEOUT_MS, remainingMs));
  return requests(table, set, elements.map(({ key }) => key), ADDITION, timeoutsMs);
}

/** Deletes elements from a set; `ENOENT` when the set lacks one of them. Of a map's elements, the keys are enough. */
export function deleteNftElements(
  table: NftTableId,
  set: NftSetId,
  keys: readonly NftKey[],
): Request[] {
  const { name, key } = set;
  return requests(table, { name, key }, keys.map((values) => values.slice(0, key.length)), {
    verb: "delete",
    type: c.NFT_MSG_DELSETELEM,
    flags: NLM_F_REQUEST | NLM_F_ACK,
  });
}

/** The requests that turn the `installed` elements into the `wanted` ones; none when they are the same. */
export function changeNftElements(
  table: NftTableId,
  set: NftSetId,
  wanted: readonly NftKey[],
  installed: readonly Pick<NftElement, "key">[],
): Request[] {
  const name = (key: NftKey) => key.join(" ");
  const surplus = new Map<string, NftKey>();
  for (const { key } of installed) surplus.set(name(key), key);
  const missing: NftKey[] = [];
  const seen = new Set<string>();
  for (const key of wanted) {
    const text = name(key);
    if (!surplus.delete(text) && !seen.has(text)) missing.push(key);
    seen.add(text);
  }
  return [
    ...deleteNftElements(table, set, [...surplus.values()]),
    ...addNftElements(table, set, missing),
  ];
}

/** Asks for the elements of a set, in any order; `ENOENT` when there is no such set. */
export function dumpNftElements(
  table: NftTableId,
  set: NftSetId,
): Dump<readonly NftElement[]> {
  return {
    answer: "many",
    describe: () => `dump ${describeSet(table, set)}`,
    type: c.NFT_MSG_GETSETELEM,
    flags: NLM_F_REQUEST | NLM_F_ACK | NLM_F_DUMP,
    payload: begin(table, set).finish(),
    decode: (message) => decodeElements(set, message),
  };
}

function requests(
  table: NftTableId,
  set: NftSetId,
  keys: readonly NftKey[],
  { verb, type, flags }: Pick<Request, "type" | "flags"> & { readonly verb: string },
  timeoutsMs: readonly number[] = [],
): Request[] {
  const all: Request[] = [];
  for (let start = 0; start < keys.length; start += MAX_ELEMENTS) {
    const writer = begin(table, set);
    writer.flaggedNest(c.NFTA_SET_ELEM_LIST_ELEMENTS, () => {
      for (const [place, key] of keys.slice(start, start + MAX_ELEMENTS).entries()) {
        writer.flaggedNest(c.NFTA_LIST_ELEM, () => {
          if (set.isInterval && (start + place) % 2 === 1) {
            writer.u32be(c.NFTA_SET_ELEM_FLAGS, c.NFT_SET_ELEM_INTERVAL_END);
          }
          const timeoutMs = timeoutsMs[start + place];
          if (timeoutMs !== undefined) writer.u64be(c.NFTA_SET_ELEM_TIMEOUT, timeoutMs);
          writeElement(writer, set, key);
        });
      }
    });
    const payload = writer.finish();
    all.push({
      describe: () => `${verb} elements of ${describeSet(table, set)}`,
      type,
      flags,
      payload,
    });
  }
  return all;
}

function writeElement(writer: AttributeWriter, { key, data }: NftSetId, values: NftKey): void {
  const keyValues = data === undefined ? values : values.slice(0, key.length);
  writer.flaggedNest(
    c.NFTA_SET_ELEM_KEY,
    () => writer.bytes(c.NFTA_DATA_VALUE, encodeKey(key, keyValues)),
  );
  if (data === undefined) return;
  writer.flaggedNest(
    c.NFTA_SET_ELEM_DATA,
    () => writer.bytes(c.NFTA_DATA_VALUE, encodeKey(data, values.slice(key.length))),
  );
}

function begin({ family, name }: NftTableId, set: NftSetId): AttributeWriter {
  return new AttributeWriter(encodeNfgenmsg(family)).string(c.NFTA_SET_ELEM_LIST_TABLE, name)
    .string(c.NFTA_SET_ELEM_LIST_SET, set.name);
}

function describeSet(table: NftTableId, { name }: NftSetId): string {
  return `set ${name} of ${describeTable(table)}`;
}

function decodeElements(set: NftSetId, { payload }: Message): NftElement[] {
  const elements: NftElement[] = [];
  const reader = new AttributeReader(payload, NFGENMSG_BYTES);
  while (reader.next()) {
    if (reader.type !== c.NFTA_SET_ELEM_LIST_ELEMENTS) continue;
    const list = reader.nest();
    while (list.next()) elements.push(decodeElement(set, list.nest()));
  }
  return elements;
}

function decodeElement(set: NftSetId, reader: AttributeReader): NftElement {
  let key: NftKey = [];
  let data: NftKey = [];
  let counter: NftCounter = { packets: 0n, bytes: 0n };
  let expiry: Pick<NftElement, "remainingMs"> | undefined;
  while (reader.next()) {
    if (reader.type === c.NFTA_SET_ELEM_KEY) {
      key = readValues(set.key, reader.nest());
    } else if (reader.type === c.NFTA_SET_ELEM_DATA) {
      data = readValues(set.data ?? [], reader.nest());
    } else if (reader.type === c.NFTA_SET_ELEM_EXPR) {
      counter = readCounter(reader.nest()) ?? counter;
    } else if (reader.type === c.NFTA_SET_ELEM_EXPIRATION) {
      expiry = { remainingMs: Number(reader.u64be()) };
    }
  }
  return { key: [...key, ...data], ...counter, ...expiry };
}

function readValues(types: readonly NftType[], reader: AttributeReader): NftKey {
  while (reader.next()) {
    if (reader.type === c.NFTA_DATA_VALUE) return decodeKey(types, reader.bytes());
  }
  return [];
}

/**
 * Whether these answers to `dumpNftElements` have just the elements of the set. Also false if the set declares one twice.
 *
 * This takes a fraction of the time that decoding takes. Each side adds up a hash of each element, so their order does not count.
 * A difference goes unnoticed with a probability of 2⁻³², as with a `TableDigest`.
 *
 * @throws {DecodeError}
 * @throws {RangeError} and {TypeError}, as `encodeKey`
 */
export async function hasNftElements(
  messages: readonly Message[],
  set: NftSet,
  pause: () => Promise<void>,
): Promise<boolean> {
  let difference = 0;
  for (const message of messages) {
    difference += sumOfMessage(message);
    await pause();
  }
  for (let start = 0; start < set.elements.length; start += ELEMENTS_AT_ONCE) {
    for (const key of set.elements.slice(start, start + ELEMENTS_AT_ONCE)) {
      difference -= hashes.get(key) ?? hashOfKey(set, key);
    }
    await pause();
  }
  return difference === 0;
}

function hashOfKey({ key, data }: NftSet, values: NftKey): number {
  const ofKey = mix(HASH_SEED, encodeKey(key, data ? values.slice(0, key.length) : values));
  const hash = data ? mix(ofKey, encodeKey(data, values.slice(key.length))) : ofKey;
  hashes.set(values, hash);
  return hash;
}

function sumOfMessage({ payload }: Message): number {
  let sum = 0;
  const reader = new AttributeReader(payload, NFGENMSG_BYTES);
  while (reader.next()) {
    if (reader.type !== c.NFTA_SET_ELEM_LIST_ELEMENTS) continue;
    // An element without a key, such as `*`, counts with the seed.
    for (const list = reader.nest(); list.next();) sum += hashOfElement(list.nest());
  }
  return sum;
}

function hashOfElement(element: AttributeReader): number {
  let hash = HASH_SEED;
  while (element.next()) {
    if (element.type !== c.NFTA_SET_ELEM_KEY && element.type !== c.NFTA_SET_ELEM_DATA) continue;
    const value = element.nest();
    if (value.next()) hash = mix(hash, value.bytes());
  }
  return hash;
}

/** Each byte is mixed into all bits. Otherwise two elements could swap a value, and the sum would stay. */
function mix(seed: number, bytes: Uint8Array): number {
  let hash = seed;
  for (let at = 0; at < bytes.length; at++) {
    hash = Math.imul(hash ^ (bytes[at] ?? 0), 0x85ebca6b);
    hash ^= hash >>> 15;
  }
  hash = Math.imul(hash, 0xc2b2ae35);
  return (hash ^ hash >>> 16) >>> 0;
}
