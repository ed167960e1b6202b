/**
 * The rules of the gateway, as `nft list ruleset` shows them. In the gateway's namespace:
 *
 * ```
 * table ip agent_gateway {
 *   map published { type inet_proto . inet_service : ipv4_addr . inet_service }  # port of the host : of a workload
 *   map ingress { type inet_proto . inet_service . mark : ipv4_addr . inet_service }  # the same, with a place
 *   set with_way_out { type ipv4_addr }             # workloads that may begin connections to the outside
 *   set with_other_way_out { type ifname }          # links to workloads that keep a default route of their own
 *   chain prerouting { type nat hook prerouting priority dstnat
 *     iifname "uplink0" dnat ip to meta l4proto . th dport map @published
 *     iifname "uplink0" meta mark set numgen random mod 60 \
 *       dnat ip to meta l4proto . th dport . meta mark map @ingress }
 *   set vxlan { type inet_service }                 # ports of VXLAN devices, which trust the address of this host
 *   chain forward { type filter hook forward priority filter; policy drop
 *     oifname "uplink0" meta l4proto udp th dport @vxlan drop
 *     ct state established,related accept
 *     ct state invalid drop
 *     iifname "uplink0" ct status dnat accept
 *     oifname "uplink0" ip saddr @with_way_out accept
 *     iifname != "uplink0" reject with icmp type admin-prohibited }
 *   chain postrouting { type nat hook postrouting priority srcnat
 *     oifname "uplink0" masquerade
 *     oifname @with_other_way_out snat to 169.254.1.1 }
 * }
 * ```
 *
 * No workload can pose as another one: the namespace has a route to each workload's addresses, and its kernel drops
 * packets that come from elsewhere (`rp_filter`). The files in `rules` add to this table.
 *
 * In the host's namespace:
 *
 * ```
 * table ip agent_gateway {
 *   set published { type inet_proto . inet_service }                  # on every address of the host
 *   set published_on { type ipv4_addr . inet_proto . inet_service }   # on one address
 *   set opened { type ifname }                                        # interfaces that forward only for the gateway
 *   chain to_gateway {
 *     fib daddr type local meta l4proto . th dport @published dnat to 169.254.71.2
 *     ip daddr . meta l4proto . th dport @published_on dnat to 169.254.71.2 }
 *   chain prerouting { type nat hook prerouting priority dstnat; jump to_gateway }
 *   chain output { type nat hook output priority -100; jump to_gateway }
 *   chain postrouting { type nat hook postrouting priority srcnat
 *     iifname "agent0" masquerade
 *     oifname "agent0" ip saddr 127.0.0.0/8 masquerade }
 *   chain input { type filter hook input priority filter
 *     iifname "agent0" ct state new reject }
 *   chain forward { type filter hook forward priority -210
 *     oifname "agent0" ct state established,related accept
 *     oifname "agent0" ct status dnat accept
 *     oifname "agent0" drop
 *     iifname "agent0" ip saddr != 169.254.71.2 drop
 *     iifname "agent0" accept
 *     iifname @opened drop }
 *   chain before_others { type filter hook forward priority -200
 *     iifname "agent0" ct state new counter
 *     oifname "agent0" ct state new counter }
 *   chain after_others { type filter hook forward priority 200; … the same }
 * }
 * ```
 *
 * A connection that only `before_others` has counted was dropped by a different program's rules.
 */
import { Cidr, IpAddress } from "../../base/mod.ts";
import {
  conntrackState,
  conntrackStatus,
  type NftChain,
  type NftRule,
  type NftSetId,
  type NftStatement,
  type NftTable,
  packetField,
  RTN_LOCAL,
} from "../../lib/netlink/mod.ts";
import type { HostPort } from "../access/mod.ts";
import type { DesiredGateway } from "./desired.ts";
import { lanRules } from "./rules/lan_rules.ts";
import { GATEWAY_ADDRESS, gatewayPort, HOST_LINK, UPLINK, UPLINK_ADDRESS } from "./names.ts";
import {
  CHOOSE_PLACE,
  INGRESS,
  ingressElements,
  PORT_AND_PLACE,
  PROTOCOLS,
  PUBLISHED,
  publishedElements,
} from "./port_maps.ts";
import { tunnelRules } from "./rules/tunnel_rules.ts";

