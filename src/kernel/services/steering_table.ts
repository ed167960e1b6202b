/**
 * The table in a network's sandbox that hands frames to the balancer. It keeps no state, so the bridge needs no conntrack.
 *
 * It cannot tell a replica's answer for a virtual IP from one for the replica's own address. So this host's direct connections to
 * a service's port pass the balancer too, in both directions. Its conntrack then also keeps two connections apart that have
 * the same source port and end at the same replica.
 */
import {
  addressField,
  ETH_P,
  IPPROTO,
  type NftChain,
  type NftKey,
  type NftRule,
  type NftSet,
  type NftStatement,
  type NftTable,
  type NftType,
  packetField,
} from "../../lib/netlink/mod.ts";
import { HOOKS } from "../access/mod.ts";
import {
  AT_FRONT,
  type BalancerFamily,
  type DesiredBalancer,
  DETOUR_DEVICES,
  familiesOf,
  OWN_DEVICES,
} from "../round/mod.ts";
import { BACK, FRONT, SERVICES_TABLE } from "./names.ts";
import { rangesOf, singlePorts } from "./port_ranges.ts";

/** Identifies the table. */
export const STEERING_TABLE = { family: "bridge", name: SERVICES_TABLE } as const;

const { etherDaddr, iif, l4proto, metaMark, metaProtocol, thDport, thSport } = packetField;

const IS_UNICAST: NftStatement = {
  field: { ...etherDaddr, type: "integer16", mask: 0x0100 },
  is: 0,
};
const IS_TO_CLIENT: NftStatement = { fields: [etherDaddr], in: "clients" };

/** Packets that belong to a connection and do not show its ports. RFC 791, 3.1; RFC 792; RFC 8200, 4.5; RFC 4443, 2.1. */
const PORTLESS: Readonly<Record<4 | 6, { readonly fragment: NftRule; readonly error: NftRule }>> = {
  4: {
    fragment: [{ field: packetField.ipFragOff, hasAnyOf: 0x3fff }],
    error: [{ field: l4proto, is: IPPROTO.icmp }, { field: packetField.icmpType, is: 3 }],
  },
  6: {
    fragment: [{ field: packetField.ip6Nexthdr, is: 44 }],
    error: [{ field: l4proto, is: IPPROTO.icmpv6 }, { field: packetField.icmpv6Type, below: 128 }],
  },
};

const UNJUDGED: NftRule = ["notrack", { set: metaMark, to: AT_FRONT }, "accept"];

/** The table for a balancer. Pure. */
export function steeringTable(balancer: DesiredBalancer): NftTable {
  const families = familiesOf(balancer);
  const byFamily = (chain: string) =>
    families.map(({ version }): NftRule => [
      { field: metaProtocol, is: version === 4 ? ETH_P.ip : ETH_P.ipv6 },
      { jump: `${chain}${version}` },
    ]);
  // Each frame of the network passes these, so it meets only the rules for its kind of port.
  const rules: readonly NftRule[] = [
    [{ field: iif, is: BACK.index }, IS_UNICAST, "accept"],
    [{ field: iif, is: FRONT.index }, IS_UNICAST, ...UNJUDGED],
    // Otherwise a peer could have this host pass a frame from a different site on in the clear.
    [{ field: etherDaddr, is: balancer.frontMac }, "drop"],
    ...[OWN_DEVICES, ...balancer.switchover ? [DETOUR_DEVICES] : []].flatMap((
      { near, far },
    ) => [near.index, far.index]).map((
      is,
    ): NftRule => [{ field: iif, is }, { jump: "from_peer" }]),
    // The balancer asks for no neighbour. So it reaches only those that the agent has given it.
    ...[FRONT, BACK].map(({ index }): NftRule => [{ field: iif, is: index }, "drop"]),
    ...byFamily("from_here"),
  ];
  return {
    ...STEERING_TABLE,
    sets: [
      setOf("clients", ["ether_addr"], balancer.clients.map(({ mac }) => [mac])),
      ...families.flatMap(setsOf),
      ...balancer.keepers
        ? [setOf("keepers_via", ["ether_addr"], balancer.keepers.map(({ via }) => [via.mac]))]
        : [],
    ],
    chains: [{ ...HOOKS.network.services, rules }, {
      name: "from_peer",
      rules: [...byFamily("answers"), ["accept"]],
    }, ...families.flatMap((family) => steer(balancer, family))],
  };
}

