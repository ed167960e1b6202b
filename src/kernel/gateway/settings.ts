import { LOCAL_PORT_RANGE } from "../access/mod.ts";
import type { TunnelWay } from "./desired.ts";
import { HOST_LINK, TUNNEL_WAYS, TUNNELS } from "./names.ts";

/** Name of a setting below `/proc/sys`, and its value. */
export type Setting = readonly [name: string, value: string];

/** Whether a namespace forwards packets at all its interfaces. */
export const IP_FORWARD = "net/ipv4/ip_forward";

/** Name of the setting that says whether an interface forwards packets. */
export function forwardingOf(interfaceName: string): string {
  return `net/ipv4/conf/${interfaceName}/forwarding`;
}

/** Name of a setting of IPv6 at an interface. */
export function ipv6Setting(interfaceName: string, name: string): string {
  return `net/ipv6/conf/${interfaceName}/${name}`;
}

/**
 * Settings of the gateway's namespace. A new link takes those of `default`.
 *
 * With `rp_filter`, packets of a workload are accepted only from its own addresses. The others are the kernel's defaults,
 * but a new namespace takes those of the host. IPv6 is switched on for single links.
 */
export const GATEWAY_SETTINGS: readonly Setting[] = ["all", "default"].flatMap((scope) =>
  [
    [`net/ipv4/conf/${scope}/rp_filter`, "1"],
    [`net/ipv4/conf/${scope}/arp_ignore`, "0"],
    [`net/ipv4/conf/${scope}/arp_filter`, "0"],
    [`net/ipv6/conf/${scope}/disable_ipv6`, "1"],
  ] as const
);

/** Clients' packets come by a tunnel, although the route to clients is the uplink. So its `rp_filter` is loose. */
export function tunnelSettings(way: TunnelWay): readonly Setting[] {
  return [[`net/ipv4/conf/${TUNNELS[way].name}/rp_filter`, "2"]];
}

/** Settings of the host's link to the gateway. */
export const HOST_LINK_SETTINGS: readonly Setting[] = [
  // For connections from the host to a port that is published on 127.0.0.1.
  [`net/ipv4/conf/${HOST_LINK}/route_localnet`, "1"],
  [forwardingOf(HOST_LINK), "1"],
];

/** Names of the settings to read in the gateway's namespace. */
export const GATEWAY_SETTING_NAMES = [
  ...[...GATEWAY_SETTINGS, ...TUNNEL_WAYS.flatMap(tunnelSettings)].map(([name]) => name),
  IP_FORWARD,
  LOCAL_PORT_RANGE,
];

/** Names of the settings to read in the host's; {@linkcode forwardingOf} has one more for each interface. */
export const HOST_SETTING_NAMES = [...HOST_LINK_SETTINGS.map(([name]) => name), IP_FORWARD];
