/** The guard of the host's own interfaces. What leaves the host is checked by `filters/subnet_guard.ts`. */
import { Cidr, IpAddress, type IpFamily } from "../../base/mod.ts";
import {
  addressField,
  conntrackDirection,
  conntrackState,
  IPPROTO,
  type NftChain,
  type NftRule,
  type NftStatement,
  packetField,
  prefixSet,
} from "../../lib/netlink/mod.ts";
import { subnetsOf } from "../../protocol/mod.ts";
import { HOOKS, POD_BRIDGE } from "../access/mod.ts";
import { dropRules, ICMP_ERRORS, ICMPV6, type SubnetGuard } from "../filters/mod.ts";
import { LINK_LOCAL, toPorts } from "../gateway/mod.ts";
import {
  admitLink,
  type CountedConnections,
  from,
  type HostShare,
  REFUSE,
  to,
  TO_VXLAN,
  vxlanPortSet,
} from "../host_namespace/mod.ts";
import type { DesiredInterface, HostPods } from "../round/mod.ts";
import { forwards, guardedNames } from "./desired.ts";
import { fixedSourcesOf, planFixedSources } from "./fixed_sources.ts";
import { firewalldRemedy } from "./plan_firewalls.ts";
import { planForwarding, toLinkLocal } from "./plan_forwarding.ts";
import { planMapping } from "./plan_mapping.ts";
import { planFence, planLanWays } from "./plan_ways.ts";

/** What the share depends on. */
export interface InterfaceFacts {
  /** Not empty. */
  readonly links: readonly DesiredInterface[];
  readonly guard: SubnetGuard;
  /** UDP ports at which hosts trust a packet for its source address. */
  readonly vxlanPorts: readonly number[];
}

/** The set of the addresses that no other interface may carry in. */
export const FENCED = "fenced";
/** Maximum number of a network's prefixes that get a rule each: its subnet, its pod range and 256 routes. */
const MAX_LISTED = 258;
const ICMP_ECHO = 8;
const LOOPBACK = Cidr.parse("127.0.0.0/8");

const { ctDirection, ctState, icmpType, icmpv6Type, ipDaddr, ipSaddr, l4proto } = packetField;

const IS_PING: Readonly<Record<IpFamily, NftRule>> = {
  4: [{ field: l4proto, is: IPPROTO.icmp }, { field: icmpType, is: ICMP_ECHO }],
  6: [{ field: l4proto, is: IPPROTO.icmpv6 }, { field: icmpv6Type, is: ICMPV6.echoRequest }],
};

/** By direction and not by state: a port that is closed again ends its connections. */
const ANSWERS: readonly NftRule[] = [
  [{ field: ctDirection, is: conntrackDirection.reply }, "accept"],
  [{ field: ctState, hasAnyOf: conntrackState.related }, "accept"],
];

/** What these interfaces need of the host's namespace in IPv4. Pure. */
export function planShare(facts: InterfaceFacts): HostShare {
  const { links, guard, vxlanPorts } = facts;
  const { first, forward, translations, chains } = planForwarding(links, guard);
  const mapping = planMapping(links, guard.own);
  const sources = planFixedSources(fixedSourcesOf(links));
  const hasPods = links.some(({ pods }) => pods !== null);
  const toLans = links.flatMap((link) => planLanWays(link, guard.own)).map((way) =>
    way.interfaceName
  );
  const fenced = planFence(links, guard);
  return {
    sets: [
      prefixSet(FENCED, fenced),
      vxlanPortSet(vxlanPorts),
      ...links.filter(needsPrefixSet).map(({ name, prefixes }) =>
        prefixSet(prefixSetOf(name), prefixes.map((prefix) => Cidr.parse(prefix)))
      ),
    ],
    first: { forward: first },
    rules: {
      arriving: [...arriving(facts), ...fenceRules(4, fenced)],
      input: guardedNames(links).map((name) => [from(name), { jump: chainOf(name) }]),
      prerouting: mapping.prerouting,
      forward,
      output: mapping.output,
      latePostrouting: [...mapping.postrouting, ...translations],
    },
    anchored: [...mapping.postrouting, ...sources.translations],
    chains: [
      ...inputChains(links, guard),
      ...chains,
      ...sources.chains,
      ...links.flatMap(({ name, pods }) => pods === null ? [] : podCounters(name, pods)),
    ],
    forwarding: { at: hasPods ? [...toLans, POD_BRIDGE] : toLans, atWaysOut: hasPods },
    openings: { input: guardedNames(links), forward: guardedNames(links.filter(forwards)) },
    watched: {
      where: "on its overlay interfaces",
      firewalldRemedy: firewalldRemedy(links),
      admissions: [
        ...guardedNames(links).map((name) => admitLink("input", "i", name)),
        ...guardedNames(links.filter(forwards))
          .flatMap((name) => [admitLink("forward", "i", name), admitLink("forward", "o", name)]),
      ],
      counted: counted(links),
    },
  };
}

