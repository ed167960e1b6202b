import { addressBits, type IpAddress, type IpFamily } from "../../../base/mod.ts";
import { AttributeReader, type Filling } from "../attribute_reader.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_CREATE, NLM_F_DUMP, NLM_F_EXCL, NLM_F_REQUEST } from "../constants.ts";
import { IPPROTO } from "../nft/protocols.ts";
import type { Dump, Request } from "../request.ts";
import * as c from "./constants.ts";
import { addressFamily } from "./family.ts";
import { encodeRtmsg, RTMSG_BYTES } from "./rtmsg.ts";

/** A routing rule for the answers of a TCP server: `ip rule add from ADDRESS ipproto tcp sport PORT lookup TABLE`. */
export interface ServerRule {
  /** The kernel tries rules with lower numbers first. */
  readonly priority: number;
  /** The server's. */
  readonly address: IpAddress;
  /** The server's. */
  readonly port: number;
  /** Above 255. If it has no route for the packet, the kernel tries the next rule. */
  readonly table: number;
}

/** Adds a rule; `EEXIST` when there is an equal one. */
export function addServerRule(rule: ServerRule): Request {
  return requestFor("add", c.RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, rule);
}

/** Deletes a rule; `ENOENT` when there is none. */
export function deleteServerRule(rule: ServerRule): Request {
  return requestFor("delete", c.RTM_DELRULE, 0, rule);
}

/** Asks for the rules that have a source address and a source port. */
export function dumpServerRules(family: IpFamily): Dump<ServerRule> {
  return {
    answer: "many",
    describe: () => "dump routing rules",
    type: c.RTM_GETRULE,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    payload: encodeRtmsg({ family: addressFamily(family) }),
    decode({ payload }) {
      const rule: Partial<Filling<ServerRule>> = {};
      const reader = new AttributeReader(payload, RTMSG_BYTES);
      while (reader.next()) {
        if (reader.type === c.FRA_PRIORITY) rule.priority = reader.u32();
        else if (reader.type === c.FRA_SRC) rule.address = reader.ip();
        else if (reader.type === c.FRA_TABLE) rule.table = reader.u32();
        else if (reader.type === c.FRA_SPORT_RANGE) rule.port = reader.u32() & 0xffff;
      }
      const { priority = 0, address, port, table = 0 } = rule;
      return address && port ? { priority, address, port, table } : null;
    },
  };
}

/** `struct fib_rule_port_range` has the first and the last port, in the machine's order of bytes. */
function requestFor(verb: string, type: number, flags: number, rule: ServerRule): Request {
  const { priority, address, port, table } = rule;
  const head = encodeRtmsg({
    family: addressFamily(address.family),
    sourceLength: addressBits(address.family),
    type: c.FR_ACT_TO_TBL,
  });
  return {
    describe: () => `${verb} routing rule from port ${port} of ${address} to table ${table}`,
    type,
    flags: NLM_F_REQUEST | NLM_F_ACK | flags,
    payload: new AttributeWriter(head).u32(c.FRA_PRIORITY, priority).ip(c.FRA_SRC, address)
      .u8(c.FRA_IP_PROTO, IPPROTO.tcp).u32(c.FRA_SPORT_RANGE, port * 0x10001)
      .u32(c.FRA_TABLE, table).finish(),
  };
}
