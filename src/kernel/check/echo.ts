/**
 * Echo frames, as in BFD (RFC 5880 section 6.4): the peer's kernel sends a request back. So a reply proves the way that packets of
 * workloads take, in both directions, and needs no agent there.
 *
 * | offset | bytes | field                                                                        |
 * |--------|-------|------------------------------------------------------------------------------|
 * | 0      | 6     | Ethernet destination: an endpoint on the receiving host                      |
 * | 6      | 6     | Ethernet source: tells the kind. No bridge passes it, see `own_frames.ts`    |
 * | 12     | 2     | EtherType 0x88b6                                                             |
 * | 14     | 6     | an endpoint on the sending host                                              |
 * | 20     |       | body. A request has its destination there, and a reply has that of its request |
 *
 * So each frame names an endpoint of the host that has put it on the wire. The receiver's kernel checks that.
 */
import { type Bytes, concatBytes, formatMac, type MacText, parseMac } from "../../base/mod.ts";
import { type NftTable, packetField } from "../../lib/netlink/mod.ts";
import {
  ECHO_ETHER_TYPE,
  ECHO_SENDER_AT,
  ECHO_SOURCES,
  type EchoKind,
  HOOKS,
} from "../access/mod.ts";
import type { SandboxTable } from "../filters/mod.ts";
import { DETOUR_DEVICES, OWN_DEVICES, sendingDevice } from "../round/mod.ts";

/** A frame between two hosts of a network. */
export interface EchoFrame {
  readonly kind: EchoKind;
  readonly to: MacText;
  readonly from: MacText;
  readonly body: Uint8Array;
}

const [SENDER_AT, BODY_AT] = [ECHO_SENDER_AT.request, ECHO_SENDER_AT.reply];
const TABLE = { family: "netdev", name: "agent_echo" } as const;

export function encodeEcho({ kind, to, from, body }: EchoFrame): Bytes {
  const type = Uint8Array.of(ECHO_ETHER_TYPE >> 8, ECHO_ETHER_TYPE & 0xff);
  return concatBytes(parseMac(to), parseMac(ECHO_SOURCES[kind]), type, parseMac(from), body);
}

/** Null: it is cut off, or of an unknown kind. */
export function decodeEcho(frame: Uint8Array): EchoFrame | null {
  if (frame.length < BODY_AT) return null;
  const macAt = (at: number): MacText => formatMac(frame.subarray(at, at + 6));
  const kind = (["request", "reply", "notice"] as const).find((one) =>
    ECHO_SOURCES[one] === macAt(6)
  );
  return kind
    ? { kind, to: macAt(0), from: macAt(SENDER_AT), body: frame.subarray(BODY_AT) }
    : null;
}

/** Sends requests back. A network works without it, but peers cannot tell whether this host lives. */
export const ECHO_TABLE: SandboxTable = {
  id: TABLE,
  faultCode: "no-echo",
  isOnDevices: true,
  build: ({ answersEchoes, switchover }, hasLink): NftTable | null => {
    if (!answersEchoes) return null;
    const { etherDaddr, etherSaddr, metaProtocol } = packetField;
    const devices = [OWN_DEVICES, ...switchover ? [DETOUR_DEVICES] : []].flatMap((both) =>
      (["near", "far"] as const).map((side) =>
        [both[side].name, sendingDevice(side, switchover?.step).index] as const
      )
    );
    return {
      ...TABLE,
      sets: [],
      chains: devices.filter(([name]) => hasLink(name)).map(([name, index]) => ({
        ...HOOKS.network.echo,
        name,
        device: name,
        // An IP packet that went back would count as a false one of this host. `nft` crashes on the type in the second rule.
        rules: [[{ field: metaProtocol, isNot: ECHO_ETHER_TYPE }, "accept"], [
          { field: etherSaddr, is: ECHO_SOURCES.request },
          {
            rewrite: etherDaddr,
            to: { copyOf: { type: "ether_addr", from: "network", offset: 0 } },
          },
          { rewrite: etherSaddr, to: ECHO_SOURCES.reply },
          { sendBy: index },
        ]],
      })),
    };
  },
};
