/**
 * The tables that hold each attached container to the addresses that Docker gave it on `docker_gwbridge`. Pure.
 *
 * | a port                             | may send                                              |
 * |------------------------------------|-------------------------------------------------------|
 * | with known addresses               | from those, and from prefixes that the host routes there |
 * | whose addresses are not known yet  | anything that claims no known address                 |
 * | of a container that is not attached | anything                                             |
 *
 * Docker tells no driver of a port, so a new one could be anybody's. While an attached container starts, every veth therefore
 * counts as the second kind. It is not so all the time, because Docker reuses addresses while the agent is stopped. The kernel
 * ends that wait by itself: the agent may be killed during it, and 0.7.0, to which the host may fall back, leaves these tables alone.
 *
 * Unlike the border's tables, these fail open: without them, every frame passes.
 */
import { type Cidr, type IpAddress, type IpFamily, type MacText } from "../../base/mod.ts";
import {
  addExpiringNftElements,
  addNftElements,
  addressField,
  deleteNftElements,
  ETH_P,
  IPPROTO,
  type NftChain,
  type NftField,
  type NftKey,
  type NftRule,
  type NftSet,
  type NftSetId,
  type NftStatement,
  type NftTable,
  type NftTableId,
  packetField,
  type Request,
} from "../../lib/netlink/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { ICMPV6, IPV6_CHAIN, ipv6Chains } from "../filters/mod.ts";

export const SENDERS_TABLE: NftTableId = { family: "bridge", name: "agent_docker" };

/**
 * A frame for a reserved group of IEEE 802.1D, such as LLDP's, skips the bridge's hooks (`br_handle_frame`). The host receives it
 * from the port itself, whatever it contains, and this table drops it there.
 */
export const BYPASS_TABLE: NftTableId = { ...SENDERS_TABLE, family: "inet" };

/** The addresses of each port. A restarted agent reads them back. */
export const PORT_ADDRESSES: Readonly<Record<IpFamily, NftSetId>> = {
  4: { name: "senders", key: ["ifname", "ether_addr", "ipv4_addr"] },
  6: { name: "senders6", key: ["ifname", "ether_addr", "ipv6_addr"] },
};

/** A port with the addresses that Docker gave its container. */
export interface CheckedPort {
  readonly name: string;
  readonly mac: MacText;
  readonly addresses: readonly IpAddress[];
}

/** A route of the host through a container, such as to the clients of a VPN server. */
export interface BridgeRoute {
  readonly prefix: Cidr;
  readonly via: IpAddress;
}

/** What the tables are made from. */
export interface BridgeSenders {
  readonly checked: readonly CheckedPort[];
  /** The names of the ports of attached containers whose addresses are not known yet. */
  readonly unverified: readonly string[];
  /** The bridge's own addresses. */
  readonly gateways: readonly IpAddress[];
  readonly routes: readonly BridgeRoute[];
  /**
   * Whether to drop all frames between such a port and any other. Only for a kernel without `br_netfilter`: that module
   * bridges a connection to a neighbour's published port, which is otherwise routed.
   */
  readonly isolatesPorts?: boolean;
}

const { arpSaddrEther, arpSaddrIp, etherDaddr, etherSaddr, etherType } = packetField;
const { iifname, ip6Nexthdr, ip6Saddr, metaProtocol, oifname } = packetField;

const FAMILIES = [4, 6] as const;
const ETHER_TYPES = { 4: ETH_P.ip, 6: ETH_P.ipv6 } as const;
/** 802.1Q and 802.1ad. */
const VLAN_TYPES = [0x8100, 0x88a8];

const [CHECKED, UNVERIFIED, ADVERTISED] = ["checked", "unverified", "advertised"];
const [TAKEN_MACS, TAKEN] = ["taken_macs", { 4: "taken", 6: "taken6" }];
/** A copy of the set `taken6`. `nft` would not load a rule that looks up raw bytes in a set of addresses. */
const TAKEN_TARGETS = "taken_targets";
const [FROM_CHECKED, FROM_CHECKED6, TO_CHECKED] = ["from_checked", "from_checked6", "to_checked"];
const [CLAIMS, PORTS] = ["claims", "ports"];

/** Has the protocols in which a frame can claim an address, but only until the wait for a port ends. */
const WAITING: NftSet = {
  name: "waiting",
  key: [metaProtocol.type],
  counting: false,
  isExpiring: true,
  elements: [],
};