/** A set that does not count, and has each element once. */
export function setOf(name: string, key: readonly NftType[], elements: readonly NftKey[]): NftSet {
  const distinct = new Map(elements.map((element) => [element.join(" "), element]));
  return { name, key, counting: false, elements: [...distinct.values()] };
}

function steer(
  { frontMac, backMac, keepers }: DesiredBalancer,
  { version, services }: BalancerFamily,
): readonly NftChain[] {
  const { saddr, daddr } = addressField[version];
  const { fragment, error } = PORTLESS[version];
  const [replicas, ports] = [`replicas${version}`, `ports${version}`];
  const toFront: NftRule = [{ rewrite: etherDaddr, to: frontMac }, ...UNJUDGED];
  const toBack: NftRule = [IS_TO_CLIENT, { rewrite: etherDaddr, to: backMac }, "accept"];
  const ranges = rangesOf(services);
  // A router on the way to a fixed address sends its errors from an address of its own.
  const hasRouted = services.some(({ isIpv4Only }) => isIpv4Only);
  const fromReplica: NftStatement = { fields: [saddr], in: replicas };
  return [{
    name: `from_here${version}`,
    rules: [
      [{ fields: [daddr], in: `virtual${version}` }, ...toFront],
      // An answer to a client of a published port: see `answer_routes.ts`.
      ...keepers ? [[{ fields: [etherDaddr], in: "keepers_via" }, ...toFront]] : [],
      [IS_TO_CLIENT, { jump: `answers${version}` }],
      [{ fields: [daddr, l4proto, thDport], in: ports }, ...toFront],
      ...ranges.map(({ name, matches }): NftRule => [
        ...matches("thDport"),
        { fields: [daddr], in: `${replicas}_${name}` },
        ...toFront,
      ]),
      [...fragment, { fields: [daddr], in: replicas }, ...toFront],
    ],
  }, {
    name: `answers${version}`,
    rules: [
      [{ fields: [saddr, l4proto, thSport], in: ports }, ...toBack],
      ...ranges.map(({ name, matches }): NftRule => [
        ...matches("thSport"),
        { fields: [saddr], in: `${replicas}_${name}` },
        ...toBack,
      ]),
      [...fragment, fromReplica, ...toBack],
      [...error, ...hasRouted ? [] : [fromReplica], ...toBack],
    ],
  }];
}

function setsOf({ version, addressType, services, addressOf }: BalancerFamily): readonly NftSet[] {
  const served = services.flatMap(({ replicas, ports }) =>
    replicas.flatMap(({ ip }) =>
      singlePorts(ports).map((
        { protocol, port, targetPort = port },
      ) => [addressOf(ip), IPPROTO[protocol], targetPort])
    )
  );
  const replicasOf = (some: typeof services): readonly NftKey[] =>
    some.flatMap(({ replicas }) => replicas.map(({ ip }) => [addressOf(ip)]));
  return [
    setOf(`virtual${version}`, [addressType], services.map(({ ip }) => [addressOf(ip)])),
    setOf(`replicas${version}`, [addressType], replicasOf(services)),
    setOf(`ports${version}`, [addressType, "inet_proto", "inet_service"], served),
    ...rangesOf(services).map((range) =>
      setOf(`replicas${version}_${range.name}`, [addressType], replicasOf(range.services))
    ),
  ];
}
