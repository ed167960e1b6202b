/**
 * Port security: a workload can send only with its own addresses. Each port of a sandbox's bridge that leads to a
 * workload has an nftables table of its own for that. It accepts IP and ARP from the workload's addresses, and counts
 * foreign sources. It does not count 0.0.0.0, from which DHCP, IGMP and probes of ARP send.
 *
 * The port of a router has the accepting rules again for each prefix behind it. That for ARP is needed because the
 * kernel asks with the source address of the packet that waits, if that is one of its own. An ICMP error from a router
 * on the way to such a prefix gets the port's own address, so a path's MTU is found and no source is forged.
 *
 * So each frame of a workload is checked once, when it comes in. Frames of other hosts are not checked, because
 * these hosts have done the same. A port goes up only after its table is installed.
 *
 * On a network with IPv6, packets from the workload's address and its link-local one go on to `port_ipv6.ts`.
 *
 * All other kinds of frames are dropped too, such as VLAN tags, and forged copies of the frames with which hosts check
 * each other.
 */
import {
  Cidr,
  concatBytes,
  encodeBase64url,
  formatMac,
  IpAddress,
  type MacText,
  sha256,
} from "../../base/mod.ts";
import {
  compareNftContent,
  type Connection,
  dumpNftCounters,
  ETH_P,
  IPPROTO,
  type NftChain,
  type NftContent,
  type NftRule,
  type NftTable,
  packetField,
  readComparedValues,
  readLimitRates,
  readMasks,
  readNftTables,
  selectNftChain,
} from "../../lib/netlink/mod.ts";
import { linkLocalOf } from "../../protocol/mod.ts";
import { HOOKS, Memo } from "../access/mod.ts";
import type { DesiredEndpoint } from "../round/mod.ts";
import { IPV6_CHAIN, ipv6Chains } from "./port_ipv6.ts";
import { multicastChains } from "./port_multicast.ts";

/** The addresses with which a workload may send. */
export interface Sender {
  readonly mac: MacText;
  /** IPv4 address. */
  readonly ip: string;
  /** Absent: its network has only IPv4. With it, it may use its link-local address, too. */
  readonly ip6?: string;
  /** The prefixes behind it. Absent: none. */
  readonly prefixes?: readonly string[];
  /** Maximum packets a second to groups. Absent: its network carries no multicast. */
  readonly multicastRate?: number;
}

/** The addresses of an endpoint. */
export function senderOf({ mac, ip, ip6, behind, multicast }: DesiredEndpoint): Sender {
  return {
    mac,
    ip,
    ...(ip6 && { ip6 }),
    ...(behind && { prefixes: behind.map(({ prefix }) => prefix) }),
    ...(multicast && { multicastRate: multicast.packetsPerSecond }),
  };
}

/** A sender for people. */
export function formatSender({ mac, ip, ip6, prefixes = [], multicastRate }: Sender): string {
  const limit = multicastRate === undefined ? [] : [`multicast ${multicastRate}/second`];
  return [mac, ip, ...ip6 ? [ip6] : [], ...prefixes, ...limit].join(" ");
}

/** Whether two senders have the same addresses. */
export function isSameSender(one: Sender, other: Sender): boolean {
  return one.mac === other.mac && one.ip === other.ip && one.ip6 === other.ip6 &&
    one.multicastRate === other.multicastRate &&
    (one.prefixes?.join() ?? "") === (other.prefixes?.join() ?? "");
}

/** The family of the tables. */
export const PORT_TABLES = "netdev";

const UNSPECIFIED = IpAddress.parse("0.0.0.0");
const UNSPECIFIED_6 = new IpAddress(6, 0n);
const CHAIN = HOOKS.network.portSecurity.name;

/** Number of values that the two rules for an address or a prefix compare with. The third is that address. */
const VALUES_PER_SOURCE = 7;

const { etherType, etherSaddr, ipSaddr, ip6Saddr, arpSaddrEther, arpSaddrIp } = packetField;

/** Destination unreachable, time exceeded and parameter problem: RFC 792. */
export const ICMP_ERRORS: readonly NftRule[] = [3, 11, 12].map((is) => [
  { field: packetField.l4proto, is: IPPROTO.icmp },
  { field: packetField.icmpType, is },
]);