/** Whether the LANs of a link look the network's prefixes up in a set. A network with mapped routes may have thousands. */
function needsPrefixSet({ lans, prefixes }: DesiredInterface): boolean {
  return lans.some(({ mapped }) => mapped) || (lans.length > 0 && prefixes.length > MAX_LISTED);
}

function prefixSetOf(name: string): string {
  return `reached_by_${name}`;
}

/** A packet to a prefix of the link's network matches one of these. */
function toNetwork(link: DesiredInterface): readonly NftStatement[] {
  return needsPrefixSet(link)
    ? [{ fields: [ipDaddr], in: prefixSetOf(link.name) }]
    : link.prefixes.map((prefix) => ({ field: ipDaddr, is: Cidr.parse(prefix) }));
}

function arriving({ links, guard }: InterfaceFacts): readonly NftRule[] {
  const ofPods = links.flatMap(({ pods }): NftRule[] =>
    pods === null ? [] : [
      [from(POD_BRIDGE), { field: ipSaddr, is: Cidr.parse(pods.prefix) }, "accept"],
      [from(POD_BRIDGE), "drop"],
    ]
  );
  // Answers to a fixed source are still addressed to the host here.
  const inboundWays = (link: DesiredInterface) =>
    planLanWays(link, guard.own).filter(({ isOutbound }) => !isOutbound);
  // A LAN reaches what lies on the network, but not the host's own address there, and no Service.
  const ofLans = links.flatMap((link) =>
    inboundWays(link).flatMap(({ prefix, interfaceName }) =>
      toNetwork(link).map((inside): NftRule => [
        from(interfaceName),
        { field: ipSaddr, is: prefix },
        inside,
        { field: ipDaddr, isNot: IpAddress.parse(link.ip) },
        "accept",
      ])
    )
  );
  // A router on the way to a LAN may have any address. Conntrack checks such an error later.
  const ofRouters = links.flatMap((link) => {
    const ways = inboundWays(link);
    return [...new Set(ways.map(({ interfaceName }) => interfaceName))].flatMap((name) =>
      subnetsOf(link).flatMap((subnet) =>
        ICMP_ERRORS.map((error): NftRule => [
          ...error,
          from(name),
          { field: ipDaddr, isNot: IpAddress.parse(link.ip) },
          { field: ipDaddr, is: Cidr.parse(subnet) },
          "accept",
        ])
      )
    );
  });
  return [
    // Port security has checked the source.
    ...links.map(({ name }): NftRule => [from(name), "accept"]),
    ...ofPods,
    [from("lo"), "accept"],
    ...ofLans,
    ...ofRouters,
  ];
}

/** Drop each packet with an address of {@linkcode FENCED}, which has these prefixes. */
export function fenceRules(family: IpFamily, fenced: readonly Cidr[]): readonly NftRule[] {
  const { saddr, daddr } = addressField[family];
  return dropRules([saddr, daddr], FENCED, fenced);
}

/** The chain for what the host itself gets by this interface. */
export function chainOf(name: string): string {
  return `from_${name}`;
}

