/**
 * Linux answers ARP for any of its addresses on any interface. So the underlay would learn the host's addresses on
 * networks, and a neighbour that has such an address would lose it. The setting against that belongs to the administrator.
 */
import { IpAddress } from "../../base/mod.ts";
import { type NftRule, type NftTable, packetField } from "../../lib/netlink/mod.ts";
import { HOST_LINK_TABLE } from "../gateway/mod.ts";
import type { HostLink } from "../round/desired.ts";

/** Its family and name. */
export const ARP_TABLE = { ...HOST_LINK_TABLE, family: "arp" } as const;

/** The table for these links. Pure. */
export function planArpTable(links: readonly Pick<HostLink, "name" | "ip">[]): NftTable {
  const rules = links.map(({ name, ip }): NftRule => [
    { field: packetField.arpDaddrIp, is: IpAddress.parse(ip) },
    { field: packetField.iifname, isNot: name },
    "drop",
  ]);
  return { ...ARP_TABLE, sets: [], chains: [{ name: "input", hook: "input", priority: 0, rules }] };
}
