import type { Message } from "./message.ts";

/** One request, ready to be sent except for its sequence number. */
export interface Request {
  /** What the request does, for errors: `create vxlan link vxlan0`. Called only when there is an error. */
  readonly describe: () => string;
  /** `RTM_…` or `XFRM_MSG_…`. */
  readonly type: number;
  /** `NLM_F_…`. */
  readonly flags: number;
  /** The family's struct and its attributes. */
  readonly payload: Uint8Array;
}

/** A request for exactly one object. */
export interface Query<T> extends Request {
  /** Tells it from a {@linkcode Dump}. */
  readonly answer: "one";
  /** Reads the answer. @throws {DecodeError} */
  readonly decode: (message: Message) => T;
}

/** A request for a whole table. */
export interface Dump<T> extends Request {
  /** Tells it from a {@linkcode Query}. */
  readonly answer: "many";
  /** Reads one object; null for an object of a different kind, which is left out. @throws {DecodeError} */
  readonly decode: (message: Message) => T | null;
}

/** A {@linkcode Dump} of a table that can be compared with an earlier dump, without regard to counters. */
export interface ComparableDump<T> extends Dump<T> {
  /**
   * Sets the counters and times of use in an object's message to zero: they change while the object stays the
   * same. The object's payload is at `start` to `end`. @throws {DecodeError}
   */
  readonly blank: (datagram: DataView, start: number, end: number) => void;
}

/** A dump that keeps only some of the objects, so that the others take no memory. */
export function filterDump<T>(dump: Dump<T>, isKept: (object: T) => boolean): Dump<T> {
  return {
    ...dump,
    decode(message) {
      const object = dump.decode(message);
      return object !== null && isKept(object) ? object : null;
    },
  };
}
