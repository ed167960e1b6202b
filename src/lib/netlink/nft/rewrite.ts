import type { AttributeWriter } from "../attribute_writer.ts";
import * as c from "./constants.ts";
import { writeConstant, writeExpression } from "./expression.ts";
import { type NftField, packetField, PAYLOAD_BASES, writeLoad } from "./field.ts";
import { writeLookup } from "./lookup.ts";
import { encodeValue, type NftValue, valueBytes } from "./value.ts";

/** Changes a field of one packet, without conntrack. */
export interface NftRewrite {
  /** An address, a port, or IPv4's flags or time to live. */
  readonly rewrite: Extract<NftField, { offset: number }>;
  /** A value, that of a different field, or what a map has for these fields. If the map lacks them, the rule ends. */
  readonly to: NftValue | { readonly copyOf: NftField } | {
    readonly fields: readonly NftField[];
    readonly map: string;
  };
}

/** Offset of the checksum in the header of IPv4: RFC 791, section 3.1. */
const IPV4_CHECKSUM_AT = 10;

/** Corrects the checksums. Only the flag for the pseudo-header leaves UDP without a checksum as it is, so ports use it too. */
export function writeRewrite(writer: AttributeWriter, { rewrite: field, to }: NftRewrite): void {
  if (typeof to === "object" && "map" in to) writeLookup(writer, to.fields, to.map, c.NFT_REG_1);
  else if (typeof to === "object" && "copyOf" in to) writeLoad(writer, to.copyOf, c.NFT_REG_1);
  else writeConstant(writer, c.NFT_REG_1, encodeValue(field.type, to));
  const isOnlyOfHeader = field === packetField.ipTtl || field === packetField.ipFragOff;
  const isOfIpv4 = isOnlyOfHeader || field.type === "ipv4_addr";
  writeExpression(writer, "payload", () =>
    writer.u32be(c.NFTA_PAYLOAD_SREG, c.NFT_REG_1)
      .u32be(c.NFTA_PAYLOAD_BASE, PAYLOAD_BASES[field.from])
      .u32be(c.NFTA_PAYLOAD_OFFSET, field.offset)
      .u32be(c.NFTA_PAYLOAD_LEN, valueBytes(field.type))
      .u32be(c.NFTA_PAYLOAD_CSUM_TYPE, isOfIpv4 ? c.NFT_PAYLOAD_CSUM_INET : 0)
      .u32be(c.NFTA_PAYLOAD_CSUM_OFFSET, isOfIpv4 ? IPV4_CHECKSUM_AT : 0)
      .u32be(
        c.NFTA_PAYLOAD_CSUM_FLAGS,
        isOnlyOfHeader || field.from === "link" ? 0 : c.NFT_PAYLOAD_L4CSUM_PSEUDOHDR,
      ));
}
