/** The guard of the host's own interfaces. What leaves the host is checked by `filters/subnet_guard.ts`. */
import { Cidr, IpAddress, type IpFamily } from "../../base/mod.ts";
import {
  addressField,
  conntrackDirection,
  conntrackState,
  IPPROTO,
  type NftChain,
  type NftRule,
  type NftSet,
  type NftSetId,
  type NftTable,
  packetField,
  prefixSet,
} from "../../lib/netlink/mod.ts";
import type { OpenPorts } from "../../model/mod.ts";
import { ICMPV6 } from "../filters/port_ipv6.ts";
import type { SubnetGuard } from "../filters/subnet_guard.ts";
import { countingChains, HOST_LINK_TABLE, LINK_LOCAL, OPENED, PROTOCOLS } from "../gateway/mod.ts";
import { POD_BRIDGE } from "../names.ts";
import type { HostLink, HostPods } from "../round/desired.ts";
import { guardedNames } from "./desired.ts";
import { planForwarding } from "./plan_forwarding.ts";
import { planFence, planLanWays } from "./plan_ways.ts";
import { from, REFUSE, to, TO_VXLAN, VXLAN_PORTS } from "./statements.ts";

/** What the table depends on. */
export interface HostLinkFacts {
  /** Not empty. */
  readonly links: readonly HostLink[];
  readonly guard: SubnetGuard;
  /** UDP ports at which hosts trust a packet for its source address. */
  readonly vxlanPorts: readonly number[];
  /** Interfaces that forward only for the agent. */
  readonly opened: readonly string[];
}

/** The interfaces that the table guards. No rule uses the set: it tells a later agent what to take out of other firewalls. */
export const GUARDED: NftSetId = { name: "guarded", key: ["ifname"] };

/** The chains that count new connections before and after other programs' filters. */
export const COUNTERS = {
  input: { before: "input_before_others", after: "input_after_others" },
  forward: { before: "forward_before_others", after: "forward_after_others" },
  // Network policies drop connections on purpose.
  pods: { before: "pods_before_others", after: "pods_after_others", isAllOrNothing: true },
} as const;

/** `raw` is before conntrack, so a forged packet touches no connection. `input` and `forward` are before all that count. */
export const PRIORITY = {
  raw: -300,
  input: -210,
  forward: -230,
  beforeNat: -150,
  afterSrcnat: 101,
} as const;

/** The set of the addresses that no other interface may carry in. */
export const FENCED = "fenced";
const ICMP_ECHO = 8;
const LOOPBACK = Cidr.parse("127.0.0.0/8");

const { ctDirection, ctState, icmpType, icmpv6Type, ipDaddr, ipSaddr, l4proto, thDport } =
  packetField;

const IS_PING: Readonly<Record<IpFamily, NftRule>> = {
  4: [{ field: l4proto, is: IPPROTO.icmp }, { field: icmpType, is: ICMP_ECHO }],
  6: [{ field: l4proto, is: IPPROTO.icmpv6 }, { field: icmpv6Type, is: ICMPV6.echoRequest }],
};

/** By direction and not by state: a port that is closed again ends its connections. */
const ANSWERS: readonly NftRule[] = [
  [{ field: ctDirection, is: conntrackDirection.reply }, "accept"],
  [{ field: ctState, hasAnyOf: conntrackState.related }, "accept"],
];

/** The table for these links. Pure. */
export function planHostTable(facts: HostLinkFacts): NftTable {
  const { links, guard, vxlanPorts, opened } = facts;
  const { forward, translations, chains } = planForwarding(links, guard.own);
  const plainSet = (set: NftSetId, values: readonly (string | number)[]): NftSet => (
    { ...set, counting: false, elements: values.map((value) => [value]) }
  );
  const postrouting: NftChain = {
    name: "postrouting",
    type: "nat",
    hook: "postrouting",
    priority: PRIORITY.afterSrcnat,
    rules: translations,
  };
  return {
    ...HOST_LINK_TABLE,
    sets: [
      prefixSet(FENCED, planFence(links, guard)),
      plainSet(VXLAN_PORTS, vxlanPorts),
      plainSet(GUARDED, guardedNames(links)),
      plainSet(OPENED, opened),
    ],
    chains: [
      { name: "arriving", hook: "prerouting", priority: PRIORITY.raw, rules: arriving(facts) },
      ...inputChains(links),
      { name: "forward", hook: "forward", priority: PRIORITY.forward, rules: forward },
      ...chains,
      // A host that only has links needs no kernel with NAT.
      ...(translations.length === 0 ? [] : [postrouting]),
      ...counters(links),
    ],
  };
}

