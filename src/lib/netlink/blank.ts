import { align4 } from "./align.ts";
import { NLA_HDRLEN, NLA_TYPE_MASK } from "./constants.ts";
import { DecodeError } from "./errors.ts";

/** Sets the bytes from `start` to `end` to zero, at most up to the end of the view. */
export function blank(view: DataView, start: number, end: number): void {
  const last = Math.min(end, view.byteLength);
  let at = start;
  for (; at + 4 <= last; at += 4) view.setUint32(at, 0);
  for (; at < last; at++) view.setUint8(at, 0);
}

/**
 * Calls `one` for each attribute. It makes no object for each: a dump has a hundred thousand.
 *
 * @param one gets the type, and the value as the bytes of `view` from `start` to `end`
 * @throws {DecodeError} when an attribute is longer than what is left, or shorter than its header
 */
export function eachAttribute(
  view: DataView,
  start: number,
  end: number,
  one: (type: number, view: DataView, start: number, end: number) => void,
): void {
  for (let at = start; at + NLA_HDRLEN <= end;) {
    const length = view.getUint16(at, true);
    if (length < NLA_HDRLEN || at + length > end) {
      throw new DecodeError(`The attribute at byte ${at} has an invalid length of ${length} bytes`);
    }
    one(view.getUint16(at + 2, true) & NLA_TYPE_MASK, view, at + NLA_HDRLEN, at + length);
    at += align4(length);
  }
}
