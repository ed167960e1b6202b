/**
 * Captures what the sites of a lab send into its internet, also what the internet then drops.
 *
 * @module
 */
import assert from "node:assert/strict";
import { IpAddress } from "../../../src/base/mod.ts";
import { waitFor } from "../cluster/wait.ts";
import type { Namespaces } from "../hosts.ts";
import { Capture } from "../traffic/capture.ts";
import {
  contains,
  describeFrame,
  espOf,
  type EspPacket,
  EXPERIMENT,
  isExperiment,
  MARKER,
  parsePcap,
} from "../traffic/frames.ts";
import { FrameSocket } from "../traffic/sockets.ts";
import { GATEWAY6, GATEWAY_MAC, NAME_SERVER } from "./internet.ts";

/**
 * - `carried`: ESP inside the carrier.
 * - `discovery`: a datagram of the agents on the carrier's port.
 * - `tcp`, `icmp`, `dns`: of the hosts themselves, or of workloads on their way out.
 * - `fragment`: a later fragment, which has no ports.
 * - `unsealed`: inside the carrier, and not ESP.
 * - `other`: all else, such as plain VXLAN or bare ESP.
 */
export type WireKind =
  | "carried"
  | "discovery"
  | "tcp"
  | "icmp"
  | "dns"
  | "fragment"
  | "unsealed"
  | "other";

/** An IP packet between sites. */
export interface WirePacket {
  readonly kind: WireKind;
  readonly from: string;
  readonly to: string;
  /** 0 unless it is TCP or UDP. */
  readonly fromPort: number;
  readonly toPort: number;
  /** Its size, with the IP header. */
  readonly bytes: number;
  /** What follows the UDP header; empty for other protocols. */
  readonly datagram: Uint8Array<ArrayBuffer>;
  /** What the carrier holds. Its addresses are far addresses. */
  readonly esp: EspPacket | null;
  readonly frame: Uint8Array<ArrayBuffer>;
}

/** UDP port of the carrier, as the documents name it. */
export const CARRIER_PORT = 19998;

const ETHERNET_BYTES = 14;
const UDP_BYTES = 8;
const VXLAN_BYTES = 8;
/** The first byte of a VXLAN header (RFC 7348 section 5). */
const VXLAN_FLAGS = 8;
const ICMP = 1;
const TCP = 6;
const UDP = 17;
const IPV6_FRAGMENT = 44;
const ICMPV6 = 58;
/** Maximum number of leaks that are reported. */
const LEAKS_TOLD = 10;

/** A capture of the internet. Each look reads all of it, so keep one only as long as it is needed. */
export class Wire {
  readonly #capture: Capture;
  readonly #place: Namespaces;
  #marks = 0;

  private constructor(capture: Capture, place: Namespaces) {
    this.#capture = capture;
    this.#place = place;
  }

  static async start(place: Namespaces): Promise<Wire> {
    const filter = `(ether dst ${GATEWAY_MAC} and (ip or ip6)) or ether proto ${EXPERIMENT}`;
    return new Wire(await Capture.start({ host: place, device: "underlay", filter }), place);
  }

