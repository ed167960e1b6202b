/**
 * Which prefixes are closed to whom. The subnets of all networks are closed to everything. A route or a pod range has
 * addresses that other machines may use, so it is closed only to what is on its network. Pure.
 *
 * @module
 */
import { hostsOf } from "../../protocol/mod.ts";
import { Cidr, type Id } from "../../base/mod.ts";
import type { LocalEndpoint, ProjectedNetwork, Projection } from "../../model/mod.ts";
import { mergePrefixes, prefixFinder, subtractPrefixes } from "../filters/mod.ts";
import {
  type DesiredInterface,
  type DesiredSubnets,
  reachedBy,
  realPrefixesOf,
  routesOf,
} from "../round/mod.ts";

/**
 * What the host closes for itself, and for its containers.
 *
 * @param managers the IP addresses of the managers that this host knows
 */
export function buildSubnets(
  projection: Projection,
  attachments: readonly LocalEndpoint[],
  links: readonly DesiredInterface[],
  managers: readonly string[],
): DesiredSubnets {
  const { subnets, subnets6, membersInSubnets = [], lans, networks } = projection;
  if (subnets === undefined) return buildOfEarlierLeader(projection, managers);
  const idsOf = (some: readonly LocalEndpoint[]) => new Set(some.map(({ networkId }) => networkId));
  const reachedOn = (ids: ReadonlySet<Id>) =>
    networks.filter(({ id }) => ids.has(id)).flatMap(reachedBy);
  const attached = idsOf(attachments.filter(({ target }) => target.kind === "host"));
  // The host's programs still mean a network that the projection lacks, and its routes are not known.
  const isUnknown = [...attached].some((id) => !networks.some((network) => network.id === id));
  const ofContainers = idsOf(attachments.filter(({ isContainer }) => isContainer));
  const forwarded = [
    ...reachedOn(ofContainers.difference(attached)),
    // The host itself keeps a real prefix, even if it is on the network.
    ...[...ofContainers].flatMap((id) => realPrefixesOf(projection, id)),
    ...links.flatMap(({ pods }) => pods?.realPrefixes ?? []),
  ];
  const routedHere = links.flatMap((link) => link.lans).map(({ prefix }) => prefix);
  const withSource = links.flatMap(({ lans }) => lans).flatMap(({ prefix, source }) =>
    source ? prefix : []
  );
  const routed = isUnknown
    ? [...lans ?? [], ...projection.behindEndpoints ?? []]
    : networks.filter(({ id }) => attached.has(id)).flatMap(routesOf);
  return {
    prefixes: isUnknown ? subnets : subnetsWith(projection, subnets, reachedOn(attached)),
    ...(subnets6 && { prefixes6: subnets6 }),
    memberAddresses: membersInSubnets,
    ...(lans && { lans }),
    ...(routed.length > 0 && { routed }),
    ...(routedHere.length > 0 && { routedHere }),
    ...(withSource.length > 0 && { withSource }),
    ...(forwarded.length > 0 && { forwarded }),
  };
}

/** What the gateway refuses to all its workloads. Routes are refused to each by itself. */
export function buildRefused(projection: Projection): readonly string[] {
  const { subnets, addressPool, networks } = projection;
  // A leader of an earlier release does not say which subnets exist.
  if (subnets === undefined) return [addressPool, ...subnetsOutside(addressPool, networks)];
  const ranges = networks.flatMap(({ kubernetes }) =>
    kubernetes ? [kubernetes.podRange, kubernetes.serviceRange] : []
  );
  return subnetsWith(projection, subnets, ranges);
}

/** The subnets alone, and these prefixes. */
function subnetsWith(
  { lans = [], behindEndpoints = [] }: Projection,
  subnets: readonly string[],
  further: readonly string[],
): readonly string[] {
  if (lans.length + behindEndpoints.length + further.length === 0) return subnets;
  const parse = (prefixes: readonly string[]) => prefixes.map((prefix) => Cidr.parse(prefix));
  const alone = subtractPrefixes(parse(subnets), parse([...lans, ...behindEndpoints]));
  return mergePrefixes([...alone, ...parse(further)], Infinity).map(String);
}

/**
 * Such a leader names only the networks of this host, and only the members on them. The managers stay open, too: a host
 * that had closed the way to its leader would never learn better.
 */
function buildOfEarlierLeader(
  { networks }: Projection,
  managers: readonly string[],
): DesiredSubnets {
  const prefixes = networks.map(({ subnet }) => subnet);
  const isInside = prefixFinder(prefixes.map((prefix) => Cidr.parse(prefix)));
  const peers = networks.flatMap(({ endpoints }) =>
    hostsOf(endpoints).map((one) => one.vtepAddress)
  );
  const memberAddresses = [...new Set([...peers, ...managers])]
    .filter((peer) => !peer.includes(":") && isInside(Cidr.parse(`${peer}/32`)));
  return { prefixes, memberAddresses };
}

/** Subnets that a person has chosen elsewhere. */
function subnetsOutside(pool: string, networks: readonly ProjectedNetwork[]): readonly string[] {
  const isInPool = (subnet: string) => Cidr.parse(pool).contains(Cidr.parse(subnet).address);
  return networks.map(({ subnet }) => subnet).filter((subnet) => !isInPool(subnet));
}
