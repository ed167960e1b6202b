/**
 * Which hosts may send packets of plain networks to this one. Forwarded packets are checked, too: NAT would give a
 * container this host's address.
 *
 * One set has all networks. With a rule for each network, packets of the tenth would take 12 % longer.
 * The plain tunnel between the gateways counts as one more network. `untracked.ts` adds to this table.
 *
 * It trusts a packet's source address. Encrypted networks do not need it: an SA proves which host has sent a
 * packet.
 */
import { IpAddress } from "../../base/mod.ts";
import {
  type NftChain,
  type NftRule,
  type NftSet,
  type NftTable,
  packetField,
  RTN_LOCAL,
} from "../../lib/netlink/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { FAR_NAMESPACE } from "../far/mod.ts";
import { type DesiredTunnel, TUNNEL_VNI } from "../gateway/mod.ts";
import { IPPROTO_UDP } from "../ipsec/mod.ts";
import type { Desired, DesiredNetwork } from "../round/mod.ts";
import type { HostFilter } from "./host_filter.ts";
import { type Tracking, untrackingChains, type VxlanPackets } from "./untracked.ts";

/** Its family and name. */
export const VXLAN_TABLE = { family: "inet", name: "agent_vxlan" } as const;

/** Where a packet's source address is. Rules name the family too, or `nft` cannot load what it lists. */
const SOURCES = {
  4: { nfproto: 2, address: packetField.ipSaddr },
  6: { nfproto: 10, address: packetField.ip6Saddr },
} as const;

/** The properties of a network that the table depends on. */
interface FilteredNetwork
  extends Pick<DesiredNetwork, "vni" | "port" | "vtepAddress" | "encryption"> {
  readonly remotes: readonly { readonly vtepAddress: string }[];
}

function asNetwork({ local, port, peers }: DesiredTunnel): FilteredNetwork {
  return {
    vni: TUNNEL_VNI,
    port,
    vtepAddress: local.vtepAddress,
    encryption: null,
    remotes: peers,
  };
}

/** All that this host sends in the clear: its plain networks, and the plain tunnel as one more. */
export function plainNetworksOf({ networks, gateway }: Desired): readonly FilteredNetwork[] {
  return [
    ...networks.filter(({ encryption }) => encryption === null),
    ...gateway.tunnels.filter(({ way }) => way === "plain").map(asNetwork),
  ];
}

/** The parts of the table that not every host has. By default it has neither. */
export interface VxlanOptions {
  readonly tracking?: Tracking;
  /**
   * Whether packets leave only from an address that the host has. Over IPv4 the kernel sees to that. Over IPv6 it goes on
   * sending from a lost address, so a laptop would send its plain networks through the router of a café.
   */
  readonly checksSource?: boolean;
}

/** The table for these networks; null when none of them is plain. Pure. */
export function vxlanTable(
  networks: readonly FilteredNetwork[],
  { tracking = "tracked", checksSource = false }: VxlanOptions = {},
): NftTable | null {
  const plain = networks.filter(({ encryption }) => encryption === null);
  const [first] = plain;
  if (first === undefined) return null;
  // A host has one VTEP address for all its networks.
  const { family } = IpAddress.parse(first.vtepAddress);
  const { nfproto, address } = SOURCES[family];
  const fields = [address, packetField.vxlanVni];
  const members: NftSet = {
    name: "members",
    key: fields.map(({ type }) => type),
    typeOf: fields,
    counting: false,
    elements: plain.flatMap(({ vni, remotes }) =>
      [...new Set(remotes.map(({ vtepAddress }) => vtepAddress))]
        .map((vtepAddress) => IpAddress.parse(vtepAddress))
        // One element of a different family would make the whole table fail.
        .filter((peer) => peer.family === family).map((peer) => [peer, vni])
    ),
  };
  const vni = [packetField.vxlanVni];
  const own: NftSet = {
    name: "networks",
    key: vni.map(({ type }) => type),
    typeOf: vni,
    counting: false,
    elements: plain.map((network) => [network.vni]),
  };
  const packets = [...new Set(plain.map(({ port }) => port))].map((port): VxlanPackets => {
    const toPort = [
      { field: packetField.l4proto, is: IPPROTO_UDP },
      { field: packetField.thDport, is: port },
    ];
    const isIp = { field: packetField.nfproto, is: nfproto };
    const fromMember = [isIp, ...toPort, { fields, in: members.name }];
    return { port, toPort, fromMember, ofOwnNetwork: [...toPort, { fields: vni, in: own.name }] };
  });
  const rulesWith = (refused: "toPort" | "ofOwnNetwork") =>
    packets.flatMap((one): NftRule[] => [[...one.fromMember, "accept"], [...one[refused], "drop"]]);
  const chains: NftChain[] = [
    { ...HOOKS.host.vxlanInput, rules: rulesWith("toPort") },
    { ...HOOKS.host.vxlanForward, rules: rulesWith("ofOwnNetwork") },
  ];
  if (checksSource && family === 6) {
    const isLost = { field: packetField.fibSaddrType, isNot: RTN_LOCAL };
    const rules = packets.map(({ ofOwnNetwork }): NftRule => [...ofOwnNetwork, isLost, "drop"]);
    chains.push({ ...HOOKS.host.ownSource, rules });
  }
  if (tracking === "untracked") chains.push(...untrackingChains(family, packets));
  return { ...VXLAN_TABLE, sets: [members, own], chains };
}

/** Plain networks take packets from their members only. */
export function vxlanFilter(options: () => VxlanOptions): HostFilter {
  return {
    table: VXLAN_TABLE,
    title: "the filter of plain networks' packets",
    build: (desired) => vxlanTable(plainNetworksOf(desired), options()),
    guards: (_endpoint, { encryption }) => encryption === null,
  };
}

/**
 * The same between sites, where the source address is proved by an SA. All members are on the tunnel, so its packets pass:
 * the table drops only those of this host's networks.
 */
export const FAR_VXLAN_FILTER: HostFilter = {
  table: VXLAN_TABLE,
  where: FAR_NAMESPACE,
  title: "the filter of plain networks' packets from other sites",
  build: ({ networks }) => {
    const table = vxlanTable(
      networks.flatMap(({ vni, encryption, far }) =>
        far === undefined ? [] : [{ vni, encryption, ...far }]
      ),
    );
    const rules = table?.chains.find(({ hook }) => hook === "forward")?.rules ?? [];
    return table && { ...table, chains: [{ ...HOOKS.host.vxlanInput, rules }] };
  },
  guards: () => false,
};