function arriving({ links, guard }: HostLinkFacts): readonly NftRule[] {
  const ofPods = links.flatMap(({ pods }): NftRule[] =>
    pods === null ? [] : [
      [from(POD_BRIDGE), { field: ipSaddr, is: Cidr.parse(pods.prefix) }, "accept"],
      [from(POD_BRIDGE), "drop"],
    ]
  );
  // A LAN reaches what lies on the network, but not the host's own address there, and no Service.
  const ofLans = links.flatMap((link) =>
    planLanWays(link, guard.own).flatMap(({ prefix, interfaceName }) =>
      link.prefixes.map((inside): NftRule => [
        from(interfaceName),
        { field: ipSaddr, is: prefix },
        { field: ipDaddr, is: Cidr.parse(inside) },
        { field: ipDaddr, isNot: IpAddress.parse(link.ip) },
        "accept",
      ])
    )
  );
  return [
    // Port security has checked the source.
    ...links.map(({ name }): NftRule => [from(name), "accept"]),
    ...ofPods,
    [from("lo"), "accept"],
    ...ofLans,
    ...fenceRules(4),
  ];
}

/** Drop each packet with an address of {@linkcode FENCED}. */
export function fenceRules(family: IpFamily): readonly NftRule[] {
  const { saddr, daddr } = addressField[family];
  return [saddr, daddr].map((field) => [{ fields: [field], in: FENCED }, "drop"]);
}

/** The chain for what the host itself gets by this interface. */
export function chainOf(name: string): string {
  return `from_${name}`;
}

function inputChains(links: readonly HostLink[]): readonly NftChain[] {
  const rules = guardedNames(links).map((name): NftRule => [from(name), { jump: chainOf(name) }]);
  return [
    { name: "input", hook: "input", priority: PRIORITY.input, rules },
    ...links.flatMap((link): NftChain[] => [
      { name: chainOf(link.name), rules: fromLink(link) },
      ...(link.pods === null ? [] : [{ name: chainOf(POD_BRIDGE), rules: fromPods(link, links) }]),
    ]),
  ];
}

/** What the host takes at one of its addresses on a network. */
export function fromLink(
  { ip, openPorts }: Pick<HostLink, "ip" | "openPorts">,
): readonly NftRule[] {
  const own = IpAddress.parse(ip);
  return [
    ...ANSWERS,
    // The kernel takes any address of the host on any link. A rejection would come from that address, and port security would report it.
    [{ field: addressField[own.family].daddr, isNot: own }, "drop"],
    [...TO_VXLAN, "drop"],
    [...IS_PING[own.family], "accept"],
    ...openPorts.map((ports): NftRule => [...toPorts(ports), "accept"]),
    // A late segment of one of the host's own connections is no reason to end that.
    [{ field: ctState, hasAnyOf: conntrackState.invalid }, "drop"],
    [{ reject: "port-unreachable" }],
  ];
}

/** Kubernetes expects pods to reach every port of their node. */
function fromPods(own: HostLink, links: readonly HostLink[]): readonly NftRule[] {
  const others = links.filter((link) => link !== own).map(({ ip }) => IpAddress.parse(ip));
  return [
    ...ANSWERS,
    [...TO_VXLAN, "drop"],
    // kube-proxy may set `route_localnet`.
    ...[LINK_LOCAL, LOOPBACK, ...others].map((is): NftRule => [{ field: ipDaddr, is }, REFUSE]),
  ];
}

function toPorts({ protocol, first, last }: OpenPorts): NftRule {
  return [
    { field: l4proto, is: PROTOCOLS[protocol] },
    first === last ? { field: thDport, is: first } : { field: thDport, within: [first, last] },
  ];
}

function counters(links: readonly HostLink[]): readonly NftChain[] {
  const input = links.flatMap(({ name, openPorts }) => openPorts.length > 0 ? [[from(name)]] : []);
  const forward = links.flatMap(({ name, lans }) =>
    lans.map(({ prefix }) => Cidr.parse(prefix)).flatMap((lan): NftRule[] => [
      [from(name), { field: ipDaddr, is: lan }],
      [to(name), { field: ipSaddr, is: lan }],
    ])
  );
  return [
    ...links.flatMap(({ name, pods }) => pods === null ? [] : podCounters(name, pods)),
    ...(input.length === 0 ? [] : countingChains("input", COUNTERS.input, input)),
    ...(forward.length === 0 ? [] : countingChains("forward", COUNTERS.forward, forward)),
  ];
}

/** Counts connections between pods of different nodes. Chains of type `nat` cost later packets nothing. */
function podCounters(name: string, { prefix, podRange }: HostPods): readonly NftChain[] {
  const own = Cidr.parse(prefix);
  const chain = (
    hook: "prerouting" | "postrouting",
    name: string,
    matches: readonly NftRule[],
  ): NftChain => (
    {
      name,
      type: "nat",
      hook,
      priority: PRIORITY.beforeNat,
      rules: matches.map((match) => [...match, "counter"]),
    }
  );
  return [
    chain("prerouting", COUNTERS.pods.before, [
      // The first address is the bridge's.
      [from(name), { field: ipDaddr, is: own }, { field: ipDaddr, isNot: own.at(1n) }],
      [from(POD_BRIDGE), { field: ipDaddr, is: Cidr.parse(podRange) }, {
        field: ipDaddr,
        isNot: own,
      }],
    ]),
    chain("postrouting", COUNTERS.pods.after, [[from(name), to(POD_BRIDGE)], [
      from(POD_BRIDGE),
      to(name),
    ]]),
  ];
}
