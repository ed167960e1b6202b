/**
 * A probe as a GSO burst: one packet of TCP that the kernel or the interface cuts into segments as late as it can, as it does
 * with bulk TCP. A fault of that offload spares all other frames. Only IP can be cut so, and the last segment carries the probe.
 * The source is the group address of all probes, so no bridge passes a segment on.
 */
import { type Bytes, concatBytes } from "../../base/mod.ts";
import { IPPROTO } from "../../lib/netlink/mod.ts";

const SEGMENTS = 4;
const ETHERNET_BYTES = 14;
const IP_BYTES = 20;
const TCP_BYTES = 20;
const HEADERS_BYTES = ETHERNET_BYTES + IP_BYTES + TCP_BYTES;
const ETH_P_IP = 0x0800;
/** 192.0.0.8, the dummy address of RFC 7600. */
const DUMMY_ADDRESS = 0xc0000008;

/** `struct virtio_net_hdr`, and two of its constants (linux/virtio_net.h). */
const VIRTIO_BYTES = 10;
const VIRTIO_NET_HDR_F_NEEDS_CSUM = 1;
const VIRTIO_NET_HDR_GSO_TCPV4 = 1;
const TCP_CHECKSUM_OFFSET = 16;

/** The burst for a probe's frame, with a virtio header before it. The kernel adds the checksums. */
export function encodeBurst(probe: Bytes): Bytes {
  const virtio = new DataView(new ArrayBuffer(VIRTIO_BYTES));
  virtio.setUint8(0, VIRTIO_NET_HDR_F_NEEDS_CSUM);
  virtio.setUint8(1, VIRTIO_NET_HDR_GSO_TCPV4);
  virtio.setUint16(2, HEADERS_BYTES, true);
  virtio.setUint16(4, probe.length, true);
  virtio.setUint16(6, ETHERNET_BYTES + IP_BYTES, true);
  virtio.setUint16(8, TCP_CHECKSUM_OFFSET, true);

  const frame = new Uint8Array(HEADERS_BYTES + SEGMENTS * probe.length);
  frame.set(probe.subarray(0, 12));
  frame.set(probe, frame.length - probe.length);
  new DataView(frame.buffer).setUint16(12, ETH_P_IP);
  const ip = new DataView(frame.buffer, ETHERNET_BYTES);
  ip.setUint8(0, 0x45);
  ip.setUint16(2, frame.length - ETHERNET_BYTES);
  ip.setUint8(8, 1);
  ip.setUint8(9, IPPROTO.tcp);
  ip.setUint32(12, DUMMY_ADDRESS);
  ip.setUint32(16, DUMMY_ADDRESS);
  ip.setUint8(IP_BYTES + 12, (TCP_BYTES / 4) << 4);
  return concatBytes(new Uint8Array(virtio.buffer), frame);
}

/** The end of a segment, where a probe may be. Any other frame stays as it is. Segments may have been joined, or never cut. */
export function withoutBurst(frame: Uint8Array, probeBytes: number): Uint8Array {
  const isSegment = frame.length >= HEADERS_BYTES + probeBytes &&
    new DataView(frame.buffer, frame.byteOffset).getUint16(12) === ETH_P_IP;
  return isSegment ? frame.subarray(-probeBytes) : frame;
}
