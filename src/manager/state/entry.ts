import { type Bytes, decodeUtf8, encodeUtf8, isObject } from "../../base/mod.ts";
import type { CommandEntry } from "../../model/mod.ts";
import { type Check, integer, nullable, object, text } from "./check.ts";
import { StateDecodeError } from "./decode_error.ts";
import { Rejected } from "./rejected.ts";
import { time } from "./validate.ts";

const VERSION = 1;

/** An entry of which only the envelope has been checked. */
interface UncheckedEntry
  extends Pick<CommandEntry, "requestId" | "principal" | "user" | "bodyHash"> {
  readonly v: number;
  readonly kind: string;
  readonly from: number | null;
  readonly at: number;
  readonly steadyMs?: number;
  readonly body: unknown;
}

const envelope: Check<UncheckedEntry> = object({
  v: integer(VERSION, VERSION),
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

/**
 * Reads what {@linkcode encodeEntry} has written. Kind and body are not checked here: `apply` rejects
 * what it does not know, and every replica must do the same.
 *
 * @throws {StateDecodeError} when the bytes are not an entry, or are one of a later version
 */
export function decodeEntry(bytes: Uint8Array): CommandEntry {
  let value: unknown;
  try {
    value = JSON.parse(decodeUtf8(bytes));
  } catch (cause) {
    throw new StateDecodeError("malformed", "A log entry is not JSON", { cause });
  }
  if (isObject(value)) requireVersion(value.v, "A log entry", VERSION);
  try {
    return checkEnvelope(value) as unknown as CommandEntry;
  } catch (cause) {
    if (!(cause instanceof Rejected)) throw cause;
    const { field, message } = cause.rejection;
    throw new StateDecodeError("malformed", `A log entry is malformed at ${field}: ${message}`, {
      cause,
    });
  }
}

/** @throws {StateDecodeError} when `v` is a later version than `newest` */
export function requireVersion(v: unknown, what: string, newest: number): void {
  if (typeof v === "number" && Number.isInteger(v) && v > newest) {
    throw new StateDecodeError(
      "unknown-version",
      `${what} has version ${v}, and this version of agent reads up to ${newest}: ` +
        "run the agent that wrote it, or a later one",
    );
  }
}
