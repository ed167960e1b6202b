/** Reads which rules of another program's chain may accept a new TCP or UDP connection. A match that is not understood may hold. */
import { AttributeReader } from "../attribute_reader.ts";
import type { Dump } from "../request.ts";
import { dumpChain } from "./chain_dump.ts";
import * as c from "./constants.ts";
import { seek } from "./contains.ts";
import { conntrackState, CT_KEYS, META_KEYS, PAYLOAD_BASES } from "./field.ts";
import { XT_CONNTRACK } from "./forward_rule.ts";
import { NFGENMSG_BYTES, type NftTableId } from "./nfgenmsg.ts";
import { IPPROTO } from "./protocols.ts";

/** The interfaces that a rule selects. */
export interface InterfaceMatch {
  /** A whole name, or its beginning. */
  readonly name: string;
  /** Whether the rule has a wildcard, as in `br-+` or `br-*`. */
  readonly isPrefix: boolean;
}

/** A rule that may accept a new connection, or pass it to another chain. */
export interface RuleAdmission {
  /** Absent: it may come from any interface. */
  readonly from?: InterfaceMatch;
  /** Absent: it may leave by any interface. */
  readonly to?: InterfaceMatch;
  /** The chain that decides. Absent: the rule itself may accept. */
  readonly jump?: string;
}

/** What an expression has loaded for the next one. */
type Loaded = "from" | "to" | "protocol" | "state" | null;

/** One expression of a rule, with its attributes by their type. */
interface Expression {
  readonly name: string;
  readonly attributes: ReadonlyMap<number, Uint8Array>;
}

/** RFC 791. */
const IPV4_PROTOCOL_OFFSET = 9;

const latin1 = new TextDecoder("latin1");

/** Asks for those rules of a chain, in their order. */
export function dumpAdmissions(table: NftTableId, chain: string): Dump<RuleAdmission> {
  return dumpChain<RuleAdmission>(table, chain, ({ payload }) => {
    const expressions: Expression[] = [];
    const rule = new AttributeReader(payload, NFGENMSG_BYTES);
    if (seek(rule, c.NFTA_RULE_EXPRESSIONS)) {
      for (const list = rule.nest(); list.next();) expressions.push(decodeExpression(list.nest()));
    }
    return admissionOf(expressions);
  });
}

function admissionOf(expressions: readonly Expression[]): RuleAdmission | null {
  const interfaces: { from?: InterfaceMatch; to?: InterfaceMatch } = {};
  let loaded: Loaded = null;
  for (const expression of expressions) {
    const { name, attributes } = expression;
    if (excludesNew(expression, loaded)) return null;
    if (name === "cmp" && numberOf(attributes.get(c.NFTA_CMP_OP)) === c.NFT_CMP_EQ) {
      const value = nested(attributes.get(c.NFTA_CMP_DATA), c.NFTA_DATA_VALUE);
      if (loaded === "protocol" && value?.[0] === IPPROTO.icmp) return null;
      if (loaded === "from" || loaded === "to") {
        interfaces[loaded] = { name: textOf(value), isPrefix: !value?.includes(0) };
      }
    }
    // A verdict map. That of conntrack's states usually accepts only replies.
    if (name === "lookup" && numberOf(attributes.get(c.NFTA_LOOKUP_DREG)) === c.NFT_REG_VERDICT) {
      return loaded === "state" ? null : interfaces;
    }
    const verdict = name === "immediate"
      ? nested(attributes.get(c.NFTA_IMMEDIATE_DATA), c.NFTA_DATA_VERDICT)
      : undefined;
    const code = numberOf(nested(verdict, c.NFTA_VERDICT_CODE));
    if (code === c.NF_ACCEPT) return interfaces;
    if (code === c.NFT_JUMP || code === c.NFT_GOTO) {
      return { ...interfaces, jump: textOf(nested(verdict, c.NFTA_VERDICT_CHAIN)) };
    }
    loaded = loadOf(expression);
  }
  return null;
}

/** Recognizes `ct state established,related`, and the same match of iptables. Both masks are little-endian on all supported CPUs. */
function excludesNew({ name, attributes }: Expression, loaded: Loaded): boolean {
  const isForReplies = (mask = 0): boolean =>
    (mask & conntrackState.established) !== 0 && (mask & conntrackState.new) === 0;
  if (name === "bitwise" && loaded === "state") {
    return isForReplies(nested(attributes.get(c.NFTA_BITWISE_MASK), c.NFTA_DATA_VALUE)?.[0]);
  }
  return name === "match" && textOf(attributes.get(c.NFTA_MATCH_NAME)) === "conntrack" &&
    isForReplies(attributes.get(c.NFTA_MATCH_INFO)?.[XT_CONNTRACK.stateAt]);
}

function loadOf({ name, attributes }: Expression): Loaded {
  const has = (type: number, value: number): boolean => numberOf(attributes.get(type)) === value;
  if (name === "meta" && has(c.NFTA_META_KEY, META_KEYS.IIFNAME)) return "from";
  if (name === "meta" && has(c.NFTA_META_KEY, META_KEYS.OIFNAME)) return "to";
  if (name === "meta" && has(c.NFTA_META_KEY, META_KEYS.L4PROTO)) return "protocol";
  if (name === "ct" && has(c.NFTA_CT_KEY, CT_KEYS.STATE)) return "state";
  const isProtocol = name === "payload" && has(c.NFTA_PAYLOAD_BASE, PAYLOAD_BASES.network) &&
    has(c.NFTA_PAYLOAD_OFFSET, IPV4_PROTOCOL_OFFSET) && has(c.NFTA_PAYLOAD_LEN, 1);
  return isProtocol ? "protocol" : null;
}

function decodeExpression(reader: AttributeReader): Expression {
  const name = seek(reader, c.NFTA_EXPR_NAME) ? reader.string() : "";
  const attributes = new Map<number, Uint8Array>();
  if (seek(reader, c.NFTA_EXPR_DATA)) {
    for (const data = reader.nest(); data.next();) attributes.set(data.type, data.bytes());
  }
  return { name, attributes };
}

function nested(bytes: Uint8Array | undefined, type: number): Uint8Array | undefined {
  const reader = bytes && new AttributeReader(bytes, 0);
  return reader && seek(reader, type) ? reader.bytes() : undefined;
}

function numberOf(bytes: Uint8Array | undefined): number | undefined {
  return bytes?.length === 4 ? new DataView(bytes.buffer, bytes.byteOffset).getInt32(0) : undefined;
}

function textOf(bytes: Uint8Array | undefined): string {
  return latin1.decode(bytes).replace(/\0.*/s, "");
}
