import type { AttributeWriter } from "../attribute_writer.ts";
import * as c from "./constants.ts";
import { writeExpression } from "./expression.ts";
import type { NftFamily } from "./nfgenmsg.ts";

/** How a sender is told: by an ICMP error, or by the reset of its TCP connection (match TCP first). */
export type NftRejection = "port-unreachable" | "admin-prohibited" | "tcp-reset";

/** Codes of "destination unreachable": RFC 792 and RFC 1812, 5.2.7.1; RFC 4443, 3.1; `NFT_REJECT_ICMPX_…`. */
const CODES = {
  "port-unreachable": { icmp: 3, icmpv6: 4, either: 1 },
  "admin-prohibited": { icmp: 13, icmpv6: 1, either: 3 },
} as const;

/** Drops the packet and tells its sender. */
export function writeReject(writer: AttributeWriter, family: NftFamily, how: NftRejection): void {
  const [type, code] = how === "tcp-reset"
    ? [c.NFT_REJECT_TCP_RST, 0]
    : family === "ip"
    ? [c.NFT_REJECT_ICMP_UNREACH, CODES[how].icmp]
    : family === "ip6"
    ? [c.NFT_REJECT_ICMP_UNREACH, CODES[how].icmpv6]
    : [c.NFT_REJECT_ICMPX_UNREACH, CODES[how].either];
  writeExpression(
    writer,
    "reject",
    () => writer.u32be(c.NFTA_REJECT_TYPE, type).u8(c.NFTA_REJECT_ICMP_CODE, code),
  );
}
