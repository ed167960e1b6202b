/** How the host's links fit among the host's own routes. Pure. */
import { addressBits, Cidr, IpAddress } from "../../base/mod.ts";
import { type NewRoute, type NftRule, packetField, type Route } from "../../lib/netlink/mod.ts";
import { mapAddress, nameServerIn, subnetAt } from "../../protocol/mod.ts";
import { type OwnRoute, prefixFinder, type SubnetGuard, subtractPrefixes } from "../filters/mod.ts";
import { from, to } from "../host_namespace/mod.ts";
import type { DesiredInterface, DesiredRoute } from "../round/mod.ts";
import { guardedNames } from "./desired.ts";

/** A part of a LAN, and the interface that leads there. */
export interface LanWay extends OwnRoute {
  readonly keepsSource: boolean;
  /** It has a fixed source, so only answers come in. */
  readonly isOutbound?: true;
  /** The addresses by which the network knows this part. Absent: the same. */
  readonly mapped?: Cidr;
}

/**
 * The ways to the LANs behind a link. Only a route of the host's own counts: a default route leads to no LAN, unless the route has
 * a fixed source. Nor does the bridge of a runtime that merely lies in a wider prefix: its containers may be on other networks.
 */
export function planLanWays(
  { lans }: DesiredInterface,
  own: readonly OwnRoute[],
): readonly LanWay[] {
  const ways = lans.flatMap(({ prefix: text, mapped, keepsSource, source, lacksSource }) => {
    if (lacksSource) return [];
    const lan = Cidr.parse(text);
    return own.filter(({ prefix, isOfRuntime }) =>
      prefix.overlaps(lan) && !(isOfRuntime && prefix.prefixLength > lan.prefixLength)
    ).map(({ prefix, interfaceName }): LanWay => {
      const part = prefix.prefixLength > lan.prefixLength ? prefix : lan;
      const way: LanWay = {
        prefix: part,
        interfaceName,
        keepsSource,
        ...(source !== undefined && { isOutbound: true }),
      };
      if (mapped === undefined) return way;
      const first = mapAddress(part.address, Cidr.parse(mapped));
      return { ...way, mapped: new Cidr(first, part.prefixLength) };
    });
  });
  return [...new Map(ways.map((way) => [`${way.prefix} ${way.interfaceName}`, way])).values()];
}

/** The routes by a link. A host that stands on a routed LAN keeps its own way there, and that to members. */
export function planLinkRoutes(
  link: DesiredInterface,
  { open, own }: SubnetGuard,
): readonly DesiredRoute[] {
  const isOpen = prefixFinder(open);
  // The host looks for a route before it maps its own packet. What is not mapped ends at the name server.
  const via = `${nameServerIn(Cidr.parse(link.subnet))}`;
  const mapped = new Set(planLanWays(link, own).flatMap((way) => way.mapped?.toString() ?? []));
  return [...link.routes, ...[...mapped].map((prefix) => ({ prefix, via }))].flatMap((route) => {
    const prefix = Cidr.parse(route.prefix);
    if (prefix.family === 6 || !isOpen(prefix)) return [route];
    return subtractPrefixes([prefix], open).map((part) => ({ ...route, prefix: `${part}` }));
  });
}

/**
 * The kernel makes the route to the subnet with the address, and not again when it is deleted.
 *
 * @param found the routes by the link
 * @returns null when it is there, or when the address is not
 */
export function planSubnetRoute(
  link: Pick<DesiredInterface, "ip" | "subnet" | "addedSubnets">,
  found: readonly Route[],
  index: number,
): NewRoute | null {
  const has = (prefix: string) => found.some(({ destination }) => `${destination}` === prefix);
  const [{ ip }, subnet] = [link, subnetAt(link, link.ip)];
  const own = IpAddress.parse(ip);
  if (has(subnet) || !has(`${ip}/${addressBits(own.family)}`)) return null;
  return { destination: Cidr.parse(subnet), index, preferredSource: own };
}

/** The addresses that no other interface of the host may carry in. */
export function planFence(
  links: readonly DesiredInterface[],
  { open }: SubnetGuard,
): readonly Cidr[] {
  const parse = (prefix: string) => Cidr.parse(prefix);
  return [
    ...subtractPrefixes(links.flatMap(({ prefixes }) => prefixes).map(parse), open),
    ...links.flatMap(({ ip, pods }) =>
      pods === null ? [`${ip}/32`] : [`${ip}/32`, pods.prefix, pods.serviceRange]
    ).map(parse),
  ];
}

/** The packets with closed addresses that may leave the host: to a network, to its pods, and from either to a LAN. */
export function planPassing(
  links: readonly DesiredInterface[],
  { own }: SubnetGuard,
): readonly NftRule[] {
  const toPrefix = (is: Cidr) => ({ field: packetField.ipDaddr, is });
  return links.flatMap((link): NftRule[] => [
    ...guardedNames([link]).map((name) => [to(name)]),
    ...planLanWays(link, own).flatMap(({ prefix, interfaceName }) =>
      guardedNames([link]).map((name) => [to(interfaceName), toPrefix(prefix), from(name)])
    ),
  ]);
}
