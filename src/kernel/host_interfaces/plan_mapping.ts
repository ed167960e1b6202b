/**
 * The translation of mapped routes. Only the router sees a real address: the network has the mapped one, in both directions.
 * Each rule is for one way to the LAN, so nothing is translated that would then take the default route. Pure.
 */
import { Cidr, IpAddress } from "../../base/mod.ts";
import {
  conntrackState,
  conntrackStatus,
  type Flow,
  type NftRule,
  type NftStatement,
  packetField,
} from "../../lib/netlink/mod.ts";
import { mapAddress } from "../../protocol/mod.ts";
import { type OwnRoute, prefixFinder } from "../filters/mod.ts";
import { from, IS_TRANSLATED, to } from "../host_namespace/mod.ts";
import type { DesiredInterface } from "../round/mod.ts";
import { guardedNames } from "./desired.ts";
import { type LanWay, planLanWays } from "./plan_ways.ts";

const { ctState, ctStatus, ipDaddr, ipSaddr } = packetField;

/** An address of the packet's connection is translated. A workload that sends to a real address has no such connection. */
export const HAS_TRANSLATION: NftStatement = {
  field: ctStatus,
  hasAnyOf: conntrackStatus.snat | conntrackStatus.dnat,
};

/** The kernel does not translate such a packet. */
export const HAS_NO_CONNECTION: NftStatement = {
  field: ctState,
  hasAnyOf: conntrackState.invalid | conntrackState.untracked,
};

/** Rules for chains of the type `nat`. All are empty without mapped routes. */
export interface Mapping {
  readonly prerouting: readonly NftRule[];
  readonly output: readonly NftRule[];
  readonly postrouting: readonly NftRule[];
}

/** The rules for these links, on a host with these routes of its own. */
export function planMapping(links: readonly DesiredInterface[], own: readonly OwnRoute[]): Mapping {
  const all = links.flatMap((link) => mappedWaysOf(link, own).map((way) => ({ link, ...way })));
  const toReal = ({ mapped, prefix }: Required<Pick<LanWay, "mapped" | "prefix">>): NftRule => [
    { field: ipDaddr, is: mapped },
    { dnat: { prefix, lastBitsOf: ipDaddr } },
  ];
  return {
    prerouting: all.flatMap((way) =>
      guardedNames([way.link]).map((name) => [from(name), ...toReal(way)])
    ),
    output: all.map(toReal),
    postrouting: all.flatMap(({ link, prefix, mapped, interfaceName }): NftRule[] => [
      ...guardedNames([link]).map((name): NftRule => [
        to(name),
        { field: ipSaddr, is: prefix },
        { snat: { prefix: mapped, lastBitsOf: ipSaddr } },
      ]),
      // The host's own connection has begun with its address on the network, which the LAN does not reach.
      [
        to(interfaceName),
        { field: ipSaddr, is: IpAddress.parse(link.ip) },
        { field: ipDaddr, is: prefix },
        IS_TRANSLATED,
        "masquerade",
      ],
    ]),
  };
}

/**
 * Makes a function that tells whether a flow began with a different mapping, or without one. The kernel translates all packets
 * of a flow as it did the first, so a client that goes on sending would never meet the present rules.
 */
export function staleFlowFinder(
  links: readonly DesiredInterface[],
  own: readonly OwnRoute[],
): (flow: Pick<Flow, "source" | "destination" | "answeredBy" | "answeredTo">) => boolean {
  const all = links.flatMap((link) => {
    const isOnNetwork = prefixFinder(link.prefixes.map((prefix) => Cidr.parse(prefix)));
    return mappedWaysOf(link, own).map((way) => ({ ...way, isOnNetwork }));
  });
  return ({ source, destination, answeredBy, answeredTo }) =>
    all.some(({ prefix, mapped, isOnNetwork }) =>
      mapped.contains(destination)
        ? !answeredBy.equals(mapAddress(destination, prefix))
        : prefix.contains(source) && isOnNetwork(new Cidr(destination, 32)) &&
          !answeredTo.equals(mapAddress(source, mapped))
    );
}

function mappedWaysOf(
  link: DesiredInterface,
  own: readonly OwnRoute[],
): readonly (LanWay & { readonly mapped: Cidr })[] {
  return planLanWays(link, own).flatMap(({ mapped, ...way }) =>
    mapped === undefined ? [] : [{ ...way, mapped }]
  );
}