  /** All packets that were sent before this call, without the first `from`. */
  async packets(from = 0): Promise<WirePacket[]> {
    const mark = `mark ${++this.#marks}.`;
    const frame = new Uint8Array(60);
    new DataView(frame.buffer).setUint16(12, EXPERIMENT);
    frame.set(new TextEncoder().encode(mark), ETHERNET_BYTES);
    {
      using socket = FrameSocket.open(this.#place.netns, "underlay");
      assert(socket.send(frame));
    }
    const frames = await waitFor("the capture to have all earlier frames", () => {
      const frames = parsePcap(this.#capture.bytes());
      const end = frames.findLastIndex((seen) => isExperiment(seen) && contains(seen, mark));
      return end >= 0 && frames.slice(0, end).filter((seen) => !isExperiment(seen));
    });
    return frames.slice(from).map(readPacket);
  }

  /** Number of packets so far. Give it to {@linkcode packets} to see only later ones. */
  async mark(): Promise<number> {
    return (await this.packets()).length;
  }

  /** Asserts that nothing was readable, and that there was ESP in the carrier, because silence proves nothing. */
  async assertSealed(options: { readonly from?: number; readonly atLeast: number }): Promise<void> {
    const packets = await this.packets(options.from);
    assert.deepEqual(leaksIn(packets), []);
    const carried = packets.filter(({ kind }) => kind === "carried").length;
    assert(carried >= options.atLeast, `${carried} ESP packets, not ${options.atLeast}`);
  }

  /** Ends it. Fails if the capture has lost packets. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#capture.end();
  }
}

/** Describes the first packets that show the workloads' marker, or are in the carrier without ESP. */
export function leaksIn(packets: readonly WirePacket[]): string[] {
  assert(packets.length > 0, "the capture has seen no packet, so it proves nothing");
  return packets.filter(({ kind, frame }) => kind === "unsealed" || contains(frame, MARKER))
    .slice(0, LEAKS_TOLD).map(({ kind, frame }) => `${kind}: ${describeFrame(frame)}`);
}

/** Over IPv6 the first fragment counts as a later one, too. */
function readHeader(frame: Uint8Array, ip: DataView) {
  const addressAt = (at: number, bytes: number) =>
    `${IpAddress.fromBytes(frame.subarray(at, at + bytes))}`;
  if (ip.getUint8(0) >> 4 === 6) {
    const protocol = ip.getUint8(6);
    const sizes = { headerBytes: 40, bytes: 40 + ip.getUint16(4) };
    return {
      from: addressAt(22, 16),
      to: addressAt(38, 16),
      protocol,
      ...sizes,
      isLaterFragment: protocol === IPV6_FRAGMENT,
    };
  }
  return {
    from: frame.subarray(26, 30).join("."),
    to: frame.subarray(30, 34).join("."),
    protocol: ip.getUint8(9),
    headerBytes: (ip.getUint8(0) & 15) * 4,
    bytes: ip.getUint16(2),
    isLaterFragment: (ip.getUint16(6) & 0x1fff) !== 0,
  };
}

function readPacket(frame: Uint8Array<ArrayBuffer>): WirePacket {
  const ip = new DataView(frame.buffer, frame.byteOffset + ETHERNET_BYTES);
  const { from, to, protocol, headerBytes, bytes, isLaterFragment } = readHeader(frame, ip);
  const hasPorts = !isLaterFragment && (protocol === TCP || protocol === UDP);
  const fromPort = hasPorts ? ip.getUint16(headerBytes) : 0;
  const toPort = hasPorts ? ip.getUint16(headerBytes + 2) : 0;
  const datagram = hasPorts && protocol === UDP
    ? frame.subarray(ETHERNET_BYTES + headerBytes + UDP_BYTES, ETHERNET_BYTES + bytes)
    : frame.subarray(0, 0);
  // Two NATs may have changed both ports, so the carrier is known by its header, with the VNI 1.
  const isCarrier = datagram.subarray(0, VXLAN_BYTES).join() === `${VXLAN_FLAGS},0,0,0,0,0,1,0`;
  const esp = isCarrier ? espOf(datagram.subarray(VXLAN_BYTES)) : null;
  const kindOf = (): WireKind => {
    if (isLaterFragment) return "fragment";
    if (protocol === TCP) return "tcp";
    if (protocol === ICMP || protocol === ICMPV6) return "icmp";
    if (protocol !== UDP) return "other";
    if (to === NAME_SERVER || to === GATEWAY6) return "dns";
    if (isCarrier) return esp === null ? "unsealed" : "carried";
    return datagram[0] === 0 ? "discovery" : "other";
  };
  return { kind: kindOf(), from, to, fromPort, toPort, bytes, datagram, esp, frame };
}
