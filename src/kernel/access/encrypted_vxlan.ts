import type { SourcePorts, Vxlan } from "../../lib/netlink/mod.ts";

/**
 * The options of a VXLAN device whose packets pass in ESP. The policies and the guard know it by its source port, too.
 * Devices on one port share a socket, which the kernel refuses unless they agree on the checksums that they accept.
 */
export function encryptedVxlan(
  sourcePorts: SourcePorts,
): Pick<Vxlan, "sourcePorts" | "udpZeroChecksum6Transmit" | "udpZeroChecksum6Receive"> {
  return {
    sourcePorts,
    udpZeroChecksum6Transmit: true,
    udpZeroChecksum6Receive: true,
  };
}
