/**
 * What the gateway's table has for the workloads of single networks.
 *
 * The gateway has no `unreachable` route for a routed prefix: its machines are clients of published ports, and servers for the
 * workloads of other networks. The network's own workloads reach it only by its router, also when they have lost their
 * route. That route would take their answers to a client in the prefix, too. So such a client gets the gateway's address.
 * The real prefix of a mapped route is refused, too. No route leads there, so a client in it keeps its address.
 *
 * The host cannot tell whose connection comes from the gateway, and a mark ends with its namespace. So a connection to
 * an opened port of the host gets a TTL of 255, which no forwarded packet has (RFC 5082).
 */
import { Cidr, IpAddress } from "../../../base/mod.ts";
import { type NftRule, type NftSet, packetField, prefixSet } from "../../../lib/netlink/mod.ts";
import { IS_ORIGINAL, REFUSE } from "../../host_namespace/mod.ts";
import type { GatewayNetwork } from "../desired.ts";
import { GATEWAY_ADDRESS, gatewayPort } from "../names.ts";
import { toPorts } from "../port_maps.ts";

const { iifname, ipDaddr, ipSaddr, ipTtl, oifname } = packetField;

/** The TTL by which the gateway vouches for a connection to the host. */
export const VOUCHED_TTL = 255;

/** Parts of the gateway's table. */
export interface NetworkRules {
  readonly sets: readonly NftSet[];
  /** For all packets. */
  readonly refusing: readonly NftRule[];
  /** For those that begin a connection. */
  readonly vouching: readonly NftRule[];
  readonly postrouting: readonly NftRule[];
}

/** All parts are empty without such networks. */
export function networkRules(networks: readonly GatewayNetwork[]): NetworkRules {
  const links = ({ vni }: GatewayNetwork) => `on_${vni}`;
  const prefixes = ({ vni }: GatewayNetwork) => `routed_${vni}`;
  const withRoutes = networks.filter(({ routed }) => routed.length > 0);
  const refused = withRoutes.flatMap((one) => [
    { one, name: prefixes(one), texts: one.routed },
    ...one.realPrefixes ? [{ one, name: `real_${one.vni}`, texts: one.realPrefixes }] : [],
  ]);
  return {
    sets: [
      ...refused.map(({ name, texts }) => prefixSet(name, texts.map((text) => Cidr.parse(text)))),
      ...networks.map((one): NftSet => ({
        name: links(one),
        key: ["ifname"],
        counting: false,
        elements: one.workloads.map((id) => [gatewayPort(id)]),
      })),
    ],
    refusing: refused.map(({ one, name }) => [
      { fields: [ipDaddr], in: name },
      { fields: [iifname], in: links(one) },
      IS_ORIGINAL,
      REFUSE,
    ]),
    vouching: networks.flatMap((one) => {
      const { opened } = one;
      return opened?.ports.map((ports): NftRule => [
        { field: ipDaddr, is: IpAddress.parse(opened.address) },
        { fields: [iifname], in: links(one) },
        ...toPorts(ports),
        { rewrite: ipTtl, to: VOUCHED_TTL },
      ]) ?? [];
    }),
    postrouting: withRoutes.map((one) => [
      { fields: [oifname], in: links(one) },
      { fields: [ipSaddr], in: prefixes(one) },
      { snat: { address: GATEWAY_ADDRESS } },
    ]),
  };
}
