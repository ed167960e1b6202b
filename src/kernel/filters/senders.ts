/**
 * The receiver checks the sender: an address that the leader has granted to a host is taken only from that host. These sets and
 * chains belong to the table of `vxlan_filter.ts`. They read the frame at fixed places behind the outer UDP header, and bind its
 * source to the outer one. In ESP, the selector of the SA proves the outer source.
 *
 * | a frame from a member, with                          | is                                             |
 * |------------------------------------------------------|------------------------------------------------|
 * | one of its own addresses, or one of its routes       | accepted                                       |
 * | an address of the subnet that has no known owner     | accepted                                       |
 * | a probe, or an echo that names one of its endpoints  | accepted                                       |
 * | neighbour discovery, or what this host does not use  | dropped: honest hosts send these, too          |
 * | anything else, such as ARP and VLAN tags             | counted for that member, and dropped           |
 *
 * An address without an owner passes, so a new workload does not wait until this host has heard of it. That gives a member nothing:
 * it could ask the leader for that address, and no rule for a name covers it.
 *
 * MAC addresses of packets are not checked. Balancers share theirs across hosts, and a false one changes no entry.
 */
import { Cidr, IpAddress, type IpFamily } from "../../base/mod.ts";
import {
  addressField,
  ETH_P,
  IPPROTO,
  type NftChain,
  type NftField,
  type NftKey,
  type NftRule,
  type NftSet,
  type NftStatement,
  type NftType,
  packetField,
} from "../../lib/netlink/mod.ts";
import { ipv6AddressOf, linkLocalOf, type Reach } from "../../protocol/mod.ts";
import {
  ECHO_ETHER_TYPE,
  ECHO_SENDER_AT,
  ECHO_SOURCES,
  Memo,
  PROBE_SOURCE,
} from "../access/mod.ts";
import { TUNNEL_VNI } from "../gateway/mod.ts";
import type { DesiredGrants, GrantedAddress } from "../round/mod.ts";
import { ICMPV6, IPV6_CHAIN, ipv6Chains } from "./port_ipv6.ts";
import { DISCARD_CHAIN, REFUSE_CHAIN } from "./untracked.ts";

/** The chain that gives the verdict on each packet of a network. */
export const SENDERS_CHAIN = "senders";

/** The set of the hosts of each network. */
export const MEMBERS = "members";

/** Maximum number of pairs of a member and a network whose refused frames are counted. Frames of further ones are dropped, too. */
const MAX_COUNTED = 4096;

/** The headers of UDP and VXLAN, and that of Ethernet. */
const [FRAME_AT, PACKET_AT] = [16, 30];

type RawField = Extract<NftField, { offset: number }>;

/** `nft` can load its own listing of such a field only if the type is an integer. */
function raw(type: NftType, offset: number): RawField {
  return { type, from: "transport", offset };
}

const VNI = packetField.vxlanVni;
const SOURCE_MAC = raw("integer48", FRAME_AT + packetField.etherSaddr.offset);
const SOURCE4 = raw("integer32", PACKET_AT + packetField.ipSaddr.offset);
const SOURCE6 = raw("integer128", PACKET_AT + packetField.ip6Saddr.offset);
const NEXT_HEADER = raw("inet_proto", PACKET_AT + packetField.ip6Nexthdr.offset);
const BEHIND_IPV6_HEADER = raw("inet_proto", PACKET_AT + 40);

const typeIs = (is: number): NftStatement => (
  { field: raw("integer16", FRAME_AT + packetField.etherType.offset), is }
);
const [IS_IPV4, IS_IPV6, IS_ECHO] = [typeIs(ETH_P.ip), typeIs(ETH_P.ipv6), typeIs(ECHO_ETHER_TYPE)];
const REFUSE: NftStatement = { jump: REFUSE_CHAIN };
const DISCARD: NftStatement = { jump: DISCARD_CHAIN };
const INNER = "inner_";
const FIRST_64_BITS = IpAddress.parse("ffff:ffff:ffff:ffff::");
const [UNSPECIFIED, LINK_LOCAL] = [IpAddress.parse("::"), IpAddress.parse("fe80::")];
const NFPROTO: Readonly<Record<IpFamily, number>> = { 4: 2, 6: 10 };

/** A network whose frames are checked. */
export interface GrantingNetwork {
  readonly vni: number;
  readonly grants: DesiredGrants;
  readonly answersEchoes?: true | undefined;
}

/** What only the host's own namespace has. */
export interface PlainPackets {
  /** The outer addresses of the gateways that may use the plain tunnel. */
  readonly tunnelPeers: readonly string[];
  /** Each matches packets that `untracked.ts` counts. */
  readonly untracked: readonly NftRule[];
}

/** What the check adds to the table. */
export interface SenderRules {
  readonly sets: readonly NftSet[];
  readonly chains: readonly NftChain[];
  /** Accepts most honest packets by one lookup. A VNI at the wrong port reaches no device, so it needs no port. */
  readonly shortcut: NftRule;
}

