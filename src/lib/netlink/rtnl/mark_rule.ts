import type { IpFamily } from "../../../base/mod.ts";
import { AttributeReader } from "../attribute_reader.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_CREATE, NLM_F_DUMP, NLM_F_EXCL, NLM_F_REQUEST } from "../constants.ts";
import type { Dump, Request } from "../request.ts";
import * as c from "./constants.ts";
import { addressFamily } from "./family.ts";
import { encodeRtmsg, RTMSG_BYTES } from "./rtmsg.ts";

/** A routing rule that chooses the table by a packet's mark: `ip rule add fwmark MARK lookup TABLE`. */
export interface MarkRule {
  /** Each family has its own rules. */
  readonly family: IpFamily;
  /** The kernel tries rules with lower numbers first. Several rules can have the same. */
  readonly priority: number;
  /** All 32 bits are compared. 0: packets without a mark. */
  readonly mark: number;
  /** If it has no route for the packet, the kernel tries the next rule. */
  readonly table: number;
}

const ALL_BITS = 0xffffffff;

/** Adds a rule; `EEXIST` when there is an equal one. @throws {RangeError} */
export function addMarkRule(rule: MarkRule): Request {
  return {
    describe: () => `add ${describeRule(rule)}`,
    type: c.RTM_NEWRULE,
    flags: NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL,
    payload: encodeRule(rule, c.FR_ACT_TO_TBL),
  };
}

/** Deletes a rule; `ENOENT` when there is none. @throws {RangeError} */
export function deleteMarkRule(rule: MarkRule): Request {
  return {
    describe: () => `delete ${describeRule(rule)}`,
    type: c.RTM_DELRULE,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    // Action 0 matches any.
    payload: encodeRule(rule, 0),
  };
}

/** Asks for the routing rules that compare a whole mark. */
export function dumpMarkRules(family: IpFamily): Dump<MarkRule> {
  return {
    answer: "many",
    describe: () => "dump routing rules",
    type: c.RTM_GETRULE,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    payload: encodeRtmsg({ family: addressFamily(family) }),
    decode({ payload }) {
      // The kernel leaves out attributes that are 0.
      const rule = { family, priority: 0, mark: 0, table: 0 };
      let mask = 0;
      const reader = new AttributeReader(payload, RTMSG_BYTES);
      while (reader.next()) {
        if (reader.type === c.FRA_PRIORITY) rule.priority = reader.u32();
        else if (reader.type === c.FRA_FWMARK) rule.mark = reader.u32();
        else if (reader.type === c.FRA_TABLE) rule.table = reader.u32();
        else if (reader.type === c.FRA_FWMASK) mask = reader.u32();
      }
      return mask === ALL_BITS ? rule : null;
    },
  };
}

/** `struct fib_rule_hdr` has the layout of `struct rtmsg`, with the action in place of the type. */
function encodeRule({ family, priority, mark, table }: MarkRule, action: number): Uint8Array {
  const writer = new AttributeWriter(encodeRtmsg({
    family: addressFamily(family),
    table: table > 0xff ? c.RT_TABLE_UNSPEC : table,
    type: action,
  }));
  writer.u32(c.FRA_PRIORITY, priority).u32(c.FRA_FWMARK, mark).u32(c.FRA_FWMASK, ALL_BITS);
  if (table > 0xff) writer.u32(c.FRA_TABLE, table);
  return writer.finish();
}

function describeRule({ mark, table }: MarkRule): string {
  return `routing rule from mark 0x${mark.toString(16)} to table ${table}`;
}
