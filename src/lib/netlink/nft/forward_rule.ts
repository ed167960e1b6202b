import { encodeUtf8 } from "../../../base/mod.ts";
import { AttributeReader } from "../attribute_reader.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_APPEND, NLM_F_CREATE, NLM_F_DUMP, NLM_F_REQUEST } from "../constants.ts";
import type { Dump, Request } from "../request.ts";
import { decodeHandle, dumpChain } from "./chain_dump.ts";
import * as c from "./constants.ts";
import { hasAttributes } from "./contains.ts";
import { writeExpression } from "./expression.ts";
import { conntrackState, packetField, writeLoad } from "./field.ts";
import {
  decodeFamily,
  describeTable,
  encodeNfgenmsg,
  NFGENMSG_BYTES,
  type NftFamily,
  type NftTableId,
} from "./nfgenmsg.ts";
import { writeRule } from "./rule.ts";

/** A chain, of any program, that filters the packets which the host forwards, or those which it receives. */
export interface ForwardChain {
  /** Its table. */
  readonly table: NftTableId;
  /** Its name in the table. */
  readonly name: string;
  /** Order of the chains at the hook, the lowest first. */
  readonly priority: number;
  /** Whether it drops what none of its rules accepts. */
  readonly drops: boolean;
}

/** Accepts forwarded packets by the names of the interfaces that they come from and go to. */
export interface ForwardRule {
  /** By default any. */
  readonly from?: string;
  /** By default any. */
  readonly to?: string;
  /** Limits it to established and related connections. Each tool can list and reload only its own form of that match. */
  readonly replies?: "iptables" | "nft";
}

/** An installed {@linkcode ForwardRule}. */
export interface InstalledForwardRule extends ForwardRule {
  /** Its number in the table. */
  readonly handle: bigint;
}

/** Asks for the chains of all tables of these families that filter packets at a hook. */
export function dumpForwardChains(
  at: "input" | "forward" = "forward",
  families: readonly NftFamily[] = ["ip", "inet"],
): Dump<ForwardChain> {
  return {
    answer: "many",
    describe: () => "dump chains",
    type: c.NFT_MSG_GETCHAIN,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    // Family 0: those of all families.
    payload: new Uint8Array(NFGENMSG_BYTES),
    decode(message) {
      const family = decodeFamily(message);
      const chain = { table: "", name: "", type: "", hook: -1, priority: 0, policy: c.NF_ACCEPT };
      const reader = new AttributeReader(message.payload, NFGENMSG_BYTES);
      while (reader.next()) {
        if (reader.type === c.NFTA_CHAIN_TABLE) chain.table = reader.string();
        else if (reader.type === c.NFTA_CHAIN_NAME) chain.name = reader.string();
        else if (reader.type === c.NFTA_CHAIN_TYPE) chain.type = reader.string();
        else if (reader.type === c.NFTA_CHAIN_POLICY) chain.policy = reader.u32be();
        else if (reader.type === c.NFTA_CHAIN_HOOK) {
          const hook = reader.nest();
          while (hook.next()) {
            if (hook.type === c.NFTA_HOOK_HOOKNUM) chain.hook = hook.u32be();
            else if (hook.type === c.NFTA_HOOK_PRIORITY) chain.priority = hook.u32be() | 0;
          }
        }
      }
      const isAsked = chain.type === "filter" && chain.hook === HOOKS[at];
      if (!isAsked || family === null || !families.includes(family)) return null;
      const { name, priority, policy } = chain;
      const table = { family, name: chain.table };
      return { table, name, priority, drops: policy === c.NF_DROP };
    },
  };
}

/** `enum nf_inet_hooks`. */
const HOOKS = { input: 1, forward: 2 } as const;

/**
 * Inserts a rule at one end of a chain or beside the rule with a handle, in the form in which `iptables -I FORWARD -i FROM -o TO -j ACCEPT` makes
 * it. With rules in other forms, `iptables` can no longer list its own table.
 */
export function insertForwardRule(
  { table, name }: ForwardChain,
  rule: ForwardRule,
  place: "first" | "last" | { readonly after: bigint } | { readonly before: bigint } = "first",
): Request {
  const writer = new AttributeWriter(encodeNfgenmsg(table.family))
    .string(c.NFTA_RULE_TABLE, table.name).string(c.NFTA_RULE_CHAIN, name);
  if (typeof place === "object") {
    writer.bytes(c.NFTA_RULE_POSITION, encodeHandle("after" in place ? place.after : place.before));
  }
  const appends = typeof place === "object" ? "after" in place : place === "last";
  return {
    describe: () => `insert ${describeRule(rule)} into chain ${name} of ${describeTable(table)}`,
    type: c.NFT_MSG_NEWRULE,
    flags: NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | (appends ? NLM_F_APPEND : 0),
    payload: writer.raw(encodeExpressions(rule)).finish(),
  };
}

