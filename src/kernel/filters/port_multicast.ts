/**
 * The limit on a workload's multicast and broadcast. On a network that carries them, the table of each port has two more
 * chains. They see what port security has accepted.
 *
 * ARP and neighbour solicitations are exempt, so a workload at its limit still finds its peers. They never leave the host.
 */
import {
  type Connection,
  dumpNftCounters,
  ETH_P,
  IPPROTO,
  type NftChain,
  type NftRule,
  type NftTableId,
  packetField,
} from "../../lib/netlink/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { ICMPV6 } from "./port_ipv6.ts";

const LIMITING = "to_group";

const BROADCAST = "ff:ff:ff:ff:ff:ff";
const GROUP_BIT = "01:00:00:00:00:00";
const IS_TO_GROUP = { field: { ...packetField.etherDaddr, mask: GROUP_BIT }, is: GROUP_BIT };

/**
 * Only what the VXLAN device answers or drops (`vxlan_xmit`): no extension header, type 135 with code 0, and a whole
 * target address. It would copy any other solicitation to all hosts. A load beyond the packet's end ends the rule.
 */
const IS_SOLICITATION: NftRule = [
  { field: packetField.etherType, is: ETH_P.ipv6 },
  { field: packetField.ip6Nexthdr, is: IPPROTO.icmpv6 },
  {
    field: { type: "integer16", from: "network", offset: 40 },
    is: ICMPV6.neighbourSolicitation << 8,
  },
  { field: { type: "integer16", from: "network", offset: 62 }, within: [0, 0xffff] },
];

/**
 * The chains that limit a port to this rate. Pure.
 *
 * @param packetsPerSecond null: no multicast. That is for a bridge which floods it only for the sake of solicitations.
 */
export function multicastChains(
  port: string,
  packetsPerSecond: number | null,
): readonly NftChain[] {
  return [{
    ...HOOKS.network.portMulticast,
    device: port,
    rules: [[IS_TO_GROUP, { jump: LIMITING }]],
  }, {
    name: LIMITING,
    rules: [
      [{ field: packetField.etherType, is: ETH_P.arp }, "accept"],
      [...IS_SOLICITATION, "accept"],
      packetsPerSecond === null
        ? [{ field: packetField.etherDaddr, isNot: BROADCAST }, "drop"]
        : [{ overPacketsPerSecond: packetsPerSecond }, "counter", "drop"],
    ],
  }];
}

/** Number of packets that a port's table has dropped for their rate. @throws {NetlinkError} */
export function countOverRate(connection: Connection, table: NftTableId): bigint {
  return connection.dump(dumpNftCounters(table, LIMITING)).flat()[0]?.packets ?? 0n;
}
