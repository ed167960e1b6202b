/**
 * Which hosts may send the packets of networks to this one. `senders.ts` has the check of each frame, and `untracked.ts` adds to this
 * table, too. Forwarded packets of plain networks are checked as well: NAT would give a container this host's address.
 *
 * Each set has all networks. With a rule for each network, packets of the tenth would take 12 % longer.
 * The plain tunnel between the gateways counts as one more network.
 *
 * For a plain network within a site, it trusts the outer source address. Everywhere else, an SA proves it.
 */
import { IpAddress, type Table, tableOf, walk } from "../../base/mod.ts";
import {
  type Connection,
  dumpNftElements,
  IPPROTO,
  isOfFamily,
  type NftChain,
  type NftRule,
  type NftSet,
  type NftTable,
  packetField,
  RTN_LOCAL,
} from "../../lib/netlink/mod.ts";
import type { Reach } from "../../protocol/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { FAR_NAMESPACE } from "../far/mod.ts";
import { type DesiredTunnel, TUNNEL_VNI } from "../gateway/mod.ts";
import type { Desired, DesiredNetwork } from "../round/mod.ts";
import type { HostFilter } from "./host_filter.ts";
import type { GrantingNetwork } from "./sender_elements.ts";
import { refusedSet, SenderPlanner, setOfFields } from "./sender_sets.ts";
import { memberFields, MEMBERS, SENDERS_CHAIN, shortcutRule } from "./senders.ts";
import { type Tracking, untrackingChains, type VxlanPackets } from "./untracked.ts";

/** Its family and name. */
export const VXLAN_TABLE = { family: "inet", name: "agent_vxlan" } as const;

const IS_UDP = { field: packetField.l4proto, is: IPPROTO.udp };

/** A plain network, or the plain tunnel. */
interface PlainNetwork extends Pick<DesiredNetwork, "vni" | "port" | "vtepAddress" | "encryption"> {
  readonly remotes: Table<{ readonly vtepAddress: string }>;
}

/** The properties of a network that the table depends on. */
type FilteredNetwork = PlainNetwork & GrantingNetwork;

function asNetwork({ local, port, peers }: DesiredTunnel): PlainNetwork {
  return {
    vni: TUNNEL_VNI,
    port,
    vtepAddress: local.vtepAddress,
    encryption: null,
    remotes: tableOf(peers),
  };
}

/** All that this host sends in the clear: its plain networks, and the plain tunnel as one more. */
export function plainNetworksOf({ networks, gateway }: Desired): readonly PlainNetwork[] {
  return [
    ...onTheWire(networks).filter(({ encryption }) => encryption === null),
    ...plainTunnelsOf(gateway),
  ];
}

/** During a switchover, a network has two ports and two VNIs. So the table has it twice, with the same grants. */
function onTheWire(networks: readonly DesiredNetwork[]): readonly DesiredNetwork[] {
  return networks.flatMap((one) =>
    one.switchover === undefined ? [one] : [
      { ...one, encryption: null, port: one.switchover.plainPort },
      { ...one, vni: one.switchover.vni },
    ]
  );
}

function plainTunnelsOf({ tunnels }: Desired["gateway"]): readonly PlainNetwork[] {
  return tunnels.filter(({ way }) => way === "plain").map(asNetwork);
}

/** The parts of the table that not every host has. By default it has none. */
export interface VxlanOptions {
  /** The plain tunnel between the gateways, if there is one. Its peers have no grants. */
  readonly tunnels?: readonly PlainNetwork[];
  readonly tracking?: Tracking;
  /**
   * Whether packets leave only from an address that the host has. Over IPv4 the kernel sees to that. Over IPv6 it goes on
   * sending from a lost address, so a laptop would send its plain networks through the router of a café.
   */
  readonly checksSource?: boolean;
}

