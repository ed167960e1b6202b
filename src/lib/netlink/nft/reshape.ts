/**
 * Plans the one transaction that turns a table into the wanted one. It is empty when the table is right.
 *
 * | what differs                      | what changes                  | which counters stay          |
 * |-----------------------------------|-------------------------------|------------------------------|
 * | elements                          | only those elements           | all others                   |
 * | rules, sets, ranges, or the flags | all rules, and those sets     | those of elements that stay  |
 * | chains                            | the whole table               | none                         |
 *
 * The elements of a set that rules fill, and those that expire, are left alone.
 */
import { changesBetween, equalBytes, IpAddress, isSameJson, tableOf } from "../../../base/mod.ts";
import type { Connection } from "../connection.ts";
import type { Request } from "../request.ts";
import * as c from "./constants.ts";
import {
  addNftElements,
  changeNftElements,
  dumpNftElements,
  hasNftElements,
  MAX_ELEMENTS,
} from "./element.ts";
import {
  isMadeBy,
  type NftContent,
  readNftTable,
  readNftTableInParts,
  readSetName,
} from "./installed.ts";
import { createSet, type NftSet } from "./set.ts";
import {
  createNftTable,
  deleteNftRules,
  deleteNftSet,
  deleteNftTable,
  type NftTable,
  replaceNftTable,
} from "./table.ts";
import type { NftKey, NftValue } from "./value.ts";

/** How a table compares with the wanted one, apart from elements. */
interface Frame {
  readonly exists: boolean;
  readonly hasChains: boolean;
  /** And the wanted flags. */
  readonly hasRules: boolean;
  /** All its sets. */
  readonly setNames: readonly string[];
  /** The wanted sets that it has, with the same declaration. */
  readonly sameSets: readonly NftSet[];
}

/** The plan for the kernel's table. @throws {NetlinkError} @throws {DecodeError} */
export function changeNftTable(connection: Connection, table: NftTable): readonly Request[] {
  const frame = compareFrame(readNftTable(connection, table), table);
  const elements = setsToRead(frame).map((set) =>
    [set.name, connection.dump(dumpNftElements(table, set)).flat().map(({ key }) => key)] as const
  );
  return planChange(table, frame, new Map(elements));
}

/** Like {@linkcode changeNftTable}, for long tables. It awaits `pause` between parts. */
export async function changeNftTableInParts(
  connection: Connection,
  table: NftTable,
  pause: () => Promise<void>,
): Promise<readonly Request[]> {
  const frame = compareFrame(await readNftTableInParts(connection, table, pause), table);
  if (!frame.hasChains) return await planWholeInParts(table, frame, pause);
  const elements = new Map<string, readonly NftKey[]>();
  for (const set of setsToRead(frame)) {
    elements.set(set.name, await readKeysInParts(connection, table, set, pause));
  }
  return planChange(table, frame, elements);
}

/** If the kernel has the wanted elements, these are the result, and none is decoded. */
async function readKeysInParts(
  connection: Connection,
  table: NftTable,
  set: NftSet,
  pause: () => Promise<void>,
): Promise<readonly NftKey[]> {
  const dump = dumpNftElements(table, set);
  const messages = await connection.dumpInParts({ ...dump, decode: (message) => message }, pause);
  if (!set.isInterval && await hasNftElements(messages, set, pause)) return set.elements;
  const keys: NftKey[] = [];
  for (const message of messages) {
    for (const { key } of dump.decode(message) ?? []) keys.push(key);
    await pause();
  }
  return keys;
}

/** Makes the table anew. The elements of long sets come last in the transaction, and are encoded between pauses. */
async function planWholeInParts(
  table: NftTable,
  frame: Frame,
  pause: () => Promise<void>,
): Promise<readonly Request[]> {
  const long = table.sets.filter((set) => !set.isInterval && set.elements.length > MAX_ELEMENTS);
  const sets = table.sets.map((set) => long.includes(set) ? { ...set, elements: [] } : set);
  const requests = [...planChange({ ...table, sets }, frame, new Map())];
  for (const set of long) {
    for (let start = 0; start < set.elements.length; start += MAX_ELEMENTS) {
      await pause();
      requests.push(...addNftElements(table, set, set.elements.slice(start, start + MAX_ELEMENTS)));
    }
  }
  return requests;
}

/** The plan for a kernel that is known to have `before`; null: no such table. Pure. */
export function reshapeNftTable(before: NftTable | null, after: NftTable): readonly Request[] {
  if (before === null) return planChange(after, compareFrame(new Map(), after), new Map());
  const [had, wanted] = [{ ...before, sets: [] }, { ...after, sets: [] }];
  // Rules that look different may be the same in the kernel: a rule can name a map with all its elements.
  const [made, due] = isSameJson(had, wanted) ? [] : [had, wanted].map(createNftTable);
  const has = (type: number): boolean => {
    const [one, other] = [ofType(made ?? [], type), ofType(due ?? [], type)];
    return one.length === other.length &&
      one.every(({ payload }, at) => equalBytes(payload, other[at]?.payload ?? new Uint8Array()));
  };
  const declared = new Map(before.sets.map((set) => [set.name, { ...set, elements: [] }]));
  return planChange(after, {
    exists: true,
    hasChains: has(c.NFT_MSG_NEWCHAIN) && isSameJson(before.timeoutPolicies, after.timeoutPolicies),
    hasRules: has(c.NFT_MSG_NEWTABLE) && has(c.NFT_MSG_NEWRULE),
    setNames: [...declared.keys()],
    sameSets: after.sets.filter((set) =>
      isSameJson(declared.get(set.name), { ...set, elements: [] })
    ),
  }, new Map(before.sets.map(({ name, elements }) => [name, elements])));
}

