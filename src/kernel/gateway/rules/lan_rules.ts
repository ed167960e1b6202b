/**
 * What the gateway's table has in addition for each network with a route to a LAN.
 *
 * The gateway has no `unreachable` route for a LAN: its host may stand on it, and then its machines are clients of
 * published ports, and servers for the workloads of other networks.
 *
 * The network's own workloads reach the LAN only by its router, also when they have lost their route. That route would
 * take their answers to a client in the LAN, too. So such a client gets the gateway's address.
 */
import { Cidr } from "../../../base/mod.ts";
import { type NftRule, type NftSet, packetField, prefixSet } from "../../../lib/netlink/mod.ts";
import type { RoutedLans } from "../desired.ts";
import { GATEWAY_ADDRESS, gatewayPort } from "../names.ts";

const { iifname, ipDaddr, ipSaddr, oifname } = packetField;

/** Parts of the gateway's table. */
export interface LanRules {
  readonly sets: readonly NftSet[];
  /** For packets that are no answers. */
  readonly forward: readonly NftRule[];
  readonly postrouting: readonly NftRule[];
}

/** All parts are empty when no workload of the gateway has a route to a LAN. */
export function lanRules(networks: readonly RoutedLans[]): LanRules {
  const all = networks.map(({ vni, prefixes, workloads }): readonly [NftSet, NftSet] => [
    prefixSet(`lans_${vni}`, prefixes.map((prefix) => Cidr.parse(prefix))),
    {
      name: `on_${vni}`,
      key: ["ifname"],
      counting: false,
      elements: workloads.map((id) => [gatewayPort(id)]),
    },
  ]);
  return {
    sets: all.flat(),
    forward: all.map(([lans, links]) => [
      { fields: [iifname], in: links.name },
      { fields: [ipDaddr], in: lans.name },
      { reject: "admin-prohibited" },
    ]),
    postrouting: all.map(([lans, links]) => [
      { fields: [oifname], in: links.name },
      { fields: [ipSaddr], in: lans.name },
      { snat: { address: GATEWAY_ADDRESS } },
    ]),
  };
}
