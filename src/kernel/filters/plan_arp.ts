/**
 * Linux answers ARP for any of its addresses on any interface. So the underlay would learn the host's addresses on
 * networks, and a neighbour that has such an address would lose it. The setting against that belongs to the administrator.
 */
import { IpAddress } from "../../base/mod.ts";
import { type NftRule, type NftTable, packetField } from "../../lib/netlink/mod.ts";
import { HOOKS } from "../access/mod.ts";
import type { DesiredInterface } from "../round/mod.ts";

/** Its family and name. */
export const ARP_TABLE = { family: "arp", name: "agent_host" } as const;

/** The table for these links. Pure. */
export function planArpTable(links: readonly Pick<DesiredInterface, "name" | "ip">[]): NftTable {
  const rules = links.map(({ name, ip }): NftRule => [
    { field: packetField.arpDaddrIp, is: IpAddress.parse(ip) },
    { field: packetField.iifname, isNot: name },
    "drop",
  ]);
  return { ...ARP_TABLE, sets: [], chains: [{ ...HOOKS.host.arp, rules }] };
}
