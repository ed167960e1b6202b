/**
 * Which routes of hosts keep subnets away. No manager can check a reported route, so there are three kinds:
 *
 * - A summary route, such as 10.0.0.0/8, says no more than a default route does. It is ignored.
 * - A binding route is never overlapped.
 * - A worker's further routes are avoided only while the pool has other room.
 *
 * An overlap harms only the host with the route: its containers no longer reach what is behind it.
 */
import { Cidr, hostOf, IpAddress } from "../../../base/mod.ts";
import type { Node, Settings } from "../../../model/mod.ts";
import { isSummaryRoute } from "../../../protocol/mod.ts";
import {
  type Ipv4Prefix,
  PrefixIndex,
  prefixSize,
  toIpv4Prefix,
} from "../networks/prefix_index.ts";

/** Maximum size of one worker's binding routes, as a share of the pool's size. */
const WORKER_SHARE = 1 / 4;

/** The routes and addresses of a node that a new subnet avoids if it can. */
export function hostPrefixes(node: Node): Ipv4Prefix[] {
  return [...routesOf(node), ...ownPrefixesOf(node)];
}

/** The routes and addresses of these nodes that no new subnet overlaps. */
export function bindingPrefixes(nodes: Iterable<Node>, settings: Settings): PrefixIndex {
  const index = new PrefixIndex();
  const poolSize = Number(Cidr.parse(settings.addressPool).size);
  for (const node of nodes) {
    for (const address of ownPrefixesOf(node)) index.add(address, node.id);
    let left = node.role === "manager" ? Infinity : poolSize * WORKER_SHARE;
    for (const route of routesOf(node).sort((one, other) => other.length - one.length)) {
      // A route of one address takes a whole subnet out of the pool.
      left -= prefixSize(Math.min(route.length, settings.subnetPrefixLength));
      if (left >= 0) index.add(route, node.id);
    }
  }
  return index;
}

function routesOf({ facts }: Node): Ipv4Prefix[] {
  return facts.hostRoutes.map((route) => Cidr.parse(route))
    .filter((route) => route.family === 4 && !isSummaryRoute(route)).map(toIpv4Prefix);
}

/** The VTEP address and the control address of a node, without a port. */
export function addressesOf({ facts }: Pick<Node, "facts">): string[] {
  return [facts.vtepAddress, hostOf(facts.controlAddress)];
}

/** Those addresses of a node that lie in a subnet of a network. */
export function addressesInSubnets(node: Pick<Node, "facts">, subnets: PrefixIndex): string[] {
  return ownPrefixesOf(node).filter((own) => subnets.overlap(own) !== null)
    .map(({ start }) => `${new IpAddress(4, BigInt(start))}`);
}

function ownPrefixesOf(node: Pick<Node, "facts">): Ipv4Prefix[] {
  return addressesOf(node).filter((text) => !text.includes(":"))
    .map((text) => toIpv4Prefix(Cidr.parse(`${text}/32`)));
}