/** The host's table for these networks; null without any, and without a tunnel. */
export function vxlanTable(
  networks: readonly FilteredNetwork[],
  { tunnels = [], tracking = "tracked", checksSource = false }: VxlanOptions = {},
  check: SenderPlanner = new SenderPlanner("near"),
): NftTable | null {
  const plain = [...networks.filter(({ encryption }) => encryption === null), ...tunnels];
  const first = plain[0] ?? networks[0];
  if (first === undefined) return null;
  // A host has one VTEP address for all its networks.
  const { family } = IpAddress.parse(first.vtepAddress);
  const own = setOfFields("networks", [packetField.vxlanVni], plain.map(({ vni }) => [vni]));
  const packets = [...new Set(plain.map(({ port }) => port))].map((port): VxlanPackets => {
    const toPort = [IS_UDP, { field: packetField.thDport, is: port }];
    const fromMember = [isOfFamily(family), ...toPort, {
      fields: memberFields(family),
      in: MEMBERS,
    }];
    const ofOwnNetwork = [...toPort, { fields: [packetField.vxlanVni], in: own.name }];
    return { port, toPort, fromMember, ofOwnNetwork };
  });
  const senders = check.plan(family, networks, {
    tunnelPeers: tunnels.flatMap(({ remotes }) => walk(remotes).map((one) => one.vtepAddress)),
    untracked: tracking === "untracked" ? packets.map(({ toPort }) => toPort) : [],
  });
  const inEsp = checkInEsp(networks.filter(({ encryption }) => encryption !== null));
  const input = packets.map(({ toPort }): NftRule => [...toPort, { jump: SENDERS_CHAIN }]);
  const chains: NftChain[] = [
    { ...HOOKS.host.vxlanInput, rules: [shortcutRule(family), ...input, ...inEsp.rules] },
  ];
  if (plain.length > 0) {
    const forward = packets.flatMap(({ fromMember, ofOwnNetwork }): NftRule[] => [
      [...fromMember, "accept"],
      [...ofOwnNetwork, "drop"],
    ]);
    chains.push({ ...HOOKS.host.vxlanForward, rules: forward });
    if (checksSource && family === 6) {
      const isLost = { field: packetField.fibSaddrType, isNot: RTN_LOCAL };
      const rules = packets.map(({ ofOwnNetwork }): NftRule => [...ofOwnNetwork, isLost, "drop"]);
      chains.push({ ...HOOKS.host.ownSource, rules });
    }
    if (tracking === "untracked") chains.push(...untrackingChains(family, packets));
  }
  return {
    ...VXLAN_TABLE,
    sets: [...senders.sets, own, ...inEsp.sets],
    chains: [...chains, ...senders.chains],
  };
}

/**
 * Has the packets checked that came in ESP to these ports. `agent_guard` drops the others, and counts them. Between sites, the
 * tunnel shares its port with plain networks, and all members of the cluster are on it.
 */
function checkInEsp(
  networks: readonly { readonly port: number }[],
): { readonly sets: readonly NftSet[]; readonly rules: readonly NftRule[] } {
  if (networks.length === 0) return { sets: [], rules: [] };
  const elements = networks.map(({ port }) => [port]);
  const ports: NftSet = { name: "in_esp", key: ["inet_service"], counting: false, elements };
  const rule: NftRule = [
    { field: packetField.metaIpsec, is: 1 },
    IS_UDP,
    { fields: [packetField.thDport], in: ports.name },
    { field: packetField.vxlanVni, isNot: TUNNEL_VNI },
    { jump: SENDERS_CHAIN },
  ];
  return { sets: [ports], rules: [rule] };
}

/** The filter for the hosts of this site. */
export function vxlanFilter(
  options: () => Omit<VxlanOptions, "tunnels"> & {
    /** False: the kernel cannot tell whether a packet came in ESP. */
    readonly seesEsp: boolean;
  },
): HostFilter {
  const kept = new SenderPlanner("near");
  return {
    table: VXLAN_TABLE,
    title: "the filter for packets from other hosts",
    build: ({ networks, gateway }, how) => {
      const check = how === "anew" ? new SenderPlanner("near") : kept;
      const { seesEsp, ...rest } = options();
      const checked = onTheWire(networks).filter(({ encryption }) =>
        seesEsp || encryption === null
      );
      return vxlanTable(checked, { ...rest, tunnels: plainTunnelsOf(gateway) }, check);
    },
    guards: () => true,
  };
}

/** The same between sites. It has the ports of all keys, so it also holds while a network's last peer there goes. */
export function farVxlanFilter(): HostFilter {
  const kept = new SenderPlanner("far");
  return {
    table: VXLAN_TABLE,
    where: FAR_NAMESPACE,
    title: "the filter for packets from other sites",
    build: ({ networks, far }, how) => {
      if (far === undefined || networks.length === 0) return null;
      const check = how === "anew" ? new SenderPlanner("far") : kept;
      const { sets, chains } = check.plan(4, onTheWire(networks));
      const inEsp = checkInEsp(far.networks);
      return {
        ...VXLAN_TABLE,
        sets: [...sets, ...inEsp.sets],
        chains: [{ ...HOOKS.host.vxlanInput, rules: [shortcutRule(4), ...inEsp.rules] }, ...chains],
      };
    },
    guards: () => false,
  };
}

/** What the kernel has counted for one outer address on one network. */
export interface RefusalCount extends Reach {
  readonly vni: number;
  readonly frames: number;
}

/** Reads how many frames the table of one side has refused. @throws {NetlinkError} when there is no table */
export function readRefusals(
  connection: Connection,
  { side, address: own }: Reach,
): readonly RefusalCount[] {
  const dump = dumpNftElements(VXLAN_TABLE, refusedSet(IpAddress.parse(own).family));
  return connection.dump(dump).flat().map(({ key: [address, vni], packets }) => (
    { side, address: `${address}`, vni: Number(vni), frames: Number(packets) }
  ));
}
