import type { AttributeWriter } from "../attribute_writer.ts";
import * as c from "./constants.ts";

/** Writes one expression of a rule's list. `write` writes the attributes of its own kind, if that has some. */
export function writeExpression(
  writer: AttributeWriter,
  name: string,
  write?: () => unknown,
): void {
  writer.flaggedNest(c.NFTA_LIST_ELEM, () => writeBareExpression(writer, name, write));
}

/** Writes an expression that is not in a list: that of a set. */
export function writeBareExpression(
  writer: AttributeWriter,
  name: string,
  write?: () => unknown,
): void {
  writer.string(c.NFTA_EXPR_NAME, name);
  if (write !== undefined) writer.flaggedNest(c.NFTA_EXPR_DATA, write);
}

/** Writes the expression that puts a constant into a register. */
export function writeConstant(writer: AttributeWriter, register: number, value: Uint8Array): void {
  writeExpression(writer, "immediate", () =>
    writer.u32be(c.NFTA_IMMEDIATE_DREG, register)
      .flaggedNest(c.NFTA_IMMEDIATE_DATA, () => writer.bytes(c.NFTA_DATA_VALUE, value)));
}

/** Writes the expression that clears the bits of a register which `mask` does not have, and then inverts those of `xor`. */
export function writeBitwise(
  writer: AttributeWriter,
  register: number,
  mask: Uint8Array,
  xor: Uint8Array = new Uint8Array(mask.length),
): void {
  writeExpression(writer, "bitwise", () =>
    writer.u32be(c.NFTA_BITWISE_SREG, register)
      .u32be(c.NFTA_BITWISE_DREG, register)
      .u32be(c.NFTA_BITWISE_LEN, mask.length)
      .flaggedNest(c.NFTA_BITWISE_MASK, () => writer.bytes(c.NFTA_DATA_VALUE, mask))
      .flaggedNest(c.NFTA_BITWISE_XOR, () => writer.bytes(c.NFTA_DATA_VALUE, xor)));
}
