/**
 * What the rules of IPv6 have in addition. In the gateway's namespace, the chain `sources` does what `rp_filter` does for IPv4.
 * It accepts link-local sources for neighbour discovery: the kernel never forwards them.
 */
import { Cidr, IpAddress } from "../../../base/mod.ts";
import {
  conntrackState,
  IPPROTO,
  type NftChain,
  type NftRule,
  type NftSet,
  type NftSetId,
  packetField,
  prefixSet,
  RTN_UNREACHABLE,
} from "../../../lib/netlink/mod.ts";
import { type DesiredGateway, relayedPortsOf } from "../desired.ts";
import { alone, type Family, IPV6, LINK_LOCAL6 } from "../families/family.ts";
import { gatewayPort, HOST_LINK, TUNNELS, UPLINK } from "../names.ts";
import { portElements, PROTOCOLS } from "../port_maps.ts";

const { ctState, fibDaddrType, iifname, ip6Daddr, ip6Saddr, l4proto, thDport } = packetField;

/** Below `NF_IP6_PRI_CONNTRACK_DEFRAG`. */
const BEFORE_FRAGMENTS = -450;

/** The ports that the agent relays. */
export const RELAYED: NftSetId = { name: "relayed", key: ["inet_proto", "inet_service"] };

const IS_NEW = { field: ctState, hasAnyOf: conntrackState.new };
const RESET = [{ field: l4proto, is: PROTOCOLS.tcp }, { reject: "tcp-reset" }] as const;

/**
 * The rules that refuse what has these matches. TCP over IPv6 gets a reset, so that a program tries IPv4 at once: Linux
 * ignores an ICMP error that comes while `connect` still runs, and sends only a few of them in a second.
 */
export function refuse(
  { version }: Family,
  matches: NftRule,
  reject: "admin-prohibited" | "port-unreachable",
): readonly NftRule[] {
  return [...(version === 6 ? [[...matches, ...RESET]] : []), [...matches, { reject }]];
}

/** Parts of the gateway's table; none in IPv4. */
export function ipv6GatewayRules(
  desired: DesiredGateway,
): { readonly sets: readonly NftSet[]; readonly chains: readonly NftChain[] } {
  const { family, workloads, tunnels, overlayPrefixes } = desired;
  if (family !== 6) return { sets: [], chains: [] };
  const sources: NftSet = {
    name: "sources",
    key: ["ifname", "ipv6_addr"],
    counting: false,
    elements: workloads.flatMap(({ id, addresses }) =>
      addresses.map((address) => [gatewayPort(id), IpAddress.parse(address)])
    ),
  };
  const closed = prefixSet("closed", [
    alone(IPV6.gatewayAddress),
    alone(IPV6.uplink.address),
    ...overlayPrefixes.map((one) => Cidr.parse(one)),
  ], 6);
  const ofClients = [UPLINK, ...tunnels.map(({ way }) => TUNNELS[way].name)];
  return {
    sets: [sources, closed, {
      ...RELAYED,
      counting: false,
      elements: portElements(relayedPortsOf(desired)),
    }],
    chains: [{
      name: "sources",
      hook: "prerouting",
      priority: BEFORE_FRAGMENTS,
      policy: "drop",
      rules: [
        [{ fields: [iifname, ip6Saddr], in: sources.name }, "accept"],
        [{ fields: [ip6Saddr], in: closed.name }, "drop"],
        ...ofClients.map((is): NftRule => [{ field: iifname, is }, "accept"]),
        [{ field: ip6Saddr, is: LINK_LOCAL6 }, "accept"],
      ],
    }, {
      name: "input",
      hook: "input",
      priority: 0,
      policy: "drop",
      rules: [
        [{ field: l4proto, is: IPPROTO.icmpv6 }, "accept"],
        [
          { field: iifname, is: UPLINK },
          { fields: [l4proto, thDport], in: RELAYED.name },
          "accept",
        ],
      ],
    }],
  };
}

/** Bridge netfilter shows the frames of a bridge to the hook `forward` as packets from that bridge to itself. */
export const BETWEEN_BRIDGES: NftRule = [
  { field: packetField.iifkind, is: "bridge" },
  { field: packetField.oifkind, is: "bridge" },
];

/**
 * Drops those packets between bridges that are routed. Only this hook can tell them apart: `br_nf_post_routing` names no
 * incoming interface, and `ip6_output` does since Linux 5.5. It also names one for the host's own neighbour discovery and
 * MLD. But a routed packet has lost a hop, and is for no group.
 */
export const ONLY_BRIDGED: NftChain = {
  name: "only_bridged",
  hook: "postrouting",
  priority: 0,
  rules: [
    [{ field: ip6Daddr, is: Cidr.parse("ff00::/8") }, "accept"],
    [...BETWEEN_BRIDGES, { field: packetField.ip6Hoplimit, isNot: 255 }, "drop"],
  ],
};

/** Parts of the host's table. The rules come first in the chains of their names. */
export interface Ipv6HostRules {
  readonly toGateway: readonly NftRule[];
  readonly input: readonly NftRule[];
  readonly chains: readonly NftChain[];
}

/** All parts are empty in IPv4. */
export function ipv6HostRules(family: Family): Ipv6HostRules {
  if (family.version !== 6) return { toGateway: [], input: [], chains: [] };
  const hasNoRoute = { field: fibDaddrType, is: RTN_UNREACHABLE };
  return {
    // The kernel could not forward these.
    toGateway: [IpAddress.parse("::1"), LINK_LOCAL6].map((
      is,
    ) => [{ field: ip6Daddr, is }, "accept"]),
    // The socket that holds the port answers nothing, and a client of `localhost` tries ::1 first.
    input: [[{ fields: [l4proto, thDport], in: "published" }, IS_NEW, { jump: "refuse" }]],
    chains: [{ name: "refuse", rules: refuse(family, [], "port-unreachable") }, {
      name: "no_route",
      hook: "prerouting",
      priority: 0,
      rules: [[{ field: iifname, is: HOST_LINK }, IS_NEW, hasNoRoute, ...RESET]],
    }],
  };
}
