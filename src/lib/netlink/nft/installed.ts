import { AttributeReader } from "../attribute_reader.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import type { Connection } from "../connection.ts";
import { NLM_F_DUMP, NLM_F_REQUEST } from "../constants.ts";
import type { Dump, Request } from "../request.ts";
import * as c from "./constants.ts";
import { hasAttributes } from "./contains.ts";
import { readLimitRate } from "./limit.ts";
import {
  describeTable,
  encodeNfgenmsg,
  NFGENMSG_BYTES,
  type NftFamily,
  type NftTableId,
} from "./nfgenmsg.ts";
import { createNftTable, type NftTable } from "./table.ts";

/** For each kind of object: the type of the message that makes one, and of the message that dumps all. */
const KINDS = [
  [c.NFT_MSG_NEWTABLE, c.NFT_MSG_GETTABLE],
  [c.NFT_MSG_NEWCHAIN, c.NFT_MSG_GETCHAIN],
  [c.NFT_MSG_NEWSET, c.NFT_MSG_GETSET],
  [c.NFT_MSG_NEWRULE, c.NFT_MSG_GETRULE],
] as const;

/** Whether a table of this name exists, with any content. @throws {NetlinkError} @throws {DecodeError} */
export function hasNftTable(connection: Connection, { family, name }: NftTableId): boolean {
  return connection.dump(dumpObjects(family, name, c.NFT_MSG_GETTABLE)).length > 0;
}

/** The names of a table's sets; none if there is no such table. @throws {NetlinkError} @throws {DecodeError} */
export function listNftSets(connection: Connection, table: NftTableId): readonly string[] {
  if (!hasNftTable(connection, table)) return [];
  return connection.dump(dumpObjects(table.family, table.name, c.NFT_MSG_GETSET))
    .map(({ attributes }) => readSetName(attributes));
}

/**
 * Compares the kernel's table with this one. Anything more in it is a difference too. The order of sets and their elements
 * are not compared.
 *
 * This decodes no rules. The kernel answers in the form of requests, so an object is as wanted when the answer has
 * every attribute of the request that makes it.
 *
 * @returns the first difference, for a log; null when there is none
 * @throws {NetlinkError}
 * @throws {DecodeError}
 */
export function findNftDifference(connection: Connection, table: NftTable): string | null {
  return compareNftContent(readNftTable(connection, table), table);
}

/** What a table contains: the attributes of its objects of each kind, as the kernel answers them. */
export type NftContent = ReadonlyMap<number, readonly Uint8Array[]>;

/** Reads one table. The content is empty when there is no such table. @throws {NetlinkError} @throws {DecodeError} */
export function readNftTable(connection: Connection, { family, name }: NftTableId): NftContent {
  const content = new Map<number, readonly Uint8Array[]>();
  for (const [, kind] of KINDS) {
    const objects = connection.dump(dumpObjects(family, name, kind));
    // The kernel refuses to dump the sets of a missing table.
    if (kind === c.NFT_MSG_GETTABLE && objects.length === 0) break;
    content.set(kind, objects.map(({ attributes }) => attributes));
  }
  return content;
}

/** Like {@linkcode readNftTable}. It awaits `pause` between parts. */
export async function readNftTableInParts(
  connection: Connection,
  { family, name }: NftTableId,
  pause: () => Promise<void>,
): Promise<NftContent> {
  const content = new Map<number, readonly Uint8Array[]>();
  for (const [, kind] of KINDS) {
    const objects = await connection.dumpInParts(dumpObjects(family, name, kind), pause);
    if (kind === c.NFT_MSG_GETTABLE && objects.length === 0) break;
    content.set(kind, objects.map(({ attributes }) => attributes));
  }
  return content;
}

/**
 * Reads all tables of a family, by their names. It awaits `pause` between parts.
 *
 * @throws {NetlinkError}
 * @throws {DecodeError}
 */
export async function readNftTables(
  connection: Connection,
  family: NftFamily,
  pause: () => Promise<void>,
): Promise<ReadonlyMap<string, NftContent>> {
  const tables = new Map<string, Map<number, Uint8Array[]>>();
  for (const [, kind] of KINDS) {
    const objects = await connection.dumpInParts(dumpObjects(family, null, kind), pause);
    for (const { table, attributes } of objects) {
      const content = tables.get(table) ?? new Map<number, Uint8Array[]>();
      tables.set(table, content.set(kind, [...content.get(kind) ?? [], attributes]));
    }
  }
  return tables;
}

