/**
 * Routes with a fixed source: what the router forwards to their prefix leaves with that address, or not at all.
 *
 * The translation comes before those of other programs, whose masquerading would otherwise choose the address. A filter after all
 * translations drops what has another source even so, such as a flow that began before the route had this one.
 */
import { Cidr, IpAddress } from "../../base/mod.ts";
import {
  type Connection,
  dumpAddresses,
  type Flow,
  type NftChain,
  type NftRule,
  packetField,
} from "../../lib/netlink/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { prefixFinder } from "../filters/mod.ts";
import { from } from "../host_namespace/mod.ts";
import type { DesiredInterface } from "../round/mod.ts";
import { guardedNames } from "./desired.ts";

const { ipDaddr, ipSaddr } = packetField;

/** A route with a fixed source, on its router. */
export interface FixedSource {
  readonly link: DesiredInterface;
  readonly prefix: Cidr;
  readonly address: IpAddress;
}

/** The routes with a fixed source behind these links. Pure. */
export function fixedSourcesOf(links: readonly DesiredInterface[]): readonly FixedSource[] {
  return links.flatMap((link) =>
    link.lans.flatMap(({ prefix, source }) =>
      source === undefined
        ? []
        : { link, prefix: Cidr.parse(prefix), address: IpAddress.parse(source) }
    )
  );
}

/** The IPv4 addresses of the host, on any interface. */
export function readOwnAddresses(connection: Connection): ReadonlySet<string> {
  return new Set(connection.dump(dumpAddresses({ family: 4 })).map(({ address }) => `${address}`));
}

/** Marks the routes whose source is not among the host's addresses. Pure. */
export function withMissingSources(
  links: readonly DesiredInterface[],
  own: ReadonlySet<string>,
): readonly DesiredInterface[] {
  return links.map((link) => ({
    ...link,
    lans: link.lans.map((lan) =>
      lan.source === undefined || own.has(lan.source) ? lan : { ...lan, lacksSource: true }
    ),
  }));
}

/** The rules that translate, and the base chains. Both are empty without such routes. Pure. */
export function planFixedSources(
  sources: readonly FixedSource[],
): { readonly translations: readonly NftRule[]; readonly chains: readonly NftChain[] } {
  const rules = (ending: (address: IpAddress) => NftRule): readonly NftRule[] =>
    sources.flatMap(({ link, prefix, address }) =>
      guardedNames([link]).map((name): NftRule => [
        from(name),
        { field: ipDaddr, is: prefix },
        ...ending(address),
      ])
    );
  const translations = rules((address) => [{ snat: { address } }]);
  const drops = rules((address) => [{ field: ipSaddr, isNot: address }, "drop"]);
  return {
    translations,
    chains: sources.length === 0 ? [] : [
      { ...HOOKS.host.fixedSource, rules: translations },
      { ...HOOKS.host.onlyFixedSource, rules: drops },
    ],
  };
}

/** Makes a function that tells whether a flow to such a prefix began with another source. Its packets would be dropped for good. Pure. */
export function staleSourceFinder(
  sources: readonly FixedSource[],
): (flow: Pick<Flow, "source" | "answeredBy" | "answeredTo">) => boolean {
  const all = [...Map.groupBy(sources, ({ link }) => link)].map(([link, some]) => ({
    isOnNetwork: prefixFinder(link.prefixes.map((prefix) => Cidr.parse(prefix))),
    some,
  }));
  return ({ source, answeredBy, answeredTo }) =>
    all.some(({ isOnNetwork, some }) =>
      some.some(({ prefix, address }) =>
        prefix.contains(answeredBy) && !prefix.contains(source) && !answeredTo.equals(address)
      ) && isOnNetwork(new Cidr(source, 32))
    );
}
