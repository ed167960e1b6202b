/**
 * A network's MTU can be above what passes between sites in one datagram: QUIC and IPv6 need that. The kernel then cuts the ESP
 * packet to the carrier's MTU, so no datagram on the wire is larger than `site-mtu`, and none is a fragment.
 *
 * This table makes two corrections for that. TCP announces segments that need no cutting. Other packets of IPv4 lose the flag
 * "don't fragment", because a VXLAN device on a bridge would refuse them with an ICMP error. They still arrive whole.
 */
import { ETH_P, IPPROTO, type NftRule, type NftTable, packetField } from "../../lib/netlink/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { DETOUR_DEVICES, FAR_VXLAN } from "../round/mod.ts";
import type { SandboxTable } from "./sandbox_table.ts";

const TABLE = { family: "bridge", name: "agent_pieces" } as const;

/** RFC 791, section 3.1. */
const DONT_FRAGMENT = 0x4000;

/** The headers of IP and TCP, by EtherType. */
const HEADER_BYTES = [[ETH_P.ip, 40], [ETH_P.ipv6, 60]] as const;

/** The rules for a device whose packets pass in one piece up to this size. Pure. */
function piecesRules(device: string, wholeBytes: number): readonly NftRule[] {
  const { iifname, oifname, metaProtocol, l4proto, ipLength, ipFragOff } = packetField;
  // In both directions, so it is enough that one end has the table.
  const segments = [iifname, oifname].flatMap((field) =>
    HEADER_BYTES.map(([etherType, headerBytes]): NftRule => [
      { field, is: device },
      { field: metaProtocol, is: etherType },
      { field: l4proto, is: IPPROTO.tcp },
      { maxSegmentBytes: wholeBytes - headerBytes },
    ])
  );
  const datagrams: NftRule = [
    { field: oifname, is: device },
    { field: metaProtocol, is: ETH_P.ip },
    { field: l4proto, isNot: IPPROTO.tcp },
    { field: ipLength, within: [wholeBytes + 1, 0xffff] },
    { field: ipFragOff, is: DONT_FRAGMENT },
    { rewrite: ipFragOff, to: 0 },
  ];
  return [...segments, datagrams];
}

/** A network works without its table: its senders then get the ICMP error. */
export const PIECES_TABLE: SandboxTable = {
  id: TABLE,
  faultCode: "no-pieces",
  build: ({ far, switchover }): NftTable | null => {
    const wholeBytes = far?.wholeBytes;
    if (wholeBytes === undefined) return null;
    const rules = [FAR_VXLAN, ...switchover ? [DETOUR_DEVICES.far.name] : []].flatMap((device) =>
      piecesRules(device, wholeBytes)
    );
    return { ...TABLE, sets: [], chains: [{ ...HOOKS.network.pieces, rules }] };
  },
};
