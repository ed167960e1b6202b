import { AttributeReader } from "../attribute_reader.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import { NLM_F_DUMP, NLM_F_REQUEST } from "../constants.ts";
import { DecodeError } from "../errors.ts";
import type { Message } from "../message.ts";
import type { Dump } from "../request.ts";
import * as c from "./constants.ts";
import { seek } from "./contains.ts";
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

/** A rule of a chain, as far as a default verdict is concerned. */
export interface RuleOutline {
  /** The kernel's number for the rule. */
  readonly handle: bigint;
  /** Whether it drops or rejects every packet. */
  readonly deniesAll: boolean;
  /** Whether it has an expression that only `nft` writes, so that the chain is not one of iptables. */
  readonly isNative: boolean;
}

/** Expressions that neither select packets nor decide on them. Extensions of iptables begin with `xt`. */
const NEUTRAL: readonly string[] = ["counter", "log", "xt comment"];
const DENYING: readonly string[] = ["drop", "reject", "xt REJECT"];

/** Asks for the outlines of a chain's rules, in their order. */
export function dumpOutlines(table: NftTableId, chain: string): Dump<RuleOutline> {
  return dumpChain(table, chain, (message) => {
    const names: string[] = [];
    const rule = new AttributeReader(message.payload, NFGENMSG_BYTES);
    if (seek(rule, c.NFTA_RULE_EXPRESSIONS)) {
      for (const list = rule.nest(); list.next();) names.push(nameOfExpression(list.nest()));
    }
    return {
      handle: decodeHandle(message),
      deniesAll: DENYING.includes(names.find((name) => !NEUTRAL.includes(name)) ?? ""),
      isNative: names.includes("reject") || names.includes("ct"),
    };
  });
}

/** The kernel's name, `xt NAME` for an extension of iptables, or `drop` for that verdict. */
function nameOfExpression(expression: AttributeReader): string {
  const name = seek(expression, c.NFTA_EXPR_NAME) ? expression.string() : "";
  if (!seek(expression, c.NFTA_EXPR_DATA)) return name;
  const data = expression.nest();
  if (name === "match" || name === "target") {
    return seek(data, c.NFTA_MATCH_NAME) ? `xt ${data.string()}` : name;
  }
  if (name !== "immediate" || !seek(data, c.NFTA_IMMEDIATE_DATA)) return name;
  const value = data.nest();
  if (!seek(value, c.NFTA_DATA_VERDICT)) return name;
  const verdict = value.nest();
  return seek(verdict, c.NFTA_VERDICT_CODE) && verdict.u32be() === c.NF_DROP ? "drop" : name;
}

/** The handle of a dumped rule. @throws {DecodeError} */
export function decodeHandle({ payload }: Message): bigint {
  const reader = new AttributeReader(payload, NFGENMSG_BYTES);
  while (reader.next()) {
    if (reader.type === c.NFTA_RULE_HANDLE) return reader.u64be();
  }
  throw new DecodeError("A rule has no handle");
}
