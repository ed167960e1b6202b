import { addressBits, Cidr, IpAddress, type IpFamily } from "../../../base/mod.ts";
import type { AttributeWriter } from "../attribute_writer.ts";
import * as c from "./constants.ts";
import { writeBitwise, writeConstant, writeExpression } from "./expression.ts";
import { type NftField, type NftMark, packetField, writeLoad, writeStore } from "./field.ts";
import { type NftMeter, writeLimit } from "./limit.ts";
import { writeAdding, writeCounting, writeLookup, writeMetering } from "./lookup.ts";
import { type NftNatTarget, writeNat } from "./nat.ts";
import type { NftFamily } from "./nfgenmsg.ts";
import { type NftRejection, writeReject } from "./reject.ts";
import { type NftRewrite, writeRewrite } from "./rewrite.ts";
import { writeTimeoutPolicy } from "../conntrack/timeout_policy.ts";
import { encodeValue, type NftValue } from "./value.ts";

/** Ends the evaluation of a base chain for a packet. */
export type NftVerdict = "accept" | "drop";

/**
 * One step of a rule. The next steps are evaluated only if it matches. Steps that change or count something always
 * match.
 */
export type NftStatement =
  /** The field has this value, or is an address of this prefix. */
  | { readonly field: NftField; readonly is: NftValue | Cidr }
  /** The opposite. */
  | { readonly field: NftField; readonly isNot: NftValue | Cidr }
  /** The field has a smaller value. */
  | { readonly field: NftField; readonly below: NftValue }
  /** The field has one of these values, or one between them. Only for fields in network byte order. */
  | { readonly field: NftField; readonly within: readonly [NftValue, NftValue] }
  /** The field has at least one of these bits. */
  | { readonly field: NftField; readonly hasAnyOf: number }
  /** The fields, side by side, are an element of this set. */
  | { readonly fields: readonly NftField[]; readonly in: string }
  /** Counts the packet in the element of these fields, and adds that if it is new. If the set is full, the rule ends. */
  | { readonly fields: readonly NftField[]; readonly countIn: string }
  /** The same without counting. */
  | { readonly fields: readonly NftField[]; readonly addTo: string }
  /** The element of these fields is over a limit, counting this packet. A new element gets the limit, and keeps it. */
  | { readonly fields: readonly NftField[]; readonly meterIn: string; readonly over: NftMeter }
  /** Gives a new connection the timeouts of this policy of the table. */
  | { readonly timeoutPolicy: string }
  /** Sets these bits of a mark, and keeps the others. */
  | { readonly set: NftMark; readonly to: { readonly withBits: number } }
  /** Sets a mark to a number, to that of another mark, or to a random number from 0 up to but not including a limit. */
  | { readonly set: NftMark; readonly to: number | NftMark | { readonly randomBelow: number } }
  /** Sets a mark to what a map has for these fields. If the map lacks them, the rule ends. */
  | {
    readonly set: NftMark;
    readonly to: { readonly fields: readonly NftField[]; readonly map: string };
  }
  | NftRewrite
  /** More packets than this have come to this step. After a pause, as many may come at once. */
  | { readonly overPacketsPerSecond: number }
  /** Lowers the maximum segment size that a TCP packet announces. The kernel never raises it. */
  | { readonly maxSegmentBytes: number }
  /** Translates the destination of the connection. This and the next two are for chains of type `nat`. */
  | { readonly dnat: NftNatTarget }
  /** Translates its source. */
  | { readonly snat: NftNatTarget }
  /** Translates its source to the address of the interface that the packet leaves by. */
  | "masquerade"
  /** Keeps conntrack from following the packet. The priority of the chain must be below that of conntrack, −200. */
  | "notrack"
  /** Has the kernel tell of each rule that the packet matches from here on, until it leaves the namespace. */
  | "trace"
  | "counter"
  /** Evaluates a chain without a hook, and goes on here if that gives no verdict. */
  | { readonly jump: string }
  /** Leaves such a chain without a verdict. */
  | "return"
  /** Sends the frame out by the interface with this ifindex: `fwd to`. Only in the family `netdev`. */
  | { readonly sendBy: number }
  /** Drops the packet and tells its sender. */
  | { readonly reject: NftRejection }
  | NftVerdict;

