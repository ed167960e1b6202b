/**
 * A patch is an entry of the log that has the effect of a command in place of the command. No leader proposes one: a
 * manager makes them of the last entries of c7976cd, whose commands `apply` cannot repeat.
 *
 * @module
 */
import {
  type Bytes,
  canonicalJson,
  concatBytes,
  decodeUtf8,
  encodeUtf8,
  equalBytes,
  type Json,
} from "../../../base/mod.ts";
import type { ClusterState } from "../cluster_state.ts";
import { decodeSnapshot, encodeSnapshot } from "./snapshot.ts";
import { jsonSlices } from "./snapshot_slices.ts";

/** The members of a snapshot, in its order. */
export type SnapshotContents = Readonly<Record<string, unknown>>;

/** At this place of the old list, remove this many items and insert these. */
type Splice = readonly [at: number, removed: number, inserted: readonly unknown[]];

interface Patch {
  /** Members with a new value, in the order of a snapshot. */
  readonly set: readonly (readonly [key: string, value: unknown])[];
  /** By list, in ascending order. */
  readonly splices: Readonly<Record<string, readonly Splice[]>>;
}

/** With this version, a manager of a1c3dc2 stops at a patch and asks for a later agent. */
const ENVELOPE = { kind: "state.patch", v: 3 };
const PREFIX = encodeUtf8(`{"kind":"${ENVELOPE.kind}",`);

/** The bytes of a snapshot. */
export function encodeContents(contents: SnapshotContents): Bytes {
  return concatBytes(...jsonSlices(contents));
}

/** The entry that leads from one state to the next. Items of lists are compared by identity. */
export function encodePatch(before: SnapshotContents, after: SnapshotContents): Bytes {
  const set: [string, unknown][] = [];
  const splices: Record<string, readonly Splice[]> = {};
  for (const [key, value] of Object.entries(after)) {
    // The empty state of a later version may have different members.
    const old = before.cluster === null ? undefined : before[key];
    if (Array.isArray(old) && Array.isArray(value)) splices[key] = splicesOf(old, value);
    else if (textOf(old) !== textOf(value)) set.push([key, value]);
  }
  return encodeUtf8(textOf({ ...ENVELOPE, set, splices }));
}

/** Whether an entry of the log is a patch. */
export function isPatch(entry: Uint8Array): boolean {
  return equalBytes(entry.subarray(0, PREFIX.length), PREFIX);
}

/** The state after a patch. This takes as long as to write and read a snapshot. */
export function applyPatch(state: ClusterState, entry: Uint8Array): ClusterState {
  const { set, splices } = JSON.parse(decodeUtf8(entry)) as Patch;
  const before = state.exists ? JSON.parse(decodeUtf8(encodeSnapshot(state))) : {};
  const contents = { ...before, ...Object.fromEntries(set) };
  for (const [key, changes] of Object.entries(splices)) {
    for (const [at, removed, inserted] of changes.toReversed()) {
      contents[key].splice(at, removed, ...inserted);
    }
  }
  return decodeSnapshot(encodeContents(contents));
}

/** Items that are in both lists have the same order in both. */
function splicesOf(before: readonly unknown[], after: readonly unknown[]): Splice[] {
  const [old, kept] = [new Set(before), new Set(after)];
  const splices: Splice[] = [];
  for (let from = 0, to = 0; from < before.length || to < after.length; from++, to++) {
    const [at, first] = [from, to];
    while (from < before.length && !kept.has(before[from])) from++;
    while (to < after.length && !old.has(after[to])) to++;
    if (from > at || to > first) splices.push([at, from - at, after.slice(first, to)]);
  }
  return splices;
}

/** All managers make the same bytes, in whichever order their objects got their fields. */
function textOf(value: unknown): string {
  return canonicalJson(value as Json);
}