/** `iifname "veth*"`: only the first four bytes of the name are compared. */
const FROM_VETH: NftStatement = { field: { ...iifname, type: "integer32" }, is: 0x76657468 };
const TO_GROUP: NftStatement = {
  field: { ...etherDaddr, mask: "01:00:00:00:00:00" },
  is: "01:00:00:00:00:00",
};
const IS_ARP: NftStatement = { field: etherType, is: ETH_P.arp };
const IS_ADVERTISEMENT: NftRule = [
  { field: ip6Nexthdr, is: IPPROTO.icmpv6 },
  {
    field: { type: "icmpv6_type", from: "network", offset: 40 },
    is: ICMPV6.neighbourAdvertisement,
  },
];
const IPV6_READING = { from: "network", offset: 0, refusal: "drop", prefix: "sent_" } as const;
/** The address that a neighbour advertisement is about. */
const TARGET = { type: "integer128", from: "network", offset: 48 } as const satisfies NftField;

/** None while no attached container has a port. */
export function planSendersTables(senders: BridgeSenders): readonly NftTable[] {
  const { checked, unverified } = senders;
  const ports = [...checked.map(({ name }) => name), ...unverified];
  if (ports.length === 0) return [];
  const fromPort: readonly NftRule[] = [
    [{ fields: [iifname], in: CHECKED }, { jump: FROM_CHECKED }],
    [{ fields: [iifname], in: UNVERIFIED }, { jump: CLAIMS }],
    // The rule stays while its set is empty. Otherwise each start of a container would rewrite all rules twice.
    [FROM_VETH, { fields: [metaProtocol], in: WAITING.name }, { jump: CLAIMS }],
  ];
  return [{
    ...SENDERS_TABLE,
    sets: [...planSets(senders), WAITING],
    chains: [
      { ...HOOKS.docker.fromPort, rules: fromPort },
      {
        ...HOOKS.docker.toPort,
        rules: [[{ fields: [oifname], in: CHECKED }, { jump: TO_CHECKED }]],
      },
      ...senders.isolatesPorts ? [ISOLATION_CHAIN] : [],
      ...planChecks(senders),
      CLAIMS_CHAIN,
      ...ipv6Chains([], IPV6_READING),
    ],
  }, {
    ...BYPASS_TABLE,
    sets: [set({ name: PORTS, key: ["ifname"] }, ports.map((name) => [name]))],
    chains: [{ ...HOOKS.docker.pastBridge, rules: [[{ fields: [iifname], in: PORTS }, "drop"]] }],
  }];
}

/** One transaction that makes the table expect a port for this long. A time of 0 or less ends the wait. */
export function planWait(remainingMs: number): readonly Request[] {
  const keys = [ETH_P.ip, ETH_P.ipv6, ETH_P.arp, ...VLAN_TYPES].map((type) => [type]);
  const renewed = remainingMs > 0 ? keys.map((key) => ({ key, remainingMs })) : [];
  return [
    // An element keeps its timeout on older kernels, and deleting a missing one would fail the transaction.
    ...addNftElements(SENDERS_TABLE, WAITING, keys),
    ...deleteNftElements(SENDERS_TABLE, WAITING, keys),
    ...addExpiringNftElements(SENDERS_TABLE, WAITING, renewed),
  ];
}

function set(id: NftSetId, elements: readonly NftKey[]): NftSet {
  return { ...id, counting: false, elements };
}

function planSets({ checked, unverified, gateways }: BridgeSenders): readonly NftSet[] {
  const of = (family: IpFamily, all: readonly IpAddress[]) =>
    all.filter((one) => one.family === family);
  const taken = [...gateways, ...checked.flatMap(({ addresses }) => addresses)];
  const advertised = checked.map(({ addresses }) => of(6, addresses))
    .flatMap((own) => own.flatMap((source) => own.map((target) => [source, target])));
  return [
    set({ name: CHECKED, key: ["ifname"] }, checked.map(({ name }) => [name])),
    set({ name: UNVERIFIED, key: ["ifname"] }, unverified.map((name) => [name])),
    set({ name: TAKEN_MACS, key: ["ether_addr"] }, checked.map(({ mac }) => [mac])),
    ...FAMILIES.flatMap((family) => [
      set(
        PORT_ADDRESSES[family],
        checked.flatMap(({ name, mac, addresses }) =>
          of(family, addresses).map((address) => [name, mac, address])
        ),
      ),
      set(
        { name: TAKEN[family], key: [addressField[family].saddr.type] },
        of(family, taken).map((address) => [address]),
      ),
    ]),
    {
      ...set({ name: TAKEN_TARGETS, key: [TARGET.type] }, of(6, taken).map((address) => [address])),
      typeOf: [TARGET],
    },
    {
      ...set({ name: ADVERTISED, key: [ip6Saddr.type, TARGET.type] }, advertised),
      typeOf: [ip6Saddr, TARGET],
    },
  ];
}

