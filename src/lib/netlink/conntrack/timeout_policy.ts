import type { IpFamily } from "../../../base/mod.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_CREATE, NLM_F_REQUEST } from "../constants.ts";
import type { Request } from "../request.ts";
import * as c from "../nft/constants.ts";
import { writeExpression } from "../nft/expression.ts";
import { describeTable, encodeNfgenmsg, type NftTableId } from "../nft/nfgenmsg.ts";
import { IPPROTO } from "../nft/protocols.ts";

/**
 * `ct timeout NAME { protocol tcp; policy = { syn_sent: SECONDS } }`. The other states get the timeouts that the
 * namespace has when the policy is made. It needs `CONFIG_NF_CONNTRACK_TIMEOUT`.
 */
export interface NftTimeoutPolicy {
  /** Its name in the table. */
  readonly name: string;
  /** Required in a table of the family `inet`. Without it, `nft` lists the policy in a form that it cannot load. */
  readonly family?: IpFamily;
  /** How long conntrack remembers a SYN that has no answer. */
  readonly synSentSeconds: number;
}

/** Makes a policy in a table of the family `ip`, `ip6` or `inet`. */
export function createTimeoutPolicy(
  table: NftTableId,
  { name, family, synSentSeconds }: NftTimeoutPolicy,
): Request {
  const writer = new AttributeWriter(encodeNfgenmsg(table.family))
    .string(c.NFTA_OBJ_TABLE, table.name)
    .string(c.NFTA_OBJ_NAME, name)
    .u32be(c.NFTA_OBJ_TYPE, c.NFT_OBJECT_CT_TIMEOUT);
  writer.flaggedNest(c.NFTA_OBJ_DATA, () => {
    if (family !== undefined) {
      writer.u16be(c.NFTA_CT_TIMEOUT_L3PROTO, family === 4 ? c.NFPROTO_IPV4 : c.NFPROTO_IPV6);
    }
    writer.u8(c.NFTA_CT_TIMEOUT_L4PROTO, IPPROTO.tcp)
      .flaggedNest(
        c.NFTA_CT_TIMEOUT_DATA,
        () => writer.u32be(c.CTA_TIMEOUT_TCP_SYN_SENT, synSentSeconds),
      );
  });
  return {
    describe: () => `create ct timeout ${name} of ${describeTable(table)}`,
    type: c.NFT_MSG_NEWOBJ,
    flags: NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE,
    payload: writer.finish(),
  };
}

/** `ct timeout set NAME`. */
export function writeTimeoutPolicy(writer: AttributeWriter, name: string): void {
  writeExpression(
    writer,
    "objref",
    () =>
      writer.u32be(c.NFTA_OBJREF_IMM_TYPE, c.NFT_OBJECT_CT_TIMEOUT).string(
        c.NFTA_OBJREF_IMM_NAME,
        name,
      ),
  );
}
