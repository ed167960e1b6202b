import { AttributeReader } from "../attribute_reader.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_CREATE, NLM_F_DUMP, NLM_F_REQUEST } from "../constants.ts";
import type { Message } from "../message.ts";
import type { Dump, Request } from "../request.ts";
import * as c from "./constants.ts";
import { type NftCounter, readCounter } from "./counter.ts";
import { describeTable, encodeNfgenmsg, NFGENMSG_BYTES, type NftTableId } from "./nfgenmsg.ts";
import type { NftSetId } from "./set.ts";
import { decodeKey, encodeKey, type NftKey, type NftType } from "./value.ts";

/** An element of a set or a map, with the packets that matched it in a rule: 0 if the set does not count. */
export interface NftElement extends NftCounter {
  /** Identifies the element: a set has each key once. In a map, the data follow the key. */
  readonly key: NftKey;
}

/** Maximum number of elements in one request: with the longest keys they just fit an attribute. */
const MAX_ELEMENTS = 500;

/** Adds elements to a set. An element that the set already has stays as it is, with its counter. */
export function addNftElements(
  table: NftTableId,
  set: NftSetId,
  keys: readonly NftKey[],
): Request[] {
  return requests(table, set, keys, {
    verb: "add",
    type: c.NFT_MSG_NEWSETELEM,
    flags: NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE,
  });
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
  while (reader.next()) {
    if (reader.type === c.NFTA_SET_ELEM_KEY) {
      key = readValues(set.key, reader.nest());
    } else if (reader.type === c.NFTA_SET_ELEM_DATA) {
      data = readValues(set.data ?? [], reader.nest());
    } else if (reader.type === c.NFTA_SET_ELEM_EXPR) {
      counter = readCounter(reader.nest()) ?? counter;
    }
  }
  return { key: [...key, ...data], ...counter };
}

function readValues(types: readonly NftType[], reader: AttributeReader): NftKey {
  while (reader.next()) {
    if (reader.type === c.NFTA_DATA_VALUE) return decodeKey(types, reader.bytes());
  }
  return [];
}
