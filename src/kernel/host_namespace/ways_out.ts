import { IpAddress, type IpFamily } from "../../base/mod.ts";
import { type Connection, dumpAddresses, type Link } from "../../lib/netlink/mod.ts";
import {
  findRoute,
  isGatewayLink,
  isHostInterface,
  type ObservedNamespace,
  wiredBridges,
} from "../access/mod.ts";

/** Addresses that no host has (RFC 5737, RFC 3849), to ask for the route to the outside. */
const OUTSIDE = { 4: IpAddress.parse("203.0.113.1"), 6: IpAddress.parse("2001:db8:ffff:ffff::1") };

/** The host's namespace in one family. */
export interface ObservedHost extends ObservedNamespace {
  /** Names of the interfaces that lead to other hosts. */
  readonly waysOut: readonly string[];
  /** Names of those that have an IPv4 address. */
  readonly withIpv4: readonly string[];
}

/** A bridge leads to containers or virtual machines of this host, unless it has a port to other machines or the default route. */
export function observeWaysOut(
  connection: Connection,
  family: IpFamily,
  host: ObservedNamespace,
): ObservedHost {
  const defaultLink = findRoute(connection, OUTSIDE[family])?.nextHops[0]?.index;
  const wired = wiredBridges([...host.links.values()]);
  const waysOut = usableLinks(host)
    .filter(({ index, info }) =>
      info?.kind !== "bridge" || index === defaultLink || wired.has(index)
    );
  const addresses = family === 4 ? host.addresses : connection.dump(dumpAddresses({ family: 4 }));
  const withIpv4 = usableLinks({ ...host, addresses }).map(({ name }) => name);
  return { ...host, waysOut: waysOut.map(({ name }) => name), withIpv4 };
}

/** Links that are up and have an address which is valid beyond the link (scope 0). Those on networks lead to no host. */
export function usableLinks({ links, addresses }: ObservedNamespace): readonly Link[] {
  const usable = new Set(addresses.filter(({ scope }) => scope === 0).map(({ index }) => index));
  return [...links.values()].filter((link) =>
    link.up && !link.loopback && usable.has(link.index) && !isGatewayLink(link) &&
    !isHostInterface(link)
  );
}