/** A rule: its steps in their order. */
export type NftRule = readonly NftStatement[];

/** The kernel's numbers. */
export const VERDICTS: Readonly<Record<NftVerdict, number>> = {
  drop: c.NF_DROP,
  accept: c.NF_ACCEPT,
};

/** Writes the list of a rule's expressions. */
export function writeRule(writer: AttributeWriter, family: NftFamily, rule: NftRule): void {
  for (const statement of rule) {
    if (typeof statement === "string") writeWord(writer, statement);
    else if ("field" in statement) writeMatch(writer, statement);
    else if ("in" in statement) writeLookup(writer, statement.fields, statement.in);
    else if ("countIn" in statement) writeCounting(writer, statement.fields, statement.countIn);
    else if ("addTo" in statement) writeAdding(writer, statement.fields, statement.addTo);
    else if ("meterIn" in statement) {
      writeMetering(writer, statement.fields, statement.meterIn, statement.over);
    } else if ("timeoutPolicy" in statement) writeTimeoutPolicy(writer, statement.timeoutPolicy);
    else if ("set" in statement) writeSet(writer, statement);
    else if ("rewrite" in statement) writeRewrite(writer, statement);
    else if ("maxSegmentBytes" in statement) writeMaxSegment(writer, statement.maxSegmentBytes);
    else if ("overPacketsPerSecond" in statement) {
      writeLimit(writer, statement.overPacketsPerSecond);
    } else if ("dnat" in statement) writeNat(writer, c.NFT_NAT_DNAT, statement.dnat);
    else if ("snat" in statement) writeNat(writer, c.NFT_NAT_SNAT, statement.snat);
    else if ("jump" in statement) writeVerdict(writer, c.NFT_JUMP, statement.jump);
    else if ("sendBy" in statement) writeSending(writer, statement.sendBy);
    else writeReject(writer, family, statement.reject);
  }
}

function writeWord(writer: AttributeWriter, word: Extract<NftStatement, string>): void {
  switch (word) {
    case "accept":
    case "drop":
      return writeVerdict(writer, VERDICTS[word]);
    case "return":
      return writeVerdict(writer, c.NFT_RETURN);
    case "counter":
      return writeExpression(writer, "counter", () => {});
    case "masquerade":
      return writeExpression(writer, "masq", () => {});
    case "notrack":
      return writeExpression(writer, "notrack");
    case "trace":
      writeConstant(writer, c.NFT_REG_1, Uint8Array.of(1));
      return writeExpression(
        writer,
        "meta",
        () =>
          writer.u32be(c.NFTA_META_KEY, c.NFT_META_NFTRACE).u32be(c.NFTA_META_SREG, c.NFT_REG_1),
      );
  }
}

function writeMatch(
  writer: AttributeWriter,
  statement: Extract<NftStatement, { field: NftField }>,
): void {
  const { field } = statement;
  writeLoad(writer, field, c.NFT_REG_1);
  if ("hasAnyOf" in statement) {
    writeBitwise(writer, c.NFT_REG_1, encodeValue(field.type, statement.hasAnyOf));
    writeComparison(writer, c.NFT_CMP_NEQ, encodeValue(field.type, 0));
  } else if ("within" in statement) {
    const [first, last] = statement.within;
    writeComparison(writer, c.NFT_CMP_GTE, encodeValue(field.type, first));
    writeComparison(writer, c.NFT_CMP_LTE, encodeValue(field.type, last));
  } else if ("below" in statement) {
    writeComparison(writer, c.NFT_CMP_LT, encodeValue(field.type, statement.below));
  } else {
    const [operator, value] = "is" in statement
      ? [c.NFT_CMP_EQ, statement.is]
      : [c.NFT_CMP_NEQ, statement.isNot];
    if (value instanceof Cidr) {
      writeBitwise(writer, c.NFT_REG_1, encodeValue(field.type, netmask(value)));
    }
    const compared = value instanceof Cidr ? value.address : value;
    writeComparison(writer, operator, encodeValue(field.type, compared));
  }
}