function inputChains(
  links: readonly DesiredInterface[],
  { own }: SubnetGuard,
): readonly NftChain[] {
  return links.flatMap((link): NftChain[] => [
    ...fromLink(link, { lans: planLanWays(link, own).map(({ prefix }) => prefix) }),
    ...(link.pods === null
      ? []
      : [{ name: chainOf(POD_BRIDGE), rules: fromPods(link, link.pods, links) }]),
  ]);
}

/**
 * What the host takes from a network: at its address there, and at its addresses in the LANs that it routes.
 *
 * @param options `first`: rules that come before all others
 */
export function fromLink(
  { name, ip, openPorts }: Pick<DesiredInterface, "name" | "ip" | "openPorts">,
  { first = [], lans = [] }: {
    readonly first?: readonly NftRule[];
    readonly lans?: readonly Cidr[];
  },
): readonly NftChain[] {
  const own = IpAddress.parse(ip);
  const opened = `open_on_${name}`;
  const { daddr } = addressField[own.family];
  return [{
    name: chainOf(name),
    rules: [
      ...first,
      ...ANSWERS,
      ...[own, ...lans].map((is): NftRule => [{ field: daddr, is }, { jump: opened }]),
      // The kernel takes any address of the host on any link. A rejection would come from that address, and port security would report it.
      ["drop"],
    ],
  }, {
    name: opened,
    rules: [
      [...TO_VXLAN, "drop"],
      [...IS_PING[own.family], "accept"],
      ...openPorts.map((ports): NftRule => [...toPorts(ports), "accept"]),
      // A late segment of one of the host's own connections is no reason to end that.
      [{ field: ctState, hasAnyOf: conntrackState.invalid }, "drop"],
      [{ reject: "port-unreachable" }],
    ],
  }];
}

/** Kubernetes expects pods to reach every port of their node. */
function fromPods(
  own: DesiredInterface,
  pods: HostPods,
  links: readonly DesiredInterface[],
): readonly NftRule[] {
  const others = links.filter((link) => link !== own).map(({ ip }) => IpAddress.parse(ip));
  return [
    ...ANSWERS,
    [...TO_VXLAN, "drop"],
    ...toLinkLocal(pods).map((rule): NftRule => [...rule, "accept"]),
    // kube-proxy may set `route_localnet`.
    ...[LINK_LOCAL, LOOPBACK, ...others].map((is): NftRule => [{ field: ipDaddr, is }, REFUSE]),
  ];
}

function counted(links: readonly DesiredInterface[]): readonly CountedConnections[] {
  const input = links.flatMap(({ name, openPorts }) => openPorts.length > 0 ? [[from(name)]] : []);
  const forward = links.flatMap(({ name, lans }) =>
    lans.map(({ prefix }) => Cidr.parse(prefix)).flatMap((lan): NftRule[] => [
      [from(name), { field: ipDaddr, is: lan }],
      [to(name), { field: ipSaddr, is: lan }],
    ])
  );
  const all = [
    { name: "open_ports", at: { hook: "input", matches: input } },
    { name: "lans", at: { hook: "forward", matches: forward } },
  ] as const;
  // Network policies drop connections on purpose.
  const ofPods = links.some(({ pods }) => pods) ? [{ name: "pods", isAllOrNothing: true }] : [];
  return [...all.filter(({ at }) => at.matches.length > 0), ...ofPods];
}

/** Counts connections between pods of different nodes. Chains of type `nat` cost later packets nothing. */
function podCounters(name: string, { prefix, podRange }: HostPods): readonly NftChain[] {
  const own = Cidr.parse(prefix);
  const before: readonly NftRule[] = [
    // The first address is the bridge's.
    [from(name), { field: ipDaddr, is: own }, { field: ipDaddr, isNot: own.at(1n) }],
    [from(POD_BRIDGE), { field: ipDaddr, is: Cidr.parse(podRange) }, {
      field: ipDaddr,
      isNot: own,
    }],
  ];
  const after = [[from(name), to(POD_BRIDGE)], [from(POD_BRIDGE), to(name)]];
  return [
    { ...HOOKS.host.podsBefore, rules: before.map((match) => [...match, "counter"]) },
    { ...HOOKS.host.podsAfter, rules: after.map((match) => [...match, "counter"]) },
  ];
}
