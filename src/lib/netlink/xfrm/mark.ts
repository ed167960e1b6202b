import { type AttributeReader, headView } from "../attribute_reader.ts";
import { type AttributeWriter, checkRange, putU32 } from "../attribute_writer.ts";
import { XFRMA_MARK } from "./constants.ts";

/** The mark that a policy or an SA requires of a packet. Only the bits under the mask are compared. */
export interface Mark {
  /** The required bits. */
  readonly value: number;
  /** The bits that are compared. */
  readonly mask: number;
}

/**
 * Writes `XFRMA_MARK`: `struct xfrm_mark` is value and mask, each u32.
 *
 * @throws {RangeError}
 */
export function writeMark(writer: AttributeWriter, mark: Mark | null | undefined): void {
  if (mark === null || mark === undefined) return;
  checkRange("mark", mark.value, 0, 0xffffffff);
  checkRange("mask of a mark", mark.mask, 0, 0xffffffff);
  const bytes = new Uint8Array(8);
  putU32(bytes, 0, mark.value);
  putU32(bytes, 4, mark.mask);
  writer.bytes(XFRMA_MARK, bytes);
}

/** @throws {DecodeError} */
export function readMark(reader: AttributeReader): Mark {
  const view = headView(reader.bytes(), 8, "xfrm_mark");
  return { value: view.getUint32(0, true), mask: view.getUint32(4, true) };
}
