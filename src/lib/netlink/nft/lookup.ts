import { align4 } from "../align.ts";
import type { AttributeWriter } from "../attribute_writer.ts";
import * as c from "./constants.ts";
import { writeBareExpression, writeExpression } from "./expression.ts";
import { type NftField, writeLoad } from "./field.ts";
import { valueBytes } from "./value.ts";

/**
 * Matches when the fields, side by side, are an element of a set or a map.
 *
 * @param dataRegister for a map: where the element's data go
 */
export function writeLookup(
  writer: AttributeWriter,
  fields: readonly NftField[],
  set: string,
  dataRegister?: number,
): void {
  writeKey(writer, fields);
  writeExpression(writer, "lookup", () => {
    writer.u32be(c.NFTA_LOOKUP_SREG, c.NFT_REG_1);
    if (dataRegister !== undefined) writer.u32be(c.NFTA_LOOKUP_DREG, dataRegister);
    // 0 is the default, but write it: a rule that was inverted by hand must differ from this one.
    writer.string(c.NFTA_LOOKUP_SET, set).u32be(c.NFTA_LOOKUP_FLAGS, 0);
  });
}

/** `add @SET { FIELDS counter }`. The counter is in the rule, because early kernels of 5.10 ignore that of the set here. */
export function writeCounting(
  writer: AttributeWriter,
  fields: readonly NftField[],
  set: string,
): void {
  writeKey(writer, fields);
  writeExpression(writer, "dynset", () =>
    writer.u32be(c.NFTA_DYNSET_SREG_KEY, c.NFT_REG_1)
      .u32be(c.NFTA_DYNSET_OP, c.NFT_DYNSET_OP_ADD)
      .string(c.NFTA_DYNSET_SET_NAME, set)
      .flaggedNest(c.NFTA_DYNSET_EXPR, () => writeBareExpression(writer, "counter", () => {})));
}

/** Loads the fields into the registers, side by side. */
function writeKey(writer: AttributeWriter, fields: readonly NftField[]): void {
  let offset = 0;
  for (const field of fields) {
    writeLoad(writer, field, registerAt(offset));
    offset += align4(valueBytes(field.type));
  }
}

/**
 * The register `offset` bytes after the first one. Where a register of 16 bytes begins, it has two numbers. This
 * returns the number that the kernel answers with (`nft_dump_register`), so that rules can be compared.
 */
export function registerAt(offset: number): number {
  const word = offset / 4;
  return word % 4 === 0 ? c.NFT_REG_1 + word / 4 : c.NFT_REG32_00 + word;
}
