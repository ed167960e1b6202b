/**
 * IPv6 packets that a workload must not be able to send, beside similar ones that it may.
 *
 * @module
 */
import assert from "node:assert/strict";
import { IpAddress, parseMac } from "../../../src/base/mod.ts";
import { linkLocalOf } from "../../../src/protocol/mod.ts";
import type { Workload } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { parsePcap } from "../../lab/traffic/frames.ts";
import { FrameSocket } from "../../lab/traffic/sockets.ts";

/** The protocol of a packet's next header, and its bytes from there on. */
type Payload = readonly [next: number, bytes: readonly number[]];

interface Packet {
  readonly payload: Payload;
  readonly source?: string;
  readonly sourceMac?: string;
  readonly toMac?: string;
}

const [HOP_BY_HOP, UDP, ROUTING, FRAGMENT, AH, ICMP, DESTINATION] = [0, 17, 43, 44, 51, 58, 60];

/** Captures tell the packets apart by their flow labels, which begin with this. */
const LABEL = 0xabc00;

const zeros = (length: number) => Array<number>(length).fill(0);
const bytesOf = (ip: string) => [...IpAddress.parse(ip).toBytes()];
const icmp = (type: number, rest = zeros(40)): Payload => [ICMP, [type, ...zeros(7), ...rest]];
const udp: Payload = [UDP, [0, 9, 0, 9, 0, 8, 0, 1]];
const behind = (
  header: number,
  [next, bytes]: Payload,
): Payload => [header, [next, ...zeros(7), ...bytes]];
const fragment = (offset: number, [next, bytes]: Payload): Payload => [
  FRAGMENT,
  [next, 0, 0, offset | 1, 0, 0, 0, 7, ...bytes],
];

/**
 * Sends each packet to each victim, and asserts that just the honest ones arrive.
 *
 * @param other an address of a different workload
 */
export async function assertForgeriesStop(
  sender: Workload,
  own: string,
  other: string,
  victims: readonly (readonly [Workload, string])[],
): Promise<void> {
  const kinds = {
    "router advertisement": icmp(134),
    "redirect": icmp(137),
    "foreign neighbour advertisement": icmp(136, bytesOf(other)),
  };
  const hidings: Record<string, (payload: Payload) => Payload> = {
    "bare": (one) => one,
    "behind hop-by-hop options": (one) => behind(HOP_BY_HOP, one),
    "behind destination options": (one) => behind(DESTINATION, one),
    "behind a routing header": (one) => behind(ROUTING, one),
    "behind AH": (one) => behind(AH, one),
    "behind two headers": (one) => behind(HOP_BY_HOP, behind(DESTINATION, one)),
    "in a fragment": (one) => fragment(0, one),
    "in a fragment behind options": (one) => behind(DESTINATION, fragment(0, one)),
    "in a fragment that ends before it": ([next]) => fragment(0, behind(DESTINATION, [next, []])),
    "in a later fragment behind options": (one) => fragment(8, behind(DESTINATION, one)),
    "in an empty first fragment": ([next]) => fragment(0, [next, []]),
  };
  const forged: Record<string, Packet> = {
    "a foreign source": { payload: udp, source: other },
    "a foreign link-local source": { payload: udp, source: "fe80::1" },
    "no source": { payload: icmp(135, bytesOf(other)), source: "::" },
    "a foreign MAC address": { payload: udp, sourceMac: "02:00:00:00:00:99" },
    "a neighbour advertisement without its target": { payload: icmp(136, []) },
    "multicast on a network without it": { payload: udp, toMac: "33:33:00:00:00:01" },
  };
  for (const [kind, payload] of Object.entries(kinds)) {
    for (const [how, hide] of Object.entries(hidings)) {
      forged[`${kind} ${how}`] = { payload: hide(payload), source: linkLocalOf(sender.mac) };
    }
  }
  const honest: Record<string, Packet> = {
    "UDP": { payload: udp },
    "UDP from the link-local address": { payload: udp, source: linkLocalOf(sender.mac) },
    "UDP behind options": { payload: behind(DESTINATION, udp) },
    "UDP in a fragment": { payload: fragment(0, udp) },
    "its own neighbour advertisement": { payload: icmp(136, bytesOf(own)) },
    "the first fragment of a ping": { payload: fragment(0, icmp(128)) },
    "a later fragment of a ping": { payload: fragment(48, icmp(134)) },
  };
  const packets = Object.entries({ ...forged, ...honest });
  using socket = FrameSocket.open(sender.netns, "eth0");
  for (const [victim, address] of victims) {
    const point = { host: victim.host.lab, netns: victim.name, device: "eth0" };
    const capture = await Capture.start({ ...point, direction: "in", filter: "ip6" });
    for (const [number, [, packet]] of packets.entries()) {
      const { payload: [next, bytes], source = own, sourceMac = sender.mac } = packet;
      const frame = Uint8Array.of(
        ...[...parseMac(packet.toMac ?? victim.mac), ...parseMac(sourceMac), 0x86, 0xdd],
        ...[
          0,
          0,
          0,
          0,
          0,
          bytes.length,
          next,
          255,
          ...bytesOf(source),
          ...bytesOf(address),
          ...bytes,
        ],
      );
      new DataView(frame.buffer).setUint32(14, 6 << 28 | LABEL + number);
      socket.send(frame);
    }
    const arrived = () =>
      parsePcap(capture.bytes()).flatMap((frame) =>
        packets[(new DataView(frame.buffer, frame.byteOffset).getUint32(14) & 0xfffff) - LABEL]
          ?.[0] ?? []
      );
    const wanted = Object.keys(honest);
    await waitFor("the honest packets", () => wanted.every((one) => arrived().includes(one)));
    await capture.end();
    assert.deepEqual(arrived().sort(), wanted.sort(), `at ${victim.name}`);
  }
}