function compareFrame(content: NftContent, table: NftTable): Frame {
  const requests = content.size === 0 ? [] : createNftTable({ ...table, sets: [] });
  const has = (makes: number, kind: number): boolean => {
    const [wanted, installed] = [ofType(requests, makes), content.get(kind)];
    return wanted.length === installed?.length &&
      wanted.every((request, place) => isMadeBy(installed[place], request));
  };
  const sets = new Map(content.get(c.NFT_MSG_GETSET)?.map((one) => [readSetName(one), one]));
  return {
    exists: content.size > 0,
    hasChains: has(c.NFT_MSG_NEWCHAIN, c.NFT_MSG_GETCHAIN),
    hasRules: has(c.NFT_MSG_NEWTABLE, c.NFT_MSG_GETTABLE) &&
      has(c.NFT_MSG_NEWRULE, c.NFT_MSG_GETRULE),
    setNames: [...sets.keys()],
    sameSets: table.sets.filter((set) => isMadeBy(sets.get(set.name), createSet(table, set))),
  };
}

function setsToRead({ hasChains, sameSets }: Frame): readonly NftSet[] {
  return hasChains
    ? sameSets.filter((set) => set.maxElements === undefined && !set.isExpiring)
    : [];
}

function planChange(
  table: NftTable,
  { exists, hasChains, hasRules, setNames, sameSets }: Frame,
  elements: ReadonlyMap<string, readonly NftKey[]>,
): readonly Request[] {
  if (!hasChains) {
    // A replacement begins by creating the table, and the kernel gives no owner to one that was made without.
    if (!table.owned) return replaceNftTable(table);
    return [...exists ? [deleteNftTable(table)] : [], ...createNftTable(table)];
  }
  const keysOf = ({ name }: NftSet): readonly NftKey[] => elements.get(name) ?? [];
  // The kernel checks each new range against those that the set has, so a set with different ranges is made anew.
  const staying = new Set(
    sameSets.filter((set) => !set.isInterval || hasSameRanges(keysOf(set), set.elements))
      .map(({ name }) => name),
  );
  const changes = [
    ...setNames.filter((name) => !staying.has(name)).map((name) => deleteNftSet(table, name)),
    ...table.sets.flatMap((set) => {
      if (staying.has(set.name)) return set.isInterval ? [] : changeKeys(table, set, keysOf(set));
      return [createSet(table, set), ...addNftElements(table, set, set.elements)];
    }),
  ];
  if (hasRules && staying.size === setNames.length && staying.size === table.sets.length) {
    return changes;
  }
  // A set can go only when no rule looks it up. The first request gives the table its flags, and so its owner.
  const frame = createNftTable({ ...table, sets: [] });
  return [
    ...ofType(frame, c.NFT_MSG_NEWTABLE),
    deleteNftRules(table),
    ...changes,
    ...ofType(frame, c.NFT_MSG_NEWRULE),
  ];
}

/** Elements that are the same object need no comparison as text, unless a changed element may be a second copy of them. */
function changeKeys(table: NftTable, set: NftSet, had: readonly NftKey[]): readonly Request[] {
  // A full pass makes equal keys in the same order. After a change, this ends at the lengths or at the first new key.
  if (isSameJson(had, set.elements)) return [];
  if (set.isDistinct) {
    const { removed, added } = changesBetween(tableOf(had), tableOf(set.elements));
    return changeNftElements(table, set, added, removed.map((key) => ({ key })));
  }
  const gone = new Set(had);
  const changed = [...set.elements.filter((key) => !gone.delete(key)), ...gone];
  // One value is not enough: all elements of a network may begin or end with its VNI.
  const firsts = new Set(changed.map((key) => primitiveOf(key[0])));
  const lasts = new Set(changed.map((key) => primitiveOf(key.at(-1))));
  const mayDiffer = (key: NftKey): boolean =>
    lasts.has(primitiveOf(key.at(-1))) && firsts.has(primitiveOf(key[0]));
  const installed = had.filter(mayDiffer).map((key) => ({ key }));
  return changeNftElements(table, set, set.elements.filter(mayDiffer), installed);
}

function primitiveOf(value: NftValue | undefined): bigint | number | string | undefined {
  return value instanceof IpAddress ? value.value : value;
}

/** `nft` adds a bound at 0.0.0.0 or :: when it loads a saved set. */
function hasSameRanges(one: readonly NftKey[], other: readonly NftKey[]): boolean {
  const format = (bounds: readonly NftKey[]): string =>
    bounds.map(String).filter((bound) => bound !== "0.0.0.0" && bound !== "::").sort().join(" ");
  return isSameJson(one, other) || format(one) === format(other);
}

function ofType(requests: readonly Request[], wanted: number): readonly Request[] {
  return requests.filter(({ type }) => type === wanted);
}