/** The sets that have elements for each address. */
const ADDRESS_SETS = ["senders4", "senders6", "macs", "owned4", "owned6"] as const;
type AddressElements = Readonly<Record<typeof ADDRESS_SETS[number], readonly NftKey[]>>;

/** Matches the outer family. Each rule with an outer address has it, or `nft` cannot load what it lists. */
export function isOfFamily(family: IpFamily): NftStatement {
  return { field: packetField.nfproto, is: NFPROTO[family] };
}

/** The outer source and the VNI. */
export function memberFields(family: IpFamily): readonly RawField[] {
  return [addressField[family].saddr, VNI];
}

/** Counts the refused frames of each member on each network. The kernel adds the elements. */
export function refusedSet(family: IpFamily): NftSet {
  return { ...setOf("refused", memberFields(family), []), maxElements: MAX_COUNTED };
}

/** A set that does not count, for the values of these fields. */
export function setOf(
  name: string,
  fields: readonly RawField[],
  elements: readonly NftKey[],
): NftSet {
  return { name, key: fields.map(({ type }) => type), typeOf: fields, counting: false, elements };
}

/** Plans the check for the hosts of one side. An element that stays is the same object in the next plan. */
export class SenderPlanner {
  readonly #side: Reach["side"];
  readonly #elements = new Memo<AddressElements>();
  readonly #members = new Memo<NftKey>();

  constructor(side: Reach["side"]) {
    this.#side = side;
  }

  /** @param family of the outer packets */
  plan(
    family: IpFamily,
    networks: readonly GrantingNetwork[],
    { tunnelPeers, untracked }: PlainPackets = { tunnelPeers: [], untracked: [] },
  ): SenderRules {
    const outerOf = this.#outerAddresses(family);
    const ofAddress: Record<keyof AddressElements, NftKey[]> = {
      senders4: [],
      senders6: [],
      macs: [],
      owned4: [],
      owned6: [],
    };
    const members = tunnelPeers.flatMap((address): NftKey[] => {
      const outer = outerOf({ side: "near", address });
      return outer === null ? [] : [[outer, TUNNEL_VNI]];
    });
    this.#elements.begin();
    this.#members.begin();
    for (const network of networks) {
      const { vni, grants: { subnet, subnet6, addresses }, answersEchoes } = network;
      const ofNetwork = `${vni} ${subnet} ${subnet6} ${answersEchoes}`;
      const hosts = new Map<string, IpAddress>();
      for (const one of addresses) {
        const outer = outerOf(one.sender);
        const from = outer && one.sender?.address;
        if (outer && from) hosts.set(from, outer);
        const elements = this.#elements.of(
          `${one.ip} ${one.mac} ${from} ${one.isStopped} ${ofNetwork}`,
          () => elementsOf(network, one, outer),
        );
        for (const name of ADDRESS_SETS) ofAddress[name].push(...elements[name]);
      }
      for (const [address, outer] of hosts) {
        members.push(this.#members.of(`${address} ${vni}`, () => [outer, vni]));
      }
    }
    const member = memberFields(family);
    const routes = prefixSets(
      "routes",
      member,
      networks.flatMap(({ vni, grants }) =>
        grants.prefixes.flatMap(({ prefix, sender }) => {
          const outer = outerOf(sender);
          return outer === null ? [] : [{ key: [outer, vni], prefix }];
        })
      ),
    );
    const subnets = prefixSets(
      "subnets",
      [VNI],
      networks.map(({ vni, grants }) => ({ key: [vni], prefix: grants.subnet })),
    );
    return {
      sets: [
        setOf(MEMBERS, member, members),
        setOf("senders4", [...member, SOURCE4], ofAddress.senders4),
        setOf("senders6", [...member, SOURCE6], ofAddress.senders6),
        setOf("macs", [...member, SOURCE_MAC], ofAddress.macs),
        setOf("owned4", [VNI, SOURCE4], ofAddress.owned4),
        setOf("owned6", [VNI, SOURCE6], ofAddress.owned6),
        setOf(
          "with_echoes",
          [VNI],
          networks.flatMap((one) => one.answersEchoes ? [[one.vni]] : []),
        ),
        ...ipv6Sets(networks),
        refusedSet(family),
        ...[...routes, ...subnets].map(({ set }) => set),
      ],
      chains: chainsOf(family, routes, subnets, untracked),
      shortcut: [
        isOfFamily(family),
        { field: packetField.l4proto, is: IPPROTO.udp },
        IS_IPV4,
        { fields: [...member, SOURCE4], in: "senders4" },
        "accept",
      ],
    };
  }

  /** Parses each address once. Null: it is on the other side, or its family would make the whole table fail. */
  #outerAddresses(family: IpFamily): (host: Reach | null) => IpAddress | null {
    const parsed = new Map<string, IpAddress>();
    return (host) => {
      if (host?.side !== this.#side) return null;
      const outer = parsed.get(host.address) ?? IpAddress.parse(host.address);
      parsed.set(host.address, outer);
      return outer.family === family ? outer : null;
    };
  }
}

