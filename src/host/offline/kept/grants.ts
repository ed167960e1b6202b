/**
 * What a projection allows, as texts to compare. If a later projection lacks one of them, a member or a right may have been taken
 * away, and the disk must have that at once: a reboot gives no right back. The compiler demands a row for each field. Pure.
 */
import { findOrdered, withoutShared } from "../../../base/mod.ts";
import type { ProjectedNetwork, Projection } from "../../../model/mod.ts";
import { projectedRoutersOf, ruleNamesOf } from "../../../protocol/mod.ts";
import { exchangedKeysOf } from "../keys/peers.ts";

/** `urgent`: any change may take a right away. `lazy`: none does. A function lists the grants of the field. */
type Rows<Whole> = {
  readonly [Field in keyof Whole]-?:
    | "urgent"
    | "lazy"
    | ((whole: Whole, projection: Projection) => readonly string[]);
};

const NETWORK: Rows<ProjectedNetwork> = {
  id: "urgent",
  rules: "urgent",
  border: "urgent",
  egress: "urgent",
  ingress: "urgent",
  multicast: "urgent",
  internal: "urgent",
  unguardedNodes: "urgent",
  endpoints: endpointGrants,
  routes: ({ routes = [] }) =>
    routes.flatMap((route) =>
      projectedRoutersOf(route).map(({ nodeId, via, endpointId }) =>
        `${route.prefix} ${route.to} ${nodeId} ${via} ${endpointId}`
      )
    ),
  services: ({ services = [] }) => services.map((one) => JSON.stringify(one)),
  // The epochs are in the row of the transit keys.
  encryption: "lazy",
  name: "lazy",
  vni: "lazy",
  subnet: "lazy",
  subnet6: "lazy",
  mtuBytes: "lazy",
  port: "lazy",
  kubernetes: "lazy",
  spare: "lazy",
  ipRange: "lazy",
  compose: "lazy",
  guardsBridges: "urgent",
  spareHosts: "lazy",
  signers: "lazy",
  leftOut: "lazy",
};

const PROJECTION: Rows<Projection> = {
  incarnation: "urgent",
  networks: (projection) =>
    projection.networks.flatMap((one) =>
      list(NETWORK, one, projection).map((grant) => `${one.id} ${grant}`)
    ),
  realPrefixes: "urgent",
  podLinkLocal: ({ podLinkLocal = [] }) => podLinkLocal,
  ingressHosts: ({ ingressHosts }) => ingressHosts.map((one) => `${one.nodeId} ${one.vtepAddress}`),
  sites: ({ sites }) =>
    sites?.hosts.map(({ nodeId, site, isSpoke }) => `${nodeId} ${site} ${isSpoke}`) ?? [],
  // An epoch retires when all hosts have reported the next one, so all disks must have that by then.
  transit: (_, projection) =>
    exchangedKeysOf(projection).map(({ id, encryption }) => `${id} ${encryption.epochs[0]?.epoch}`),
  // `off` deletes the copies.
  workAlone: "lazy",
  cipher: "lazy",
  // The host's own records vouch for its places.
  keepsPlaces: "lazy",
  revoked: "lazy",
  v: "lazy",
  clusterId: "lazy",
  generation: "lazy",
  addressPool: "lazy",
  subnets: "lazy",
  subnets6: "lazy",
  lans: "lazy",
  behindEndpoints: "lazy",
  serviceRanges: "lazy",
  membersInSubnets: "lazy",
  plainVxlanPort: "lazy",
  node: "lazy",
  ingress: "lazy",
  retained: "lazy",
  installed: "lazy",
  absent: "lazy",
  goneUpTo: "lazy",
  digest: "lazy",
};

/** All grants of a projection. */
export function grantsOf(projection: Projection): ReadonlySet<string> {
  return new Set(list(PROJECTION, projection, projection));
}

/**
 * True only if `after` has all grants of `before`. It skips the hosts and endpoints that the two share, of which a hub has thousands.
 * So it may be false although they still give a grant.
 */
export function onlyAddsGrants(before: Projection, after: Projection): boolean {
  const own = (one: Projection, other: Projection) =>
    new Set(list(PROJECTION, withoutSharedItems(one, other), one));
  return own(before, after).isSubsetOf(own(after, before));
}

/** What an endpoint grants also depends on its network's rules. But a change of those takes a grant away by itself. */
function withoutSharedItems(one: Projection, other: Projection): Projection {
  const { networks, sites } = one;
  return {
    ...one,
    networks: networks.map((network) => {
      const { endpoints = [] } = findOrdered(other.networks, ({ id }) => id, network.id) ?? {};
      return { ...network, endpoints: withoutShared(network.endpoints, endpoints, ({ id }) => id) };
    }),
    ...(sites && {
      sites: {
        ...sites,
        hosts: withoutShared(sites.hosts, other.sites?.hosts ?? [], ({ nodeId }) => nodeId),
      },
    }),
  };
}

function list<Whole>(rows: Rows<Whole>, whole: Whole, projection: Projection): readonly string[] {
  const grants: string[] = [];
  for (const field in rows) {
    const row = rows[field];
    if (row === "urgent") grants.push(`${field} ${JSON.stringify(whole[field])}`);
    if (typeof row !== "function") continue;
    for (const grant of row(whole, projection)) grants.push(`${field} ${grant}`);
  }
  return grants;
}

/** Each host, the own spares, and what rules know an address by: the next workload there must not inherit that. */
function endpointGrants(
  { endpoints, rules }: ProjectedNetwork,
  { node }: Projection,
): readonly string[] {
  const ends = rules?.defaultAction === "deny"
    ? rules.rules.flatMap(({ from, to }) => [from, to])
    : [];
  const names = new Set(ends.flatMap((end) => end.kind === "name" ? end.name : []));
  const hosts = new Set(ends.flatMap((end) => end.kind === "host" ? end.nodeId : []));
  const grants = new Set<string>();
  for (const endpoint of endpoints) {
    const { id, ip, nodeId, vtepAddress, isSpare, isHost } = endpoint;
    grants.add(`${nodeId} ${vtepAddress}`);
    if (isSpare && nodeId === node.id) grants.add(`spare ${id}`);
    if (isHost && hosts.has(nodeId)) grants.add(`host ${nodeId} ${ip}`);
    for (const name of names.size > 0 ? ruleNamesOf(endpoint) : []) {
      if (names.has(name)) grants.add(`${nodeId} ${ip} ${name}`);
    }
  }
  return [...grants];
}
