/**
 * Reads captured frames, and finds those that must not be on the wire beside ESP.
 *
 * @module
 */

/** The text in all packets between the tests' workloads; 16 bytes, the maximum of ping. */
export const MARKER = "READABLE-MARKER.";

/** The kind of a frame on the underlay. `cleartext`: anything that is not known to be harmless. */
export type FrameKind = "esp" | "control" | "neighbours" | "icmp" | "vxlan" | "cleartext";

/** Traffic that is allowed on the underlay beside ESP. */
export interface Allowance {
  /** TCP port of the control plane, 7443. */
  readonly controlPort: number;
  /** UDP ports of networks that are not encrypted. */
  readonly plainPorts: readonly number[];
}

/** EtherType for local experiments (IEEE 802), used by frames of the tests themselves. */
export const EXPERIMENT = 0x88b5;

const ETHERNET_BYTES = 14;
const ICMP = 1;
const TCP = 6;
const UDP = 17;
const ESP = 50;
const ICMPV6 = 58;
/** ICMPv6 from router solicitations to redirects, and listener reports. */
const NEIGHBOUR_TYPES = [133, 134, 135, 136, 137, 143];
const ECHO_TYPES = [0, 8];

/** The frames of a file in pcap's format. Ignores an incomplete last frame. */
export function parsePcap(file: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer>[] {
  const view = new DataView(file.buffer, file.byteOffset, file.byteLength);
  if (file.length < 24) return [];
  if (view.getUint32(0, true) !== 0xa1b2c3d4 || view.getUint32(20, true) !== 1) {
    throw new Error("Cannot read the capture: it is not a pcap file of Ethernet frames");
  }
  return recordsOf(file);
}

/** The same for any kind of link. */
export function recordsOf(file: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer>[] {
  const view = new DataView(file.buffer, file.byteOffset, file.byteLength);
  const frames: Uint8Array<ArrayBuffer>[] = [];
  for (let at = 24; at + 16 <= file.length;) {
    const length = view.getUint32(at + 8, true);
    if (at + 16 + length > file.length) break;
    frames.push(file.subarray(at + 16, at + 16 + length));
    at += 16 + length;
  }
  return frames;
}

/** Whether a test has sent this frame as a mark in the capture. */
export function isExperiment(frame: Uint8Array): boolean {
  return etherType(frame) === EXPERIMENT;
}

function etherType(frame: Uint8Array): number {
  return u16(frame, 12);
}

/** Protocol and payload of an IP packet; null if it has no such payload, like a later fragment. */
function transport(packet: Uint8Array): { protocol: number; payload: Uint8Array } | null {
  if (packet.length >= 20 && (packet[0] ?? 0) >> 4 === 4) {
    // A later fragment has only the protocol of its packet.
    if ((u16(packet, 6) & 0x1fff) !== 0) {
      return packet[9] === ESP ? { protocol: ESP, payload: packet.subarray(packet.length) } : null;
    }
    return { protocol: packet[9] ?? 0, payload: packet.subarray(((packet[0] ?? 0) & 15) * 4) };
  }
  if (packet.length >= 40 && (packet[0] ?? 0) >> 4 === 6) {
    // Listener reports come behind a hop-by-hop header.
    return packet[6] === 0
      ? { protocol: packet[40] ?? 0, payload: packet.subarray(40 + 8 + (packet[41] ?? 0) * 8) }
      : { protocol: packet[6] ?? 0, payload: packet.subarray(40) };
  }
  return null;
}

/** Finds the kind of a frame. */
export function classify(frame: Uint8Array, allowance: Allowance): FrameKind {
  const type = etherType(frame);
  if (type === 0x0806) return "neighbours";
  if (type !== 0x0800 && type !== 0x86dd) return "cleartext";
  return classifyPacket(frame.subarray(ETHERNET_BYTES), allowance);
}

function classifyPacket(packet: Uint8Array, allowance: Allowance): FrameKind {
  const found = transport(packet);
  if (found === null) return "cleartext";
  const { protocol, payload } = found;
  const ports = [u16(payload, 0), u16(payload, 2)];
  switch (protocol) {
    case ESP:
      return "esp";
    case TCP:
      return ports.includes(allowance.controlPort) ? "control" : "cleartext";
    case UDP:
      if (ports[1] === allowance.controlPort && isControlDatagram(payload)) return "control";
      if (isProbe(payload)) return "control";
      return allowance.plainPorts.includes(ports[1] ?? 0) ? "vxlan" : "cleartext";
    case ICMPV6:
      return NEIGHBOUR_TYPES.includes(payload[0] ?? 0) ? "neighbours" : "cleartext";
    case ICMP: {
      if (ECHO_TYPES.includes(payload[0] ?? 0)) return "icmp";
      // An error quotes a packet, which must be harmless, too.
      const quoted = payload.subarray(8);
      if (classifyPacket(quoted, allowance) === "cleartext") return "cleartext";
      // The kernel of a stopped agent refuses the datagrams of its peers.
      const refused = transport(quoted);
      return refused?.protocol === UDP && isControlDatagram(refused.payload) ? "control" : "icmp";
    }
    default:
      return "cleartext";
  }
}

/** The announcement of a manager that has moved, and what hosts tell each other without a leader. */
function isControlDatagram(udp: Uint8Array): boolean {
  return /^agent-(manager|keys\/1|names\/1|statement\/1) /.test(
    new TextDecoder().decode(udp.subarray(8, 32)),
  );
}

/** The probe of a new address is 16 random bytes, too few for VXLAN. Its answer adds the asker's address as text. */
function isProbe(udp: Uint8Array): boolean {
  const [port, end] = [19999, 8 + 16];
  if (u16(udp, 2) === port) return u16(udp, 4) === end;
  const rest = new TextDecoder().decode(udp.subarray(end, u16(udp, 4)));
  return u16(udp, 0) === port && /^[0-9a-f.:]{2,39}$/.test(rest);
}

/** Describes a frame for the message of a failed test. */
export function describeFrame(frame: Uint8Array): string {
  const packet = frame.subarray(ETHERNET_BYTES);
  const type = etherType(frame).toString(16).padStart(4, "0");
  const found = transport(packet);
  if (found === null || (packet[0] ?? 0) >> 4 !== 4) return `type ${type}, ${hex(packet, 48)}`;
  const { protocol, payload } = found;
  const [from, to] = [12, 16].map((at) => packet.subarray(at, at + 4).join("."));
  const ports = protocol === TCP || protocol === UDP
    ? ` ports ${u16(payload, 0)} > ${u16(payload, 2)}`
    : "";
  return `${from} > ${to} protocol ${protocol}${ports}: ${hex(payload, 40)}`;
}

/** An ESP packet (RFC 4303 section 2) with an IV of 8 bytes. */
export interface EspPacket {
  readonly from: string;
  readonly to: string;
  readonly spi: number;
  /** The low half of the sequence number. The high half is not sent. */
  readonly sequence: number;
  readonly iv: Uint8Array<ArrayBuffer>;
  /** The ciphertext, with the ICV of 16 bytes at its end. */
  readonly sealed: Uint8Array<ArrayBuffer>;
}

/** The ESP packet in a frame; null if it has none. */
export function espOf(frame: Uint8Array<ArrayBuffer>): EspPacket | null {
  if (etherType(frame) !== 0x0800 || frame[23] !== ESP) return null;
  // Short frames are padded, so use the length in the IP header.
  const packet = frame.subarray(ETHERNET_BYTES, ETHERNET_BYTES + u16(frame, 16));
  const payload = packet.subarray(((packet[0] ?? 0) & 15) * 4);
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
  return {
    from: packet.subarray(12, 16).join("."),
    to: packet.subarray(16, 20).join("."),
    spi: view.getUint32(0),
    sequence: view.getUint32(4),
    iv: payload.subarray(8, 16),
    sealed: payload.subarray(16),
  };
}

/** Whether the bytes contain the text. */
export function contains(bytes: Uint8Array, text: string): boolean {
  const wanted = new TextEncoder().encode(text);
  const first = wanted[0] ?? 0;
  for (let at = bytes.indexOf(first); at >= 0; at = bytes.indexOf(first, at + 1)) {
    let same = 1;
    while (same < wanted.length && bytes[at + same] === wanted[same]) same++;
    if (same === wanted.length) return true;
  }
  return false;
}

function u16(bytes: Uint8Array, at: number): number {
  return ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0);
}

function hex(bytes: Uint8Array, limit: number): string {
  return Array.from(bytes.subarray(0, limit), (byte) => byte.toString(16).padStart(2, "0")).join(
    "",
  );
}
