import { AttributeReader } from "../attribute_reader.ts";
import type { Dump } from "../request.ts";
import { dumpChain } from "./chain_dump.ts";
import * as c from "./constants.ts";
import { NFGENMSG_BYTES, type NftTableId } from "./nfgenmsg.ts";

/** What a counter has counted. */
export interface NftCounter {
  /** Number of packets. */
  readonly packets: bigint;
  /** Bytes of these packets, from the IP header on. */
  readonly bytes: bigint;
}

/** Asks for the counters in the rules of a chain: a list for each rule, in their order. */
export function dumpNftCounters(table: NftTableId, chain: string): Dump<readonly NftCounter[]> {
  return dumpChain<readonly NftCounter[]>(table, chain, ({ payload }) => {
    const reader = new AttributeReader(payload, NFGENMSG_BYTES);
    while (reader.next()) {
      if (reader.type === c.NFTA_RULE_EXPRESSIONS) return readCounters(reader.nest());
    }
    return [];
  });
}

function readCounters(expressions: AttributeReader): NftCounter[] {
  const counters: NftCounter[] = [];
  while (expressions.next()) {
    const counter = readCounter(expressions.nest());
    if (counter !== null) counters.push(counter);
  }
  return counters;
}

/** Reads an expression; null when it is no counter. @throws {DecodeError} */
export function readCounter(expression: AttributeReader): NftCounter | null {
  let isCounter = false;
  const counter = { packets: 0n, bytes: 0n };
  while (expression.next()) {
    if (expression.type === c.NFTA_EXPR_NAME) {
      isCounter = expression.string() === "counter";
    } else if (isCounter && expression.type === c.NFTA_EXPR_DATA) {
      const data = expression.nest();
      while (data.next()) {
        if (data.type === c.NFTA_COUNTER_PACKETS) counter.packets = data.u64be();
        else if (data.type === c.NFTA_COUNTER_BYTES) counter.bytes = data.u64be();
      }
    }
  }
  return isCounter ? counter : null;
}
