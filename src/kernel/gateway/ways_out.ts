import type { IpAddress } from "../../base/mod.ts";
import {
  type Connection,
  getRoute,
  type Link,
  NetlinkError,
  type Route,
} from "../../lib/netlink/mod.ts";
import { isHostLink } from "../access/mod.ts";
import { type Family, IPV4 } from "./families/family.ts";
import type { FoundNamespace } from "./found.ts";
import { HOST_LINK, LINK_INDEX } from "./names.ts";
import { forwardingOf, IP_FORWARD } from "./settings.ts";

/** Ifindex of the link of the default route; null when there is none. */
export function findDefaultLink(connection: Connection, { outside }: Family = IPV4): number | null {
  return findRoute(connection, outside)?.nextHops[0]?.index ?? null;
}

/** The route of a packet to this address; null when there is none. */
export function findRoute(
  connection: Connection,
  destination: IpAddress,
  answer: "packet" | "entry" = "packet",
): Route | null {
  try {
    return connection.get(getRoute({ destination, answer }));
  } catch (error) {
    if (error instanceof NetlinkError) return null;
    throw error;
  }
}

/**
 * Names of the host's interfaces that lead to other hosts. A bridge leads to containers or virtual machines of this host,
 * unless the default route leads there, too.
 */
export function findWaysOut(host: FoundNamespace, defaultLink: number | null): readonly string[] {
  return usableLinks(host)
    .filter(({ index, info }) => info?.kind !== "bridge" || index === defaultLink)
    .map(({ name }) => name);
}

/**
 * Names of the host's interfaces that forward packets only for the gateway, or will. A host that is a router anyway
 * (`ip_forward`) has none.
 *
 * @param known those that the kernel's rules name; null when there are no such rules: then all that forward do it for
 *   the gateway, if there is one
 * @param shared those that forward only for the host's links on networks
 */
export function interfacesToOpen(
  host: FoundNamespace,
  known: ReadonlySet<string> | null,
  shared: readonly string[] = [],
): readonly string[] {
  const { links, settings } = host;
  if (settings.get(IP_FORWARD) === "1") return [];
  const hasGateway = links.get(LINK_INDEX)?.name === HOST_LINK;
  return usableLinks(host).map(({ name }) => name).filter((name) => {
    const isOurs = known === null ? hasGateway : known.has(name);
    return isOurs || shared.includes(name) || settings.get(forwardingOf(name)) === "0";
  });
}

/** Links that are up and have an address which is valid beyond the link (scope 0). Those on networks lead to no host. */
export function usableLinks({ links, addresses }: FoundNamespace): readonly Link[] {
  const usable = new Set(addresses.filter(({ scope }) => scope === 0).map(({ index }) => index));
  return [...links.values()].filter((link) =>
    link.up && !link.loopback && link.index !== LINK_INDEX && usable.has(link.index) &&
    !isHostLink(link)
  );
}
