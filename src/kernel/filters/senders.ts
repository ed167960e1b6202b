/**
 * The receiver checks the sender: an address that the leader has granted to a host is taken only from that host. These chains
 * belong to the table of `vxlan_filter.ts`, and `sender_sets.ts` fills their sets. They read the frame at fixed places behind the outer UDP header, and bind its
 * source to the outer one. In ESP, the selector of the SA proves the outer source.
 *
 * | a frame from a member, with                          | is                                             |
 * |------------------------------------------------------|------------------------------------------------|
 * | one of its own addresses, or one of its routes       | accepted                                       |
 * | an address of the subnet that has no known owner     | accepted                                       |
 * | a probe, or an echo that names one of its endpoints  | accepted                                       |
 * | an advertisement of one of its own IPv6 addresses    | accepted                                       |
 * | other neighbour discovery, or what this host lacks   | dropped: honest hosts send these, too          |
 * | an echo that names no endpoint that is known to run  | the same                                       |
 * | anything else, such as ARP and VLAN tags             | counted for that member, and dropped           |
 *
 * An address without an owner passes, so a new workload does not wait until this host has heard of it. That gives a member nothing:
 * it could ask the leader for that address, and no rule for a name covers it.
 *
 * MAC addresses of packets are not checked. Balancers share theirs across hosts, and a false one changes no entry.
 */
import { IpAddress, type IpFamily } from "../../base/mod.ts";
import {
  addressField,
  ETH_P,
  IPPROTO,
  isOfFamily,
  type NftChain,
  type NftField,
  type NftRule,
  type NftStatement,
  type NftType,
  packetField,
} from "../../lib/netlink/mod.ts";
import { ECHO_ETHER_TYPE, ECHO_SENDER_AT, ECHO_SOURCES, PROBE_SOURCE } from "../access/mod.ts";
import { TUNNEL_VNI } from "../gateway/mod.ts";
import { ICMPV6, IPV6_CHAIN, ipv6Chains } from "./port_ipv6.ts";
import { DISCARD_CHAIN, REFUSE_CHAIN } from "./untracked.ts";

/** The chain that gives the verdict on each packet of a network. */
export const SENDERS_CHAIN = "senders";

/** The set of the hosts of each network. */
export const MEMBERS = "members";

/** The set in which the kernel counts the refused frames of each member on each network. */
export const REFUSED = "refused";

/** The headers of UDP and VXLAN, and that of Ethernet. */
const [FRAME_AT, PACKET_AT] = [16, 30];

/** Bytes at a fixed place behind the outer IP header. */
export type RawField = Extract<NftField, { offset: number }>;

/** `nft` can load its own listing of such a field only if the type is an integer. */
function raw(type: NftType, offset: number): RawField {
  return { type, from: "transport", offset };
}

const VNI = packetField.vxlanVni;
/** The sources of the frame. */
export const SOURCE_MAC = raw("integer48", FRAME_AT + packetField.etherSaddr.offset);
export const SOURCE4 = raw("integer32", PACKET_AT + packetField.ipSaddr.offset);
export const SOURCE6 = raw("integer128", PACKET_AT + packetField.ip6Saddr.offset);
const NEXT_HEADER = raw("inet_proto", PACKET_AT + packetField.ip6Nexthdr.offset);
const BEHIND_IPV6_HEADER = raw("inet_proto", PACKET_AT + 40);
/** The target of a neighbour advertisement: RFC 4861, section 4.4. */
const ADVERTISED = raw("integer128", PACKET_AT + 48);

const typeIs = (is: number): NftStatement => (
  { field: raw("integer16", FRAME_AT + packetField.etherType.offset), is }
);
const [IS_IPV4, IS_IPV6, IS_ECHO] = [typeIs(ETH_P.ip), typeIs(ETH_P.ipv6), typeIs(ECHO_ETHER_TYPE)];
const REFUSE: NftStatement = { jump: REFUSE_CHAIN };
const DISCARD: NftStatement = { jump: DISCARD_CHAIN };
const INNER = "inner_";
const FIRST_64_BITS = IpAddress.parse("ffff:ffff:ffff:ffff::");
const UNSPECIFIED = IpAddress.parse("::");

/** What differs between the chains of two hosts. */
export interface SenderLookups {
  /** Each matches a frame from a prefix of its sender. */
  readonly routes: readonly NftStatement[];
  /** Each matches a frame from the subnet of its network. */
  readonly subnets: readonly NftStatement[];
  /** Each matches packets that `untracked.ts` counts. */
  readonly untracked: readonly NftRule[];
}

