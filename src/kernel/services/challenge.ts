/**
 * Resets a client whose connection the balancer has forgotten. A reset needs the sequence number that the client expects. So the
 * client gets a SYN, and answers with an ACK that has this number (RFC 5961, section 4). The balancer's kernel has no socket for
 * that, and sends the reset. Pure.
 */
import { type Bytes, internetChecksum } from "../../base/mod.ts";
import { type Flow, IPPROTO } from "../../lib/netlink/mod.ts";

const [SYN, ACK] = [0x02, 0x10];
const HEADER_BYTES = 20;
const CHECKSUM_AT = 16;

/**
 * The TCP segments that the client of a flow gets from its virtual IP:
 *
 * 1. A SYN. The balancer's conntrack notes it, so the client's ACK counts as its answer, and is not led to a different replica.
 * 2. A SYN with ACK. A conntrack on the way calls the first one invalid, and neither translates nor passes it. This one it only
 *    ignores: see the table of replies in Linux's `nf_conntrack_proto_tcp.c`.
 */
export function challengesFor(
  { source, sourcePort, destination, destinationPort }: Omit<Flow, "answeredBy">,
): readonly Bytes[] {
  return [SYN, SYN | ACK].map((flags) => {
    const segment = new Uint8Array(HEADER_BYTES);
    const view = new DataView(segment.buffer);
    view.setUint16(0, destinationPort);
    view.setUint16(2, sourcePort);
    view.setUint16(12, HEADER_BYTES / 4 << 12 | flags);
    view.setUint16(14, 0xffff);
    const lengths = Uint8Array.of(0, IPPROTO.tcp, 0, HEADER_BYTES);
    const parts = [destination.toBytes(), source.toBytes(), lengths, segment];
    view.setUint16(CHECKSUM_AT, internetChecksum(parts));
    return segment;
  });
}