/** The address whose bits are those of the prefix. */
export function netmask({ family, prefixLength }: Cidr): IpAddress {
  const ones = new IpAddress(family, (1n << BigInt(addressBits(family))) - 1n);
  return Cidr.containing(ones, prefixLength).address;
}

function writeComparison(writer: AttributeWriter, operator: number, value: Uint8Array): void {
  writeExpression(writer, "cmp", () =>
    writer.u32be(c.NFTA_CMP_SREG, c.NFT_REG_1)
      .u32be(c.NFTA_CMP_OP, operator)
      .flaggedNest(c.NFTA_CMP_DATA, () => writer.bytes(c.NFTA_DATA_VALUE, value)));
}

function writeSet(
  writer: AttributeWriter,
  { set: mark, to }: Extract<NftStatement, { set: NftMark }>,
): void {
  if (typeof to === "number") writeConstant(writer, c.NFT_REG_1, encodeValue(mark.type, to));
  else if ("randomBelow" in to) writeRandom(writer, to.randomBelow);
  else if ("map" in to) writeLookup(writer, to.fields, to.map, c.NFT_REG_1);
  else if ("withBits" in to) {
    const [kept, bits] = [~to.withBits >>> 0, to.withBits];
    writeLoad(writer, mark, c.NFT_REG_1);
    writeBitwise(writer, c.NFT_REG_1, encodeValue(mark.type, kept), encodeValue(mark.type, bits));
  } else writeLoad(writer, to, c.NFT_REG_1);
  writeStore(writer, mark, c.NFT_REG_1);
}

/** `tcp option maxseg size set BYTES`. The size follows the option's kind and length: RFC 9293, section 3.2. */
function writeMaxSegment(writer: AttributeWriter, bytes: number): void {
  writeConstant(writer, c.NFT_REG_1, encodeValue("integer16", bytes));
  writeExpression(writer, "exthdr", () =>
    writer.u32be(c.NFTA_EXTHDR_SREG, c.NFT_REG_1)
      .u8(c.NFTA_EXTHDR_TYPE, c.TCPOPT_MAXSEG)
      .u32be(c.NFTA_EXTHDR_OFFSET, 2)
      .u32be(c.NFTA_EXTHDR_LEN, 2)
      .u32be(c.NFTA_EXTHDR_OP, c.NFT_EXTHDR_OP_TCPOPT));
}

/** `numgen random mod LIMIT`. */
function writeRandom(writer: AttributeWriter, limit: number): void {
  writeExpression(writer, "numgen", () =>
    writer.u32be(c.NFTA_NG_DREG, c.NFT_REG_1)
      .u32be(c.NFTA_NG_MODULUS, limit)
      .u32be(c.NFTA_NG_TYPE, c.NFT_NG_RANDOM)
      .u32be(c.NFTA_NG_OFFSET, 0));
}

function writeSending(writer: AttributeWriter, index: number): void {
  writeConstant(writer, c.NFT_REG_1, encodeValue("iface_index", index));
  writeExpression(writer, "fwd", () => writer.u32be(c.NFTA_FWD_SREG_DEV, c.NFT_REG_1));
}

function writeVerdict(writer: AttributeWriter, code: number, chain?: string): void {
  writeExpression(writer, "immediate", () =>
    writer.u32be(c.NFTA_IMMEDIATE_DREG, c.NFT_REG_VERDICT)
      .flaggedNest(c.NFTA_IMMEDIATE_DATA, () =>
        writer.flaggedNest(c.NFTA_DATA_VERDICT, () => {
          writer.u32be(c.NFTA_VERDICT_CODE, code);
          if (chain !== undefined) writer.string(c.NFTA_VERDICT_CHAIN, chain);
        })));
}

/** Matches the packets of one family in a table of the family `inet`. A rule with an address needs it, or `nft` cannot load what it lists. */
export function isOfFamily(family: IpFamily): NftStatement {
  return { field: packetField.nfproto, is: family === 4 ? c.NFPROTO_IPV4 : c.NFPROTO_IPV6 };
}
