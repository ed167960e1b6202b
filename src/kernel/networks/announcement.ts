import { type Bytes, IpAddress, type MacText, parseMac } from "../../base/mod.ts";
import { ETH_P, IPPROTO } from "../../lib/netlink/mod.ts";
import { ICMPV6 } from "../filters/mod.ts";

/** An IP address on a network, with the MAC address of its endpoint. */
export interface Announced {
  readonly ip: string;
  readonly mac: MacText;
}

const BROADCAST = new Uint8Array(6).fill(0xff);

/** Encodes the frame that tells the workloads on a bridge which MAC address an IP address has. */
export function encodeAnnouncement({ ip, mac }: Announced): Bytes {
  const address = IpAddress.parse(ip);
  const encode = address.family === 4 ? encodeArpReply : encodeAdvertisement;
  return encode(address.toBytes(), parseMac(mac));
}

/**
 * An unsolicited ARP reply, sent as a broadcast (RFC 5227 section 3, RFC 826).
 *
 * | offset | size | field |
 * |---|---|---|
 * | 0 | 6 + 6 | Ethernet destination, source |
 * | 12 | 2 | type 0x0806, ARP |
 * | 14 | 2 + 2 + 1 + 1 | hardware 1, protocol 0x0800, their lengths 6 and 4 |
 * | 20 | 2 | operation 2, reply: the VXLAN device answers only requests and drops all other ARP |
 * | 22 | 6 + 4 | sender's MAC and IP address |
 * | 32 | 6 + 4 | target's: the same, which makes it an announcement |
 */
function encodeArpReply(ipBytes: Bytes, macBytes: Bytes): Bytes {
  const frame = new Uint8Array(42);
  frame.set(BROADCAST, 0);
  frame.set(macBytes, 6);
  frame.set([0x08, 0x06, 0, 1, 0x08, 0, 6, 4, 0, 2], 12);
  for (const at of [22, 32]) {
    frame.set(macBytes, at);
    frame.set(ipBytes, at + 6);
  }
  return frame;
}

/**
 * An unsolicited neighbour advertisement to all nodes (RFC 4861 sections 4.4 and 7.2.6).
 *
 * | offset | size | field |
 * |---|---|---|
 * | 0 | 6 + 6 + 2 | Ethernet destination 33:33:00:00:00:01, source, type |
 * | 14 | 4 + 2 + 1 + 1 | version 6, 32 bytes of payload, ICMPv6, hop limit 255 |
 * | 22 | 16 + 16 | source; destination ff02::1 |
 * | 54 | 1 + 1 + 2 + 4 | type, code, checksum, the flag "override" |
 * | 62 | 16 | target |
 * | 78 | 2 + 6 | option 2 of 8 bytes: the target's MAC address |
 */
function encodeAdvertisement(ipBytes: Bytes, macBytes: Bytes): Bytes {
  const payloadBytes = 32;
  const frame = new Uint8Array(54 + payloadBytes);
  const view = new DataView(frame.buffer);
  frame.set([0x33, 0x33, 0, 0, 0, 1, ...macBytes], 0);
  view.setUint16(12, ETH_P.ipv6);
  frame.set([0x60, 0, 0, 0, 0, payloadBytes, IPPROTO.icmpv6, 255, ...ipBytes, 0xff, 2], 14);
  frame.set([1, ICMPV6.neighbourAdvertisement, 0, 0, 0, 0x20, 0, 0, 0, ...ipBytes], 53);
  frame.set([2, 1, ...macBytes], 78);
  // It covers the addresses, the length and the protocol, too (RFC 8200 section 8.1).
  let sum = payloadBytes + IPPROTO.icmpv6;
  for (let at = 22; at < frame.length; at += 2) sum += view.getUint16(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  view.setUint16(56, ~sum & 0xffff);
  return frame;
}
