/** Rules about addresses that managers and hosts both apply. */
import { type Cidr, formatMac, type IpAddress, type MacText } from "../base/mod.ts";
import type { NodeAddresses } from "../model/mod.ts";

/** Whole ranges for private use that are longer than /8 (RFC 1918, RFC 6598). */
const PRIVATE_RANGES = ["172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10"];

/** Whether a route leads a whole range into a company's network or a VPN, and so names no subnet that is in use. */
export function isSummaryRoute(destination: Cidr): boolean {
  return destination.prefixLength <= 8 || PRIVATE_RANGES.includes(`${destination}`);
}

/** The domain of workloads' names, first in their search lists. `internal` is reserved, so no public name is hidden. */
export const WORKLOAD_DOMAIN = "agent.internal";

/** The first address of a subnet. No endpoint gets it: it is that of the name server. */
export function nameServerIn(subnet: Cidr): IpAddress {
  return subnet.at(1n);
}

/**
 * The default MAC for an address of a network: `02`, the VNI's low byte, the IPv4 address. So an address
 * that is used again keeps its MAC, and a stale neighbour entry is still right.
 */
export function defaultMac(vni: number, ip: number): MacText {
  return formatMac(
    Uint8Array.of(2, vni & 0xff, ip >>> 24, (ip >>> 16) & 0xff, (ip >>> 8) & 0xff, ip & 0xff),
  );
}

/** The address of the host at which a port is published; null: all of them, which Docker writes as `0.0.0.0`. */
export function publishedAt(hostAddress: string | undefined): string | null {
  return hostAddress === undefined || hostAddress === "0.0.0.0" ? null : hostAddress;
}

/** Whether both addresses are equal. */
export function sameAddresses(left: NodeAddresses, right: NodeAddresses): boolean {
  return left.controlAddress === right.controlAddress && left.vtepAddress === right.vtepAddress;
}
