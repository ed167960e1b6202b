/**
 * Port security: a workload can send only with its own addresses. Each port of a sandbox's bridge that leads to a
 * workload has an nftables table of its own for that. `nft list ruleset` shows it in the sandbox, with numbers in
 * the place of some names:
 *
 * ```
 * table netdev epabcdefghijklm {                             # named like the port
 *   chain ingress {
 *     type filter hook ingress device "epabcdefghijklm" priority 0
 *     ether type ip ether saddr 02:… ip saddr 10.64.0.2 accept
 *     ether type arp ether saddr 02:… arp saddr ether 02:… arp saddr ip 10.64.0.2 accept
 *     ether type ip ip saddr != 0.0.0.0 counter              # a foreign source address
 *     ether type arp arp saddr ip != 0.0.0.0 counter         # DHCP, IGMP and probes of ARP send from 0.0.0.0
 *     drop
 *   }
 * }
 * ```
 *
 * So each frame of a workload is checked once, when it comes in. Frames of other hosts are not checked, because
 * these hosts have done the same. A port goes up only after its table is installed.
 *
 * Everything except IPv4 and ARP is dropped too: router advertisements, VLAN tags, and forged copies of the
 * frames with which hosts check each other.
 */
import { formatMac, IpAddress, type MacText } from "../../base/mod.ts";
import {
  compareNftContent,
  type Connection,
  dumpNftCounters,
  type NftChain,
  type NftContent,
  type NftRule,
  type NftTable,
  packetField,
  readComparedValues,
  readNftTables,
} from "../../lib/netlink/mod.ts";

/** The addresses with which a workload may send. */
export interface Sender {
  readonly mac: MacText;
  /** IPv4 address. */
  readonly ip: string;
}

/** The family of the tables. */
export const PORT_TABLES = "netdev";

const ETH_P_IP = 0x0800;
const ETH_P_ARP = 0x0806;
const UNSPECIFIED = IpAddress.parse("0.0.0.0");
const CHAIN = "ingress";

const { etherType, etherSaddr, ipSaddr, arpSaddrEther, arpSaddrIp } = packetField;

/** The table of a port, which lets through this sender and nothing else. Pure. */
export function portTable(port: string, { mac, ip }: Sender): NftTable {
  const address = IpAddress.parse(ip);
  const rules: readonly NftRule[] = [
    [
      { field: etherType, is: ETH_P_IP },
      { field: etherSaddr, is: mac },
      { field: ipSaddr, is: address },
      "accept",
    ],
    [
      { field: etherType, is: ETH_P_ARP },
      { field: etherSaddr, is: mac },
      { field: arpSaddrEther, is: mac },
      { field: arpSaddrIp, is: address },
      "accept",
    ],
    [{ field: etherType, is: ETH_P_IP }, { field: ipSaddr, isNot: UNSPECIFIED }, "counter"],
    [{ field: etherType, is: ETH_P_ARP }, { field: arpSaddrIp, isNot: UNSPECIFIED }, "counter"],
    ["drop"],
  ];
  const chain: NftChain = { name: CHAIN, hook: "ingress", device: port, priority: 0, rules };
  return { family: PORT_TABLES, name: port, sets: [], chains: [chain] };
}

/**
 * Reads the tables of ports: the sender that each lets through, by the name of the port. Null: the table was changed.
 * It awaits `pause` between parts.
 *
 * @throws {NetlinkError}
 */
export async function readSenders(
  connection: Connection,
  pause: () => Promise<void>,
): Promise<Map<string, Sender | null>> {
  const senders = new Map<string, Sender | null>();
  for (const [port, content] of await readNftTables(connection, PORT_TABLES, pause)) {
    senders.set(port, senderOf(port, content));
    await pause();
  }
  return senders;
}

/** Number of packets that a port has dropped for a foreign source address. @throws {NetlinkError} */
export function countForeign(connection: Connection, port: string): bigint {
  return connection.dump(dumpNftCounters({ family: PORT_TABLES, name: port }, CHAIN)).flat()
    .reduce((sum, { packets }) => sum + packets, 0n);
}

/** Takes the addresses from the first rule, and then compares the whole table with the one that they make. */
function senderOf(port: string, content: NftContent): Sender | null {
  const [, mac, ip] = readComparedValues(content);
  if (mac?.length !== 6 || ip?.length !== 4) return null;
  const sender = { mac: formatMac(mac), ip: `${IpAddress.fromBytes(ip)}` };
  return compareNftContent(content, portTable(port, sender)) === null ? sender : null;
}
