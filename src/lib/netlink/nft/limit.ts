import type { AttributeReader } from "../attribute_reader.ts";
import { type AttributeWriter, checkRange } from "../attribute_writer.ts";
import * as c from "./constants.ts";
import { writeBareExpression, writeExpression } from "./expression.ts";

/** Writes `limit rate over RATE/second burst RATE packets`: a token bucket that holds one second's worth. */
export function writeLimit(writer: AttributeWriter, packetsPerSecond: number): void {
  writeExpression(writer, "limit", () => writeRate(writer, packetsPerSecond));
}

/** What an element of a set measures: the rate of its packets, or the number of its open connections. */
export type NftMeter = { readonly packetsPerSecond: number } | { readonly connections: number };

/** Writes `limit rate over …` or `ct count over …` as the expression of an element. */
export function writeMeter(writer: AttributeWriter, over: NftMeter): void {
  if ("packetsPerSecond" in over) {
    return writeBareExpression(writer, "limit", () => writeRate(writer, over.packetsPerSecond));
  }
  checkRange("count", over.connections, 1, 0xffffffff);
  writeBareExpression(
    writer,
    "connlimit",
    () =>
      writer.u32be(c.NFTA_CONNLIMIT_COUNT, over.connections)
        .u32be(c.NFTA_CONNLIMIT_FLAGS, c.NFT_CONNLIMIT_F_INV),
  );
}

function writeRate(writer: AttributeWriter, packetsPerSecond: number): void {
  checkRange("rate", packetsPerSecond, 1, 0xffffffff);
  writer.bytes(c.NFTA_LIMIT_RATE, encodeU64be(packetsPerSecond))
    .bytes(c.NFTA_LIMIT_UNIT, encodeU64be(1))
    .u32be(c.NFTA_LIMIT_BURST, packetsPerSecond)
    .u32be(c.NFTA_LIMIT_TYPE, c.NFT_LIMIT_PKTS)
    .u32be(c.NFTA_LIMIT_FLAGS, c.NFT_LIMIT_F_INV);
}

/** Reads the rate from the data of such an expression. @throws {DecodeError} */
export function readLimitRate(data: AttributeReader): number[] {
  while (data.next()) {
    if (data.type === c.NFTA_LIMIT_RATE) return [Number(data.u64be())];
  }
  return [];
}

function encodeU64be(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(value));
  return bytes;
}
