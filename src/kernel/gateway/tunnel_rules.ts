/**
 * What the gateway's table has in addition while there is a tunnel, here on the host 192.0.2.1. `tunnel.ts` explains the
 * marks.
 *
 * ```
 * map forwarded { type inet_proto . inet_service . mark : mark }   # port of the host and place : peer
 * map peers { type ipv4_addr : mark }
 * set workloads { type ipv4_addr }
 * chain prerouting {
 *   iifname "uplink0" meta mark set numgen random mod 60 \
 *     ct mark set meta l4proto . th dport . meta mark map @forwarded dnat to 192.0.2.1
 *   iifname "agent_tunnel" ct mark set ip daddr map @peers meta mark set numgen random mod 60 \
 *     dnat ip to meta l4proto . th dport . meta mark map @ingress }
 * chain before_routing { type filter hook prerouting priority filter
 *   iifname != "agent_tunnel" meta mark set ct mark accept
 *   ip saddr @workloads drop
 *   ct mark != 0 ct status dnat meta mark set 0 accept
 *   drop }
 * chain forward {
 *   meta mark != 0 oifname != "agent_tunnel" drop
 *   oifname "agent_tunnel" meta mark set 0 meta l4proto tcp tcp option maxseg size set 1410
 *   iifname "agent_tunnel" accept }
 * ```
 */
import { IpAddress } from "../../base/mod.ts";
import {
  conntrackStatus,
  type NftChain,
  type NftRule,
  type NftSet,
  packetField,
} from "../../lib/netlink/mod.ts";
import type { DesiredGateway } from "./desired.ts";
import { markOf, TUNNEL, UPLINK } from "./names.ts";
import {
  CHOOSE_PLACE,
  FORWARDED,
  forwardedElements,
  INGRESS,
  PORT_AND_PLACE,
  PROTOCOLS,
} from "./port_maps.ts";

/** Size of the headers of IPv4 and TCP, without options. */
const HEADER_BYTES = 40;

const { ctMark, ctStatus, iifname, ipDaddr, ipSaddr, l4proto, metaMark, oifname } = packetField;

/** Parts of the gateway's table. The rules come first in the chains of their names. */
export interface TunnelRules {
  readonly sets: readonly NftSet[];
  readonly chains: readonly NftChain[];
  readonly prerouting: readonly NftRule[];
  readonly forward: readonly NftRule[];
}

/** All parts are empty without a tunnel. */
export function tunnelRules(desired: DesiredGateway): TunnelRules {
  const { tunnel, workloads } = desired;
  if (tunnel === null) return { sets: [], chains: [], prerouting: [], forward: [] };
  const fromTunnel = { field: iifname, is: TUNNEL };
  const peers: NftSet = {
    name: "peers",
    key: ["ipv4_addr"],
    data: ["mark"],
    counting: false,
    elements: tunnel.peers.map((peer) => [IpAddress.parse(peer), markOf(peer)]),
  };
  const own: NftSet = {
    name: "workloads",
    key: ["ipv4_addr"],
    counting: false,
    elements: workloads.flatMap(({ addresses }) => addresses.map((ip) => [IpAddress.parse(ip)])),
  };
  return {
    sets: [{ ...FORWARDED, counting: false, elements: forwardedElements(desired) }, peers, own],
    chains: [beforeRouting(own)],
    prerouting: [
      [
        { field: iifname, is: UPLINK },
        CHOOSE_PLACE,
        { set: ctMark, to: { fields: PORT_AND_PLACE, map: FORWARDED.name } },
        { dnat: { address: IpAddress.parse(tunnel.local) } },
      ],
      // Only to workloads of this host, so no connection goes in a circle.
      [
        fromTunnel,
        { set: ctMark, to: { fields: [ipDaddr], map: peers.name } },
        CHOOSE_PLACE,
        { dnat: { fields: PORT_AND_PLACE, map: INGRESS } },
      ],
    ],
    forward: [
      // Without the route to its peer, the packet would leave by the uplink.
      [{ field: metaMark, isNot: 0 }, { field: oifname, isNot: TUNNEL }, "drop"],
      [
        { field: oifname, is: TUNNEL },
        // The host would route the outer packet by this mark, which means something else there.
        { set: metaMark, to: 0 },
        // Many clients never get the ICMP error that says that their packet is too large.
        { field: l4proto, is: PROTOCOLS.tcp },
        { maxSegmentBytes: tunnel.mtuBytes - HEADER_BYTES },
      ],
      [fromTunnel, "accept"],
    ],
  };
}

/** Marks packets for the tunnel. From the tunnel, it accepts only connections to ports of every host. */
function beforeRouting(workloads: NftSet): NftChain {
  const rules: readonly NftRule[] = [
    [{ field: iifname, isNot: TUNNEL }, { set: metaMark, to: ctMark }, "accept"],
    // A peer must not pose as a workload. All other overlay addresses are unreachable here, so `rp_filter` drops them.
    [{ fields: [ipSaddr], in: workloads.name }, "drop"],
    [{ field: ctMark, isNot: 0 }, { field: ctStatus, hasAnyOf: conntrackStatus.dnat }, {
      set: metaMark,
      to: 0,
    }, "accept"],
    ["drop"],
  ];
  return { name: "before_routing", hook: "prerouting", priority: 0, rules };
}