/** The outer source and the VNI. */
export function memberFields(family: IpFamily): readonly RawField[] {
  return [addressField[family].saddr, VNI];
}

/** Accepts most honest packets by one lookup. A VNI at the wrong port reaches no device, so it needs no port. */
export function shortcutRule(family: IpFamily): NftRule {
  return [
    isOfFamily(family),
    { field: packetField.l4proto, is: IPPROTO.udp },
    IS_IPV4,
    { fields: [...memberFields(family), SOURCE4], in: "senders4" },
    "accept",
  ];
}

/** A load beyond the packet's end ends its rule. So only a rule that has read the source accepts. Pure. */
export function senderChains(
  family: IpFamily,
  { routes, subnets, untracked }: SenderLookups,
): readonly NftChain[] {
  const [isOuter, member] = [isOfFamily(family), memberFields(family)];
  const fromOwner: NftStatement = { jump: "ipv6_headers" };
  const { routerSolicitation, neighbourAdvertisement, redirect } = ICMPV6;
  const drop: readonly NftRule[] = [...untracked.map((match): NftRule => [...match, "counter"]), [
    "drop",
  ]];
  const chains: Readonly<Record<string, readonly NftRule[]>> = {
    [SENDERS_CHAIN]: [
      [isOuter, IS_IPV6, { fields: [...member, SOURCE6], in: "senders6" }, fromOwner],
      ...routes.map((lookup): NftRule => [isOuter, IS_IPV4, lookup, "accept"]),
      [isOuter, { fields: member, in: MEMBERS }, { jump: "from_member" }],
      ["drop"],
    ],
    from_member: [
      // The gateway refuses the addresses of workloads from its tunnel.
      [{ field: VNI, is: TUNNEL_VNI }, "accept"],
      [{ field: SOURCE_MAC, is: PROBE_SOURCE }, "accept"],
      [IS_ECHO, { fields: [VNI], in: "with_echoes" }, { jump: "echo" }],
      [IS_ECHO, DISCARD],
      [IS_IPV4, { fields: [VNI, SOURCE4], in: "owned4" }, REFUSE],
      ...subnets.map((lookup): NftRule => [IS_IPV4, lookup, "accept"]),
      [IS_IPV6, { fields: [VNI], in: "with_ipv6" }, { jump: "other_ipv6" }],
      [IS_IPV6, DISCARD],
      [REFUSE],
    ],
    echo: [
      ...(["request", "reply", "notice"] as const).flatMap((kind): NftRule[] => {
        const isOfKind = { field: SOURCE_MAC, is: ECHO_SOURCES[kind] };
        const named = raw("integer48", FRAME_AT + ECHO_SENDER_AT[kind]);
        return [
          [isOuter, isOfKind, { fields: [...member, named], in: "macs" }, "accept"],
          [isOfKind, { fields: [VNI, named], in: "owned_macs" }, REFUSE],
        ];
      }),
      // It may name an endpoint whose start this host has not heard of.
      [DISCARD],
    ],
    other_ipv6: [
      // The links of a new balancer report their groups, and multicast carries that here.
      [{ field: SOURCE6, is: UNSPECIFIED }, DISCARD],
      [{ fields: [VNI, SOURCE6], in: "owned6" }, REFUSE],
      [{ fields: [VNI, { ...SOURCE6, mask: FIRST_64_BITS }], in: "prefixes6" }, fromOwner],
      [REFUSE],
    ],
    ipv6_headers: [
      [
        { field: NEXT_HEADER, is: IPPROTO.icmpv6 },
        { field: BEHIND_IPV6_HEADER, is: neighbourAdvertisement },
        isOuter,
        { fields: [...member, ADVERTISED], in: "senders6" },
        "accept",
      ],
      // Each host answers for the neighbours itself. Multicast carries a workload's solicitations of routers all the same.
      [
        { field: NEXT_HEADER, is: IPPROTO.icmpv6 },
        { field: BEHIND_IPV6_HEADER, within: [routerSolicitation, redirect] },
        DISCARD,
      ],
      // Without conntrack, only the first fragment of an outer IPv6 packet comes here. It must have the byte that decides.
      [{ field: BEHIND_IPV6_HEADER, within: [0, 0xff] }, { jump: INNER + IPV6_CHAIN }],
      [DISCARD],
    ],
    [REFUSE_CHAIN]: [[isOuter, { fields: member, countIn: REFUSED }], ...drop],
    [DISCARD_CHAIN]: drop,
  };
  return [
    ...Object.entries(chains).map(([name, rules]) => ({ name, rules })),
    ...ipv6Chains([], { from: "transport", offset: PACKET_AT, refusal: REFUSE, prefix: INNER }),
  ];
}
