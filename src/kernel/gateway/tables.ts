/**
 * The table in the gateway's namespace. It translates addresses, and drops what it does not accept. The files in `rules` add to it.
 *
 * No workload can pose as another one: the namespace has a route to each workload's addresses, and its kernel drops
 * packets that come from elsewhere (`rp_filter`).
 */
import { IpAddress } from "../../base/mod.ts";
import {
  conntrackState,
  conntrackStatus,
  type NftChain,
  type NftRule,
  type NftSetId,
  type NftStatement,
  type NftTable,
  packetField,
} from "../../lib/netlink/mod.ts";
import { type DesiredGateway, translated } from "./desired.ts";
import { type Family, familyOf, IPV4, setIn } from "./families/family.ts";
import { ipv6GatewayRules, refuse } from "./rules/ipv6_rules.ts";
import { lanRules } from "./rules/lan_rules.ts";
import { gatewayPort, UPLINK } from "./names.ts";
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

/** The table of IPv4, in the gateway and in the host. */
export const TABLE: Family["table"] = IPV4.table;

/** The table of the host's own interfaces on networks. It has a set {@linkcode OPENED}, too. */
export const HOST_LINK_TABLE = { family: "ip", name: "agent_host" } as const;

/** The chains that count new connections between workloads and the outside. */
export const COUNTERS = { before: "before_others", after: "after_others" } as const;

/** Names of the interfaces that forward packets only because of the agent. */
export const OPENED: NftSetId = { name: "opened", key: ["ifname"] };

/** `NF_IP_PRI_NAT_DST`, `NF_IP_PRI_FILTER`, `NF_IP_PRI_NAT_SRC`. */
export const PRIORITY = { dstnat: -100, filter: 0, srcnat: 100 } as const;

const { iifname, l4proto, oifname, thDport } = packetField;

/** Matches the later packets of a connection. */
export const isAnswer: NftStatement = {
  field: packetField.ctState,
  hasAnyOf: conntrackState.established | conntrackState.related,
};
/** Matches connections to published ports. */
export const isPublished: NftStatement = {
  field: packetField.ctStatus,
  hasAnyOf: conntrackStatus.dnat,
};

/** The table in the gateway's namespace. `withOtherWayOut`: ids of workloads that keep their default route. */
export function gatewayTable(
  desired: DesiredGateway,
  withOtherWayOut: ReadonlySet<string>,
): NftTable {
  const family = familyOf(desired);
  const [published, ingress] = [setIn(family, PUBLISHED), setIn(family, INGRESS)];
  const inKernel = translated(desired);
  const { workloads, vxlanPorts } = inKernel;
  const tunnel = tunnelRules(inKernel);
  const ipv6 = ipv6GatewayRules(desired);
  const lans = lanRules(desired.lans ?? []);
  // Conntrack does not follow the types of neighbour discovery, whatever their destination.
  const untranslated = conntrackState.invalid |
    (family.version === 6 ? conntrackState.untracked : 0);
  const fromUplink = { field: iifname, is: UPLINK };
  const toUplink = { field: oifname, is: UPLINK };
  return {
    ...family.table,
    sets: [
      { ...published, counting: false, elements: publishedElements(workloads) },
      { ...ingress, counting: false, elements: ingressElements(workloads) },
      ...tunnel.sets,
      ...lans.sets,
      ...ipv6.sets,
      // VXLAN devices trust the address of this host.
      {
        name: "vxlan",
        key: ["inet_service"],
        counting: false,
        elements: vxlanPorts.map((port) => [port]),
      },
      {
        name: "with_way_out",
        key: [family.addressType],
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
      ...ipv6.chains,
      ...tunnel.chains,
      {
        name: "prerouting",
        type: "nat",
        hook: "prerouting",
        priority: PRIORITY.dstnat,
        rules: [
          ...tunnel.prerouting,
          [fromUplink, { dnat: { fields: [l4proto, thDport], map: published } }],
          [fromUplink, CHOOSE_PLACE, { dnat: { fields: PORT_AND_PLACE, map: ingress } }],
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
          [{ field: packetField.ctState, hasAnyOf: untranslated }, "drop"],
          [fromUplink, isPublished, "accept"],
          ...lans.forward,
          [toUplink, { fields: [family.saddr], in: "with_way_out" }, "accept"],
          ...refuse(family, [{ field: iifname, isNot: UPLINK }], "admin-prohibited"),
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
            { snat: { address: family.gatewayAddress } },
          ],
        ],
      },
    ],
  };
}

/** Before this priority and after its opposite, other programs have no filters. */
export const BEFORE_OTHERS = -200;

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