/** Deletes a rule; `ENOENT` when it is gone. */
export function deleteForwardRule(
  { table, name }: ForwardChain,
  rule: InstalledForwardRule,
): Request {
  return {
    describe: () => `delete ${describeRule(rule)} from chain ${name} of ${describeTable(table)}`,
    type: c.NFT_MSG_DELRULE,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: new AttributeWriter(encodeNfgenmsg(table.family))
      .string(c.NFTA_RULE_TABLE, table.name).string(c.NFTA_RULE_CHAIN, name)
      .bytes(c.NFTA_RULE_HANDLE, encodeHandle(rule.handle)).finish(),
  };
}

/** Asks which of these rules a chain has. All its other rules are left out. */
export function dumpForwardRules(
  { table, name }: ForwardChain,
  rules: readonly ForwardRule[],
): Dump<InstalledForwardRule> {
  const wanted = rules.map((rule) => [rule, encodeExpressions(rule)] as const);
  return dumpChain<InstalledForwardRule>(table, name, (message) => {
    const attributes = message.payload.subarray(NFGENMSG_BYTES);
    const [rule] = wanted.find(([, encoded]) => hasAttributes(attributes, encoded)) ?? [];
    return rule === undefined ? null : { ...rule, handle: decodeHandle(message) };
  });
}

/** Asks for the rules of a table that name all of these interfaces and chains. Of each, only its chain is answered. */
export function dumpRulesWith(table: NftTableId, names: readonly string[]): Dump<string> {
  return {
    answer: "many",
    describe: () => `dump ${describeTable(table)}`,
    type: c.NFT_MSG_GETRULE,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    payload: new AttributeWriter(encodeNfgenmsg(table.family))
      .string(c.NFTA_RULE_TABLE, table.name).finish(),
    decode({ payload }) {
      const reader = new AttributeReader(payload, NFGENMSG_BYTES);
      let chain = "";
      let expressions = "";
      while (reader.next()) {
        if (reader.type === c.NFTA_RULE_CHAIN) chain = reader.string();
        else if (reader.type === c.NFTA_RULE_EXPRESSIONS) {
          expressions = latin1.decode(reader.bytes());
        }
      }
      // Before a name is the header of its attribute, whose last byte is 0.
      return names.every((name) => expressions.includes(`\0${name}\0`)) ? chain : null;
    },
  };
}

/** Asks for all rules of a chain in their order, and whether each names a second chain. */
export function dumpJumps(
  { table, name }: ForwardChain,
  target: string,
): Dump<{ readonly handle: bigint; readonly isJump: boolean }> {
  return dumpChain(table, name, (message) => ({
    handle: decodeHandle(message),
    isJump: latin1.decode(message.payload).includes(`\0${target}\0`),
  }));
}

function encodeHandle(handle: bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, handle);
  return bytes;
}

const latin1 = new TextDecoder("latin1");

/** The attribute with the rule's expressions. */
function encodeExpressions({ from, to, replies }: ForwardRule): Uint8Array {
  const writer = new AttributeWriter(new Uint8Array());
  writer.flaggedNest(c.NFTA_RULE_EXPRESSIONS, () => {
    for (
      const [field, value] of [[packetField.iifname, from], [packetField.oifname, to]] as const
    ) {
      if (value === undefined) continue;
      writeLoad(writer, field, c.NFT_REG_1);
      // iptables compares only the name and its final zero, not all 16 bytes.
      writeExpression(
        writer,
        "cmp",
        () =>
          writer.u32be(c.NFTA_CMP_SREG, c.NFT_REG_1).u32be(c.NFTA_CMP_OP, c.NFT_CMP_EQ).flaggedNest(
            c.NFTA_CMP_DATA,
            () => writer.bytes(c.NFTA_DATA_VALUE, encodeUtf8(`${value}\0`)),
          ),
      );
    }
    if (replies === "iptables") writeRepliesMatch(writer);
    const state = replies === "nft" ? [{ field: packetField.ctState, hasAnyOf: REPLIES }] : [];
    writeRule(writer, "ip", [...state, "counter", "accept"]);
  });
  return writer.finish();
}

const REPLIES = conntrackState.established | conntrackState.related;

/** Layout of `struct xt_conntrack_mtinfo3` in xt_conntrack.h, padded to 8 bytes. Its state bits equal those of nftables. */
export const XT_CONNTRACK = {
  revision: 3,
  bytes: 168,
  flagsAt: 146,
  stateAt: 150,
  stateFlag: 1,
} as const;

/** `-m conntrack --ctstate RELATED,ESTABLISHED` */
function writeRepliesMatch(writer: AttributeWriter): void {
  const info = new DataView(new ArrayBuffer(XT_CONNTRACK.bytes));
  info.setUint16(XT_CONNTRACK.flagsAt, XT_CONNTRACK.stateFlag, true);
  info.setUint16(XT_CONNTRACK.stateAt, REPLIES, true);
  writeExpression(
    writer,
    "match",
    () =>
      writer.string(c.NFTA_MATCH_NAME, "conntrack").u32be(c.NFTA_MATCH_REV, XT_CONNTRACK.revision)
        .bytes(c.NFTA_MATCH_INFO, new Uint8Array(info.buffer)),
  );
}

function describeRule({ from, to, replies }: ForwardRule): string {
  const words = [from === undefined ? "" : ` from ${from}`, to === undefined ? "" : ` to ${to}`];
  return `rule that accepts ${replies ? "replies" : "packets"}${words.join("")}`;
}
