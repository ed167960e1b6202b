/**
 * What the rules of IPv6 have in addition. In the gateway's namespace, the chain `sources` does what `rp_filter` does for IPv4.
 * It accepts link-local sources for neighbour discovery: the kernel never forwards them.
 */
import { Cidr, IpAddress } from "../../../base/mod.ts";
import {
  IPPROTO,
  type NftChain,
  type NftRule,
  type NftSet,
  type NftSetId,
  packetField,
  prefixSet,
  RTN_UNREACHABLE,
} from "../../../lib/netlink/mod.ts";
import { GATEWAY_LINK, HOOKS } from "../../access/mod.ts";
import { from, IS_NEW } from "../../host_namespace/mod.ts";
import { type DesiredGateway, relayedPortsOf } from "../desired.ts";
import { alone, type Family, IPV6, LINK_LOCAL6 } from "../families/family.ts";
import { gatewayPort, TUNNELS, UPLINK } from "../names.ts";
import { portElements, PROTOCOLS } from "../port_maps.ts";

const { fibDaddrType, iifname, ip6Daddr, ip6Saddr, l4proto, thDport } = packetField;

/** The ports that the agent relays. */
export const RELAYED: NftSetId = { name: "relayed", key: ["inet_proto", "inet_service"] };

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
      ...HOOKS.gateway.sources,
      rules: [
        [{ fields: [iifname, ip6Saddr], in: sources.name }, "accept"],
        [{ fields: [ip6Saddr], in: closed.name }, "drop"],
        ...ofClients.map((is): NftRule => [{ field: iifname, is }, "accept"]),
        [{ field: ip6Saddr, is: LINK_LOCAL6 }, "accept"],
      ],
    }, {
      ...HOOKS.gateway.input,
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

/** Parts of the gateway's share in the host's namespace. */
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
      ...HOOKS.host.noRoute,
      rules: [[from(GATEWAY_LINK), IS_NEW, hasNoRoute, ...RESET]],
    }],
  };
}