/** Each chain gives a verdict. `ether type` matches no frame with a VLAN tag, so none passes. */
function planChecks({ checked, routes }: BridgeSenders): readonly NftChain[] {
  const is = (family: IpFamily): NftStatement => ({ field: etherType, is: ETHER_TYPES[family] });
  const own = (family: IpFamily, ...fields: readonly NftField[]): NftStatement => (
    { fields, in: PORT_ADDRESSES[family].name }
  );
  const pass = { 4: "accept", 6: { jump: FROM_CHECKED6 } } as const;
  const routed = routes.flatMap(({ prefix, via }) =>
    checked.filter(({ addresses }) => addresses.some((one) => `${one}` === `${via}`))
      .map((port) => ({ ...port, prefix, family: prefix.family }))
  );
  return [
    {
      name: FROM_CHECKED,
      rules: [
        ...FAMILIES.map((family): NftRule => [
          is(family),
          own(family, iifname, etherSaddr, addressField[family].saddr),
          pass[family],
        ]),
        [
          IS_ARP,
          own(4, iifname, etherSaddr, arpSaddrIp),
          own(4, iifname, arpSaddrEther, arpSaddrIp),
          "accept",
        ],
        ...routed.map(({ name, mac, prefix, family }): NftRule => [
          { field: iifname, is: name },
          { field: etherSaddr, is: mac },
          is(family),
          { field: addressField[family].saddr, is: prefix },
          { jump: `routed${family}` },
        ]),
        ["drop"],
      ],
    },
    {
      name: FROM_CHECKED6,
      rules: [
        [is(6), ...IS_ADVERTISEMENT, { fields: [ip6Saddr, TARGET], in: ADVERTISED }, "accept"],
        [{ jump: IPV6_READING.prefix + IPV6_CHAIN }],
      ],
    },
    {
      // A bridge floods a frame whose destination it has forgotten.
      name: TO_CHECKED,
      rules: [
        ...FAMILIES.map((family): NftRule => [
          is(family),
          own(family, oifname, etherDaddr, addressField[family].daddr),
          "accept",
        ]),
        [IS_ARP, "accept"],
        [TO_GROUP, "accept"],
        ...routed.map(({ name, mac, prefix, family }): NftRule => [
          { field: oifname, is: name },
          { field: etherDaddr, is: mac },
          is(family),
          { field: addressField[family].daddr, is: prefix },
          "accept",
        ]),
        ["drop"],
      ],
    },
    ...FAMILIES.map((family): NftChain => ({
      // A route may be as wide as a default route, and still gives no right to a neighbour's address.
      name: `routed${family}`,
      rules: [
        [is(family), { fields: [addressField[family].saddr], in: TAKEN[family] }, "drop"],
        [pass[family]],
      ],
    })),
  ];
}

const ISOLATION_CHAIN: NftChain = {
  ...HOOKS.docker.betweenPorts,
  rules: [iifname, oifname].flatMap((port) =>
    [CHECKED, UNVERIFIED].map((name): NftRule => [{ fields: [port], in: name }, "drop"])
  ),
};

/** Drops what claims a known address. `meta protocol` looks behind one VLAN tag, and a second one could hide anything. */
const CLAIMS_CHAIN: NftChain = {
  name: CLAIMS,
  rules: [
    [{ fields: [etherSaddr], in: TAKEN_MACS }, "drop"],
    ...FAMILIES.map((family): NftRule => [
      { field: metaProtocol, is: ETHER_TYPES[family] },
      { fields: [addressField[family].saddr], in: TAKEN[family] },
      "drop",
    ]),
    [{ field: metaProtocol, is: ETH_P.arp }, { fields: [arpSaddrIp], in: TAKEN[4] }, "drop"],
    [
      { field: metaProtocol, is: ETH_P.ipv6 },
      ...IS_ADVERTISEMENT,
      { fields: [TARGET], in: TAKEN_TARGETS },
      "drop",
    ],
    ...VLAN_TYPES.map((is): NftRule => [{ field: metaProtocol, is }, "drop"]),
  ],
};