/** The table of a port, which lets through this sender and nothing else. Pure. */
export function portTable(
  port: string,
  { mac, ip, ip6, prefixes = [], multicastRate }: Sender,
): NftTable {
  const own6 = ip6 === undefined ? [] : [ip6, linkLocalOf(mac)].map((one) => IpAddress.parse(one));
  const isIpv6 = { field: etherType, is: ETH_P.ipv6 };
  const accept = (address: IpAddress | Cidr): readonly NftRule[] => [
    [
      { field: etherType, is: ETH_P.ip },
      { field: etherSaddr, is: mac },
      { field: ipSaddr, is: address },
      "accept",
    ],
    [
      { field: etherType, is: ETH_P.arp },
      { field: etherSaddr, is: mac },
      { field: arpSaddrEther, is: mac },
      { field: arpSaddrIp, is: address },
      "accept",
    ],
  ];
  const rules: readonly NftRule[] = [
    ...accept(IpAddress.parse(ip)),
    ...prefixes.flatMap((prefix) => accept(Cidr.parse(prefix))),
    ...(prefixes.length === 0 ? [] : ICMP_ERRORS).map((error): NftRule => [
      { field: etherType, is: ETH_P.ip },
      { field: etherSaddr, is: mac },
      ...error,
      { rewrite: ipSaddr, to: IpAddress.parse(ip) },
      "accept",
    ]),
    ...own6.map((is): NftRule => [
      isIpv6,
      { field: etherSaddr, is: mac },
      { field: ip6Saddr, is },
      { jump: IPV6_CHAIN },
    ]),
    ...ip6 === undefined
      ? []
      : [[isIpv6, { field: ip6Saddr, isNot: UNSPECIFIED_6 }, "counter"] as const],
    [{ field: etherType, is: ETH_P.ip }, { field: ipSaddr, isNot: UNSPECIFIED }, "counter"],
    [{ field: etherType, is: ETH_P.arp }, { field: arpSaddrIp, isNot: UNSPECIFIED }, "counter"],
    ["drop"],
  ];
  const chain: NftChain = { ...HOOKS.network.portSecurity, device: port, rules };
  const limits = (multicastRate ?? ip6) === undefined
    ? []
    : multicastChains(port, multicastRate ?? null);
  const ofIpv6 = ip6 === undefined ? [] : ipv6Chains(own6);
  return { family: PORT_TABLES, name: port, sets: [], chains: [chain, ...ofIpv6, ...limits] };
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
  decoded: Memo<{ readonly sender: Sender | null }> = new Memo(),
): Promise<Map<string, Sender | null>> {
  const senders = new Map<string, Sender | null>();
  decoded.begin();
  for (const [port, content] of await readNftTables(connection, PORT_TABLES, pause)) {
    // To decode a table takes ten times as long as to read it.
    const digest = encodeBase64url(sha256(concatBytes(...[...content.values()].flat())));
    senders.set(port, decoded.of(digest, () => ({ sender: decodeSender(port, content) })).sender);
    await pause();
  }
  return senders;
}

/** Number of packets that a port has dropped for a foreign source address. @throws {NetlinkError} */
export function countForeign(connection: Connection, port: string): bigint {
  return connection.dump(dumpNftCounters({ family: PORT_TABLES, name: port }, CHAIN)).flat()
    .reduce((sum, { packets }) => sum + packets, 0n);
}

/** Takes the addresses from the rules, and then compares the whole table with the one that they make. */
function decodeSender(port: string, content: NftContent): Sender | null {
  const checks = selectNftChain(content, CHAIN);
  const values = readComparedValues(checks);
  const [, mac, ip] = values;
  if (mac?.length !== 6 || ip?.length !== 4) return null;
  const prefixes: string[] = [];
  const masks = values.length > 2 * VALUES_PER_SOURCE ? readMasks(checks) : [];
  for (const mask of masks.filter((_, place) => place % 2 === 0)) {
    const address = values[(prefixes.length + 1) * VALUES_PER_SOURCE + 2];
    if (address?.length !== 4 || mask.length !== 4) return null;
    const length = IpAddress.fromBytes(mask).value.toString(2).replaceAll("0", "").length;
    prefixes.push(`${Cidr.containing(IpAddress.fromBytes(address), length)}`);
  }
  const [multicastRate] = readLimitRates(content);
  const ip6 = values.find(({ length }) => length === 16);
  const sender = {
    mac: formatMac(mac),
    ip: `${IpAddress.fromBytes(ip)}`,
    ...(ip6 && { ip6: `${IpAddress.fromBytes(ip6)}` }),
    ...(prefixes.length > 0 && { prefixes }),
    ...(multicastRate !== undefined && { multicastRate }),
  };
  return compareNftContent(content, portTable(port, sender)) === null ? sender : null;
}
