import { AttributeReader } from "../attribute_reader.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import { NLM_F_DUMP, NLM_F_REQUEST } from "../constants.ts";
import { DecodeError } from "../errors.ts";
import type { Message } from "../message.ts";
import type { Dump } from "../request.ts";
import * as c from "./constants.ts";
import { describeTable, encodeNfgenmsg, NFGENMSG_BYTES, type NftTableId } from "./nfgenmsg.ts";

/** Asks for the rules of a chain, in their order. */
export function dumpChain<T>(table: NftTableId, chain: string, decode: Dump<T>["decode"]): Dump<T> {
  return {
    answer: "many",
    describe: () => `dump chain ${chain} of ${describeTable(table)}`,
    type: c.NFT_MSG_GETRULE,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    payload: new AttributeWriter(encodeNfgenmsg(table.family))
      .string(c.NFTA_RULE_TABLE, table.name).string(c.NFTA_RULE_CHAIN, chain).finish(),
    decode,
  };
}

/** The handle of a dumped rule. @throws {DecodeError} */
export function decodeHandle({ payload }: Message): bigint {
  const reader = new AttributeReader(payload, NFGENMSG_BYTES);
  while (reader.next()) {
    if (reader.type === c.NFTA_RULE_HANDLE) return reader.u64be();
  }
  throw new DecodeError("A rule has no handle");
}
