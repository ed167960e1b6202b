import { GATEWAY_LINK, LOCAL_PORT_RANGE, type Setting } from "../access/mod.ts";
import { forwardingOf, IP_FORWARD } from "../host_namespace/mod.ts";
import type { TunnelWay } from "./desired.ts";
import { TUNNEL_WAYS, TUNNELS } from "./names.ts";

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
export const GATEWAY_LINK_SETTINGS: readonly Setting[] = [
  // For connections from the host to a port that is published on 127.0.0.1.
  [`net/ipv4/conf/${GATEWAY_LINK}/route_localnet`, "1"],
  [forwardingOf(GATEWAY_LINK), "1"],
];

/** Names of the settings to read in the gateway's namespace. */
export const GATEWAY_SETTING_NAMES = [
  ...[...GATEWAY_SETTINGS, ...TUNNEL_WAYS.flatMap(tunnelSettings)].map(([name]) => name),
  IP_FORWARD,
  LOCAL_PORT_RANGE,
];

/** Names of the settings to read in the host's. */
export const HOST_SETTING_NAMES = GATEWAY_LINK_SETTINGS.map(([name]) => name);
