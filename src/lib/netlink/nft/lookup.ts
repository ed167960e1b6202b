import type { AttributeWriter } from "../attribute_writer.ts";
import * as c from "./constants.ts";
import { writeBareExpression, writeExpression } from "./expression.ts";
import { type NftField, writeKey } from "./field.ts";
import { type NftMeter, writeMeter } from "./limit.ts";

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
    writeAddition(writer, set)
      .flaggedNest(c.NFTA_DYNSET_EXPR, () => writeBareExpression(writer, "counter", () => {})));
}

/** `add @SET { FIELDS ct count over N }`, or the same with a rate. */
export function writeMetering(
  writer: AttributeWriter,
  fields: readonly NftField[],
  set: string,
  over: NftMeter,
): void {
  writeKey(writer, fields);
  writeExpression(
    writer,
    "dynset",
    () =>
      writeAddition(writer, set).flaggedNest(c.NFTA_DYNSET_EXPR, () => writeMeter(writer, over)),
  );
}

/** `add @SET { FIELDS }`. A new element gets the set's timeout. */
export function writeAdding(
  writer: AttributeWriter,
  fields: readonly NftField[],
  set: string,
): void {
  writeKey(writer, fields);
  writeExpression(writer, "dynset", () => writeAddition(writer, set));
}

function writeAddition(writer: AttributeWriter, set: string): AttributeWriter {
  return writer.u32be(c.NFTA_DYNSET_SREG_KEY, c.NFT_REG_1).u32be(
    c.NFTA_DYNSET_OP,
    c.NFT_DYNSET_OP_ADD,
  ).string(c.NFTA_DYNSET_SET_NAME, set);
}