/** Both tables have this name, each in its namespace. */
export const TABLE = { family: "ip", name: "agent_gateway" } as const;

/** The table of the host's own interfaces on networks. It has a set {@linkcode OPENED}, too. */
export const HOST_LINK_TABLE = { family: "ip", name: "agent_host" } as const;

/** The chains that count new connections between workloads and the outside. */
export const COUNTERS = { before: "before_others", after: "after_others" } as const;

/** Names of the interfaces that forward packets only because of the agent. */
export const OPENED: NftSetId = { name: "opened", key: ["ifname"] };

/** `NF_IP_PRI_NAT_DST`, `NF_IP_PRI_FILTER`, `NF_IP_PRI_NAT_SRC`. */
const PRIORITY = { dstnat: -100, filter: 0, srcnat: 100 } as const;

const { fibDaddrType, iifname, ipDaddr, ipSaddr, l4proto, oifname, thDport } = packetField;

const isAnswer: NftStatement = {
  field: packetField.ctState,
  hasAnyOf: conntrackState.established | conntrackState.related,
};
const isPublished: NftStatement = { field: packetField.ctStatus, hasAnyOf: conntrackStatus.dnat };

/** The table in the gateway's namespace. `withOtherWayOut`: ids of workloads that keep their default route. */
export function gatewayTable(
  desired: DesiredGateway,
  withOtherWayOut: ReadonlySet<string>,
): NftTable {
  const { workloads, vxlanPorts } = desired;
  const tunnel = tunnelRules(desired);
  const lans = lanRules(desired.lans ?? []);
  const fromUplink = { field: iifname, is: UPLINK };
  const toUplink = { field: oifname, is: UPLINK };
  return {
    ...TABLE,
    sets: [
      { ...PUBLISHED, counting: false, elements: publishedElements(workloads) },
      { ...INGRESS, counting: false, elements: ingressElements(workloads) },
      ...tunnel.sets,
      ...lans.sets,
      {
        name: "vxlan",
        key: ["inet_service"],
        counting: false,
        elements: vxlanPorts.map((port) => [port]),
      },
      {
        name: "with_way_out",
        key: ["ipv4_addr"],
        counting: false,
        elements: workloads.filter(({ hasWayOut }) => hasWayOut).flatMap(({ addresses }) =>
          addresses.slice(0, 1).map((address) => [IpAddress.parse(address)])
        ),
      },
      {
        name: "with_other_way_out",
        key: ["ifname"],
        counting: false,
        elements: workloads.filter(({ id }) => withOtherWayOut.has(id)).map(({ id }) => [
          gatewayPort(id),
        ]),
      },
    ],
    chains: [
      ...tunnel.chains,
      {
        name: "prerouting",
        type: "nat",
        hook: "prerouting",
        priority: PRIORITY.dstnat,
        rules: [
          ...tunnel.prerouting,
          [fromUplink, { dnat: { fields: [l4proto, thDport], map: PUBLISHED } }],
          [fromUplink, CHOOSE_PLACE, { dnat: { fields: PORT_AND_PLACE, map: INGRESS } }],
        ],
      },
      {
        name: "forward",
        hook: "forward",
        priority: PRIORITY.filter,
        policy: "drop",
        rules: [
          ...tunnel.forward,
          [
            toUplink,
            { field: l4proto, is: PROTOCOLS.udp },
            { fields: [thDport], in: "vxlan" },
            "drop",
          ],
          [isAnswer, "accept"],
          // The kernel does not translate such a packet: it would leave with the workload's address.
          [{ field: packetField.ctState, hasAnyOf: conntrackState.invalid }, "drop"],
          [fromUplink, isPublished, "accept"],
          ...lans.forward,
          [toUplink, { fields: [ipSaddr], in: "with_way_out" }, "accept"],
          [{ field: iifname, isNot: UPLINK }, { reject: "admin-prohibited" }],
        ],
      },
      {
        name: "postrouting",
        type: "nat",
        hook: "postrouting",
        priority: PRIORITY.srcnat,
        rules: [
          [toUplink, "masquerade"],
          ...lans.postrouting,
          [
            { fields: [oifname], in: "with_other_way_out" },
            { snat: { address: GATEWAY_ADDRESS } },
          ],
        ],
      },
    ],
  };
}