function elementsOf(
  { vni, grants, answersEchoes }: GrantingNetwork,
  { ip, mac, isStopped }: GrantedAddress,
  outer: IpAddress | null,
): AddressElements {
  const ip4 = Number(IpAddress.parse(ip).value);
  const ip6 = ipv6AddressOf(grants, ip);
  const all6 = (ip6 === undefined ? [] : [ip6, linkLocalOf(mac)]).map((one) =>
    IpAddress.parse(one)
  );
  return {
    senders4: outer === null ? [] : [[outer, vni, ip4]],
    senders6: outer === null ? [] : all6.map((one) => [outer, vni, one]),
    // A stopped endpoint has no forwarding entry. With multicast, the reply to its request would go to all hosts.
    macs: outer === null || isStopped || !answersEchoes ? [] : [[outer, vni, mac]],
    owned4: [[vni, ip4]],
    owned6: all6.map((one) => [vni, one]),
  };
}

/** The IPv4 prefixes of one length. */
interface PrefixSet {
  readonly set: NftSet;
  /** Matches if the frame's source lies in one of them. */
  readonly lookup: NftStatement;
}

/** One hash set for each length. Unlike ranges, their elements change in place. */
function prefixSets(
  name: string,
  fields: readonly RawField[],
  entries: readonly { readonly key: NftKey; readonly prefix: string }[],
): readonly PrefixSet[] {
  const parsed = entries.map(({ key, prefix }) => ({ key, prefix: Cidr.parse(prefix) }));
  const byLength = Map.groupBy(parsed, ({ prefix }) => prefix.prefixLength);
  return [...byLength].sort(([one], [other]) => one - other).map(([length, all]) => {
    const elements = all.map(({ key, prefix }) => [...key, Number(prefix.address.value)]);
    const set = setOf(`${name}${length}`, [...fields, SOURCE4], elements);
    const mask = 2 ** 32 - 2 ** (32 - length);
    const source = length === 32 ? SOURCE4 : { ...SOURCE4, mask };
    return { set, lookup: { fields: [...fields, source], in: set.name } };
  });
}

function ipv6Sets(networks: readonly GrantingNetwork[]): readonly NftSet[] {
  const prefixes = networks.flatMap(({ vni, grants: { subnet6 } }) =>
    subnet6 === undefined ? [] : [{ vni, address: Cidr.parse(subnet6).address }]
  );
  const elements = prefixes.flatMap(({ vni, address }) => [[vni, address], [vni, LINK_LOCAL]]);
  return [
    setOf("with_ipv6", [VNI], prefixes.map(({ vni }) => [vni])),
    setOf("prefixes6", [VNI, SOURCE6], elements),
  ];
}

/** A load beyond the packet's end ends its rule. So only a rule that has read the source accepts. */
function chainsOf(
  family: IpFamily,
  routes: readonly PrefixSet[],
  subnets: readonly PrefixSet[],
  untracked: readonly NftRule[],
): readonly NftChain[] {
  const [isOuter, member] = [isOfFamily(family), memberFields(family)];
  const fromOwner: NftStatement = { jump: "ipv6_headers" };
  const { routerSolicitation, redirect } = ICMPV6;
  const drop: readonly NftRule[] = [...untracked.map((match): NftRule => [...match, "counter"]), [
    "drop",
  ]];
  const chains: Readonly<Record<string, readonly NftRule[]>> = {
    [SENDERS_CHAIN]: [
      [isOuter, IS_IPV6, { fields: [...member, SOURCE6], in: "senders6" }, fromOwner],
      ...routes.map(({ lookup }): NftRule => [isOuter, IS_IPV4, lookup, "accept"]),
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
      ...subnets.map(({ lookup }): NftRule => [IS_IPV4, lookup, "accept"]),
      [IS_IPV6, { fields: [VNI], in: "with_ipv6" }, { jump: "other_ipv6" }],
      [IS_IPV6, DISCARD],
      [REFUSE],
    ],
    echo: [
      ...(["request", "reply", "notice"] as const).map((kind): NftRule => [
        isOuter,
        { field: SOURCE_MAC, is: ECHO_SOURCES[kind] },
        { fields: [...member, raw("integer48", FRAME_AT + ECHO_SENDER_AT[kind])], in: "macs" },
        "accept",
      ]),
      [REFUSE],
    ],
    other_ipv6: [
      // The links of a new balancer report their groups, and multicast carries that here.
      [{ field: SOURCE6, is: UNSPECIFIED }, DISCARD],
      [{ fields: [VNI, SOURCE6], in: "owned6" }, REFUSE],
      [{ fields: [VNI, { ...SOURCE6, mask: FIRST_64_BITS }], in: "prefixes6" }, fromOwner],
      [REFUSE],
    ],
    ipv6_headers: [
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
    [REFUSE_CHAIN]: [[isOuter, { fields: member, countIn: refusedSet(family).name }], ...drop],
    [DISCARD_CHAIN]: drop,
  };
  return [
    ...Object.entries(chains).map(([name, rules]) => ({ name, rules })),
    ...ipv6Chains([], { from: "transport", offset: PACKET_AT, refusal: REFUSE, prefix: INNER }),
  ];
}
