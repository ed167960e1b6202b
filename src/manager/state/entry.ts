import { type Bytes, decodeUtf8, encodeUtf8, isObject, quote } from "../../base/mod.ts";
import type { CommandEntry } from "../../model/mod.ts";
import { OWN_LEVEL, UNNAMED_LEVEL } from "../../protocol/mod.ts";
import { checkBody, isCommandKind } from "./bodies.ts";
import { type Check, integer, nullable, object, text } from "./check.ts";
import { notUnderstood, StateDecodeError } from "./decode_error.ts";
import { Rejected, UnknownField } from "./rejected.ts";
import { time } from "./validate.ts";

/** The version of entries at level 2. */
const FIRST_VERSION = 1;

/** An entry of which only the envelope has been checked. */
export interface UncheckedEntry
  extends Pick<CommandEntry, "requestId" | "principal" | "user" | "bodyHash"> {
  readonly v: number;
  readonly kind: string;
  readonly from: number | null;
  readonly at: number;
  readonly steadyMs?: number;
  readonly body: unknown;
}

const envelope: Check<UncheckedEntry> = object({
  v: integer(FIRST_VERSION, OWN_LEVEL),
  kind: text(1, 64),
  requestId: text(1, 128),
  principal: text(1, 128),
  bodyHash: text(1, 128),
  from: nullable(time),
  at: time,
  body: (value: unknown) => value,
}, { user: text(1, 64), steadyMs: time });

/**
 * Reads the envelope. The body is not checked.
 *
 * @throws {Rejected} `invalid-value`
 */
export function checkEnvelope(value: unknown): UncheckedEntry {
  return envelope(value, "");
}

/**
 * Encodes an entry for the log, as JSON. A malformed envelope must never get there: every manager would
 * stop at it, now and at each start.
 *
 * @throws {TypeError} when its envelope is malformed
 */
export function encodeEntry(entry: CommandEntry): Bytes {
  try {
    checkEnvelope(entry);
  } catch (cause) {
    if (!(cause instanceof Rejected)) throw cause;
    const { field, message } = cause.rejection;
    throw new TypeError(`Cannot encode log entry: ${field}: ${message}`, { cause });
  }
  return encodeUtf8(JSON.stringify(entry));
}

/** The format level at which an entry was written. */
export function levelOfEntry({ v }: Pick<CommandEntry, "v">): number {
  return Math.max(v, UNNAMED_LEVEL);
}

/** The version of an entry that is written at this level. */
export function versionAt(level: number): number {
  return level > UNNAMED_LEVEL ? level : FIRST_VERSION;
}

/**
 * Reads what {@linkcode encodeEntry} has written. A manager must stop at an entry that it does not understand. If it
 * went on without it, it would lack an acknowledged write when it leads.
 *
 * @param ownLevel the highest level that the reader understands
 * @throws {StateDecodeError} when the bytes are not an entry, or a later program has written them
 */
export function decodeEntry(bytes: Uint8Array, ownLevel: number = OWN_LEVEL): CommandEntry {
  let value: unknown;
  try {
    value = JSON.parse(decodeUtf8(bytes));
  } catch (cause) {
    throw new StateDecodeError("malformed", "A log entry is not JSON", { cause });
  }
  if (isObject(value)) requireLevel(value.v, "A log entry", ownLevel);
  let entry: UncheckedEntry;
  try {
    entry = checkEnvelope(value);
  } catch (cause) {
    if (!(cause instanceof Rejected)) throw cause;
    const { field, message } = cause.rejection;
    if (cause instanceof UnknownField) throw notUnderstood(`A log entry has the field ${field}`);
    throw new StateDecodeError("malformed", `A log entry is malformed at ${field}: ${message}`, {
      cause,
    });
  }
  requireUnderstood(entry);
  return entry as CommandEntry;
}

/**
 * Above level 2 a leader proposes only bodies that pass its own checks. So a body that fails them here has a value of a
 * later program. Leaders of level 2 also wrote invalid values, which `apply` rejects.
 */
function requireUnderstood(entry: UncheckedEntry): void {
  const { kind, body } = entry;
  if (!isCommandKind(kind)) throw notUnderstood(`A log entry has the command ${quote(kind)}`);
  try {
    checkBody(kind, body);
  } catch (cause) {
    if (!(cause instanceof Rejected)) throw cause;
    const { field = "" } = cause.rejection;
    if (cause instanceof UnknownField) {
      throw notUnderstood(`A log entry ${kind} has the field ${quote(field)}`);
    }
    if (levelOfEntry(entry) > UNNAMED_LEVEL) {
      throw notUnderstood(`A log entry ${kind} has a value at ${quote(field)}`);
    }
  }
}

/** @throws {StateDecodeError} when `v` is a level above `ownLevel` */
export function requireLevel(v: unknown, what: string, ownLevel: number): void {
  if (typeof v === "number" && Number.isInteger(v) && v > ownLevel) {
    throw notUnderstood(`${what} has format level ${v}`, ownLevel);
  }
}