/** The table in the host's namespace. `opened`: names of interfaces that forward only for the gateway. */
export function hostTable(
  ports: readonly HostPort[],
  opened: readonly string[],
  routedLinks: readonly string[] = [],
): NftTable {
  const fromGateway = { field: iifname, is: HOST_LINK };
  const toGateway = { field: oifname, is: HOST_LINK };
  const dnat = { dnat: { address: UPLINK_ADDRESS } };
  const key = ({ protocol, hostPort }: HostPort) => [PROTOCOLS[protocol], hostPort];
  return {
    ...TABLE,
    sets: [
      {
        name: "published",
        key: ["inet_proto", "inet_service"],
        counting: false,
        elements: ports.filter(({ hostAddress }) => hostAddress === null).map(key),
      },
      {
        name: "published_on",
        key: ["ipv4_addr", "inet_proto", "inet_service"],
        counting: false,
        elements: ports.flatMap((port) =>
          port.hostAddress === null ? [] : [[IpAddress.parse(port.hostAddress), ...key(port)]]
        ),
      },
      { ...OPENED, counting: false, elements: opened.map((name) => [name]) },
    ],
    chains: [
      {
        name: "to_gateway",
        rules: [
          [
            { field: fibDaddrType, is: RTN_LOCAL },
            { fields: [l4proto, thDport], in: "published" },
            dnat,
          ],
          [{ fields: [ipDaddr, l4proto, thDport], in: "published_on" }, dnat],
        ],
      },
      ...(["prerouting", "output"] as const).map((hook): NftChain => ({
        name: hook,
        type: "nat",
        hook,
        priority: PRIORITY.dstnat,
        rules: [[{ jump: "to_gateway" }]],
      })),
      {
        name: "postrouting",
        type: "nat",
        hook: "postrouting",
        priority: PRIORITY.srcnat,
        rules: [
          [fromGateway, "masquerade"],
          [toGateway, { field: ipSaddr, is: Cidr.parse("127.0.0.0/8") }, "masquerade"],
        ],
      },
      {
        name: "input",
        hook: "input",
        priority: PRIORITY.filter,
        rules: [
          [
            fromGateway,
            { field: packetField.ctState, hasAnyOf: conntrackState.new },
            { reject: "port-unreachable" },
          ],
        ],
      },
      {
        name: "forward",
        hook: "forward",
        priority: BEFORE_OTHERS - 10,
        rules: [
          [toGateway, isAnswer, "accept"],
          [toGateway, isPublished, "accept"],
          [toGateway, "drop"],
          // A gateway whose rules were flushed translates nothing.
          [fromGateway, { field: ipSaddr, isNot: UPLINK_ADDRESS }, "drop"],
          [fromGateway, "accept"],
          ...routedLinks.flatMap((
            is,
          ): NftRule[] => [[{ field: iifname, is }, "accept"], [{ field: oifname, is }, "accept"]]),
          [{ fields: [iifname], in: OPENED.name }, "drop"],
        ],
      },
      ...countingChains("forward", COUNTERS, [[fromGateway], [toGateway]]),
    ],
  };
}

/** Before this priority and after its opposite, other programs have no filters. */
const BEFORE_OTHERS = -200;

/** Names of two chains that count the same connections, before and after other programs' filters. */
export interface CounterPair {
  readonly before: string;
  readonly after: string;
  /** Whether a loss counts only as long as no connection at all has passed. */
  readonly isAllOrNothing?: boolean;
}

/** The chains that count new connections which have one of these matches. */
export function countingChains(
  hook: "input" | "forward",
  { before, after }: CounterPair,
  matches: readonly NftRule[],
): readonly NftChain[] {
  const isNew = { field: packetField.ctState, hasAnyOf: conntrackState.new };
  const rules = matches.map((match): NftRule => [...match, isNew, "counter"]);
  return [
    { name: before, hook, priority: BEFORE_OTHERS, rules },
    { name: after, hook, priority: -BEFORE_OTHERS, rules },
  ];
}
