/**
 * Changes the sets and rules of a table in place. The table keeps its chains, and elements that stay keep their counters.
 * The elements of a set that rules fill are left alone. Sets of ranges are not supported.
 */
import { AttributeReader } from "../attribute_reader.ts";
import type { Connection } from "../connection.ts";
import type { Request } from "../request.ts";
import * as c from "./constants.ts";
import { hasAttributes } from "./contains.ts";
import { addNftElements, changeNftElements, dumpNftElements } from "./element.ts";
import { readNftTables } from "./installed.ts";
import { NFGENMSG_BYTES } from "./nfgenmsg.ts";
import { createSet, type NftSet } from "./set.ts";
import {
  createNftTable,
  deleteNftRules,
  deleteNftSet,
  deleteNftTable,
  type NftTable,
} from "./table.ts";
import type { NftKey } from "./value.ts";

/** The elements of each set that a table has, by its name. Null: the set cannot stay. */
type FoundSets = ReadonlyMap<string, readonly NftKey[] | null>;

/**
 * One transaction that turns a table into the next one, without a look at the kernel. Both have the same chains, and sets
 * of the same name differ only in their elements.
 */
export function reshapeNftTable(before: NftTable, after: NftTable): readonly Request[] {
  const wanted = new Set(after.sets.map(({ name }) => name));
  const found = before.sets.map(({ name, elements }) =>
    [name, wanted.has(name) ? elements : null] as const
  );
  return withRules(after, changeSets(after, new Map(found)));
}

/**
 * One transaction that makes the kernel's table like this one; empty when it is. A table with other chains is replaced.
 *
 * @param pause awaited between parts
 * @throws {NetlinkError}
 * @throws {DecodeError}
 */
export async function planNftReshape(
  connection: Connection,
  table: NftTable,
  pause: () => Promise<void>,
): Promise<readonly Request[]> {
  const content = (await readNftTables(connection, table.family, pause)).get(table.name);
  if (content === undefined) return createNftTable(table);
  const frame = createNftTable({ ...table, sets: [] });
  const has = (makes: number, kind: number): boolean => {
    const wanted = frame.filter(({ type }) => type === makes);
    const installed = content.get(kind) ?? [];
    return wanted.length === installed.length &&
      wanted.every((request, place) => isMadeBy(installed[place], request));
  };
  if (!has(c.NFT_MSG_NEWCHAIN, c.NFT_MSG_GETCHAIN)) {
    return [deleteNftTable(table), ...createNftTable(table)];
  }
  const found = new Map<string, readonly NftKey[] | null>();
  for (const attributes of content.get(c.NFT_MSG_GETSET) ?? []) {
    const name = readSetName(attributes);
    const set = table.sets.find((one) => one.name === name);
    const stays = set !== undefined && isMadeBy(attributes, createSet(table, set));
    found.set(name, stays ? await readKeys(connection, table, set, pause) : null);
  }
  const changes = changeSets(table, found);
  const isRight = changes.length === 0 && has(c.NFT_MSG_NEWTABLE, c.NFT_MSG_GETTABLE) &&
    has(c.NFT_MSG_NEWRULE, c.NFT_MSG_GETRULE);
  return isRight ? [] : withRules(table, changes);
}

function isMadeBy(attributes: Uint8Array | undefined, { payload }: Request): boolean {
  return attributes !== undefined && hasAttributes(attributes, payload.subarray(NFGENMSG_BYTES));
}

function readSetName(attributes: Uint8Array): string {
  const reader = new AttributeReader(attributes, 0);
  while (reader.next() && reader.type !== c.NFTA_SET_NAME);
  return reader.string();
}

async function readKeys(
  connection: Connection,
  table: NftTable,
  set: NftSet,
  pause: () => Promise<void>,
): Promise<readonly NftKey[]> {
  if (set.maxElements !== undefined) return [];
  const parts = await connection.dumpInParts(dumpNftElements(table, set), pause);
  // A hash table that the kernel resizes meanwhile may name an element twice.
  return [...new Map(parts.flat().map(({ key }) => [key.join(" "), key])).values()];
}

function changeSets(table: NftTable, found: FoundSets): readonly Request[] {
  return [
    ...[...found].flatMap(([name, keys]) => keys === null ? [deleteNftSet(table, name)] : []),
    ...table.sets.flatMap((set) => {
      const keys = found.get(set.name);
      if (!keys) return [createSet(table, set), ...addNftElements(table, set, set.elements)];
      // Elements that are the same object need no comparison.
      const [before, after] = [new Set(keys), new Set(set.elements)];
      const others = [...before.difference(after)].map((key) => ({ key }));
      return changeNftElements(table, set, [...after.difference(before)], others);
    }),
  ];
}

/** A set can go only when no rule looks it up. The first request gives the table its flags, and so its owner. */
function withRules(table: NftTable, changesOfSets: readonly Request[]): readonly Request[] {
  const frame = createNftTable({ ...table, sets: [] });
  const ofType = (wanted: number) => frame.filter(({ type }) => type === wanted);
  return [
    ...ofType(c.NFT_MSG_NEWTABLE),
    deleteNftRules(table),
    ...changesOfSets,
    ...ofType(c.NFT_MSG_NEWRULE),
  ];
}