/** Like {@linkcode findNftDifference}, for a table that was read already. */
export function compareNftContent(content: NftContent, table: NftTable): string | null {
  // A set that was added in place is the last one in the kernel.
  const sets = table.sets.map((set) => ({ ...set, elements: [] }))
    .sort((one, other) => one.name < other.name ? -1 : 1);
  const installed = content.get(c.NFT_MSG_GETSET)
    ?.toSorted((one, other) => readSetName(one) < readSetName(other) ? -1 : 1);
  const sorted = new Map(content).set(c.NFT_MSG_GETSET, installed ?? []);
  const requests = createNftTable({ ...table, sets });
  for (const [makes, kind] of KINDS) {
    const wanted = requests.filter(({ type }) => type === makes);
    const found = sorted.get(kind) ?? [];
    for (const [place, request] of wanted.entries()) {
      if (found[place] === undefined) return `missing: ${request.describe()}`;
      if (!isMadeBy(found[place], request)) return `changed: ${request.describe()}`;
    }
    if (found.length > wanted.length) return `not ours: something in ${describeTable(table)}`;
  }
  return null;
}

/** Whether the kernel's object is the one that a request makes. @throws {DecodeError} */
export function isMadeBy(attributes: Uint8Array | undefined, { payload }: Request): boolean {
  return attributes !== undefined && hasAttributes(attributes, payload.subarray(NFGENMSG_BYTES));
}

/** The name of a set, from the kernel's answer. @throws {DecodeError} */
export function readSetName(attributes: Uint8Array): string {
  const reader = new AttributeReader(attributes, 0);
  while (reader.next() && reader.type !== c.NFTA_SET_NAME);
  return reader.string();
}

/** The values that the rules of a table compare with, in their order. @throws {DecodeError} */
export function readComparedValues(content: NftContent): readonly Uint8Array[] {
  return readConstants(content, "cmp", c.NFTA_CMP_DATA);
}

/** The masks that the rules of a table apply to fields, such as those of prefixes, in their order. @throws {DecodeError} */
export function readMasks(content: NftContent): readonly Uint8Array[] {
  return readConstants(content, "bitwise", c.NFTA_BITWISE_MASK);
}

/** The rates that the rules of a table limit packets to, in their order. @throws {DecodeError} */
export function readLimitRates(content: NftContent): readonly number[] {
  return readExpressions(content, "limit").flatMap(readLimitRate);
}

/** Only the rules of one chain, for the functions that read from rules. @throws {DecodeError} */
export function selectNftChain(content: NftContent, chain: string): NftContent {
  const rules = (content.get(c.NFT_MSG_GETRULE) ?? []).filter((rule) => {
    const reader = new AttributeReader(rule, 0);
    while (reader.next()) {
      if (reader.type === c.NFTA_RULE_CHAIN) return reader.string() === chain;
    }
    return false;
  });
  return new Map([[c.NFT_MSG_GETRULE, rules]]);
}

function readConstants(content: NftContent, kind: string, type: number): readonly Uint8Array[] {
  return readExpressions(content, kind).flatMap((data) => {
    const [constant] = nestsIn(data, type);
    return constant?.next() ? [constant.bytes()] : [];
  });
}

/** The data of all expressions of one kind. */
function readExpressions(content: NftContent, kind: string): readonly AttributeReader[] {
  const rules = content.get(c.NFT_MSG_GETRULE) ?? [];
  return rules.flatMap((rule) =>
    nestsIn(new AttributeReader(rule, 0), c.NFTA_RULE_EXPRESSIONS)
      .flatMap((list) => nestsIn(list, c.NFTA_LIST_ELEM))
      .flatMap((expression) => readData(expression, kind))
  );
}

function readData(expression: AttributeReader, kind: string): readonly AttributeReader[] {
  let name = "";
  while (expression.next()) {
    if (expression.type === c.NFTA_EXPR_NAME) name = expression.string();
    if (expression.type === c.NFTA_EXPR_DATA && name === kind) return [expression.nest()];
  }
  return [];
}

function nestsIn(reader: AttributeReader, type: number): AttributeReader[] {
  const nests: AttributeReader[] = [];
  while (reader.next()) {
    if (reader.type === type) nests.push(reader.nest());
  }
  return nests;
}

/** An object of a table. */
interface InstalledObject {
  readonly table: string;
  readonly attributes: Uint8Array;
}

/** All objects of a kind in a table, or in all tables if `name` is null. */
function dumpObjects(
  family: NftFamily,
  name: string | null,
  kind: number,
): Dump<InstalledObject> {
  const filter = new AttributeWriter(encodeNfgenmsg(family));
  // The kernel filters rules and sets by table, but returns tables and chains of the whole family.
  if (name !== null) filter.string(c.NFTA_TABLE_NAME, name);
  return {
    answer: "many",
    describe: () =>
      name === null ? `dump tables ${family}` : `dump ${describeTable({ family, name })}`,
    type: kind,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    payload: filter.finish(),
    decode({ payload }) {
      const reader = new AttributeReader(payload, NFGENMSG_BYTES);
      // The first attribute of every kind of object is the name of its table.
      while (reader.next() && reader.type !== c.NFTA_TABLE_NAME);
      const table = reader.string();
      const isAsked = name === null || table === name;
      return isAsked ? { table, attributes: payload.subarray(NFGENMSG_BYTES) } : null;
    },
  };
}
