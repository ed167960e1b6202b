/**
 * What a projection allows, as texts to compare. If a later projection lacks one of them, a member or a right may have been taken
 * away, and the disk must have that at once: a reboot gives no right back. The compiler demands a row for each field. Pure.
 */
import {
  changesBetween,
  findOrdered,
  type Id,
  tableOf,
  walk,
  withoutShared,
} from "../../../base/mod.ts";
import type { ProjectedEndpoint, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import {
  BY_NODE,
  hostRuleNamesOf,
  projectedRoutersOf,
  ruleNamesOf,
} from "../../../protocol/mod.ts";
import { exchangedKeysOf } from "../keys/peers.ts";

type Endpoints = readonly ProjectedEndpoint[];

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
      projectedRoutersOf(route).map(({ nodeId, via, endpointId, source }) =>
        `${route.prefix} ${route.to} ${nodeId} ${via} ${endpointId} ${source}`
      )
    ),
  services: ({ services = [] }) => services.map((one) => JSON.stringify(one)),
  // An offline boot must not send clients to a target that a record no longer has.
  records: "urgent",
  // The epochs are in the row of the transit keys.
  encryption: "lazy",
  name: "lazy",
  vni: "lazy",
  subnet: "lazy",
  subnet6: "lazy",
  mtuBytes: "lazy",
  acceptedMtuBytes: "lazy",
  // A host that has missed all steps of a switchover sees only this change.
  port: "urgent",
  kubernetes: "lazy",
  spare: "lazy",
  ipRange: "lazy",
  compose: "lazy",
  guardsBridges: "urgent",
  banned: "urgent",
  // A host that boots into the same leak must have the limit that was set against it.
  maxConnections: "urgent",
  maxConnectionRate: "urgent",
  operatorConnectionLimits: "urgent",
  switchover: "urgent",
  addedSubnets: "urgent",
  shareLabels: ({ shareLabels = [] }) => shareLabels,
  // An offline boot must neither forget a log, nor resume one that was turned off.
  logConnections: "urgent",
  logOperatorId: "lazy",
  devices: "lazy",
  spareHosts: "lazy",
  signers: "lazy",
  leftOut: "lazy",
  isReverted: "lazy",
  hasEphemeralHosts: "lazy",
};

const PROJECTION: Rows<Projection> = {
  incarnation: "urgent",
  networks: (projection) =>
    projection.networks.flatMap((one) =>
      list(NETWORK, one, projection).map((grant) => `${one.id} ${grant}`)
    ),
  // Every change counts: the host confirms a revision only when its disk has it.
  tunnels: ({ tunnels = [] }) =>
    tunnels.map(({ networkId, revision }) => `${networkId} ${revision}`),
  // A host that may no longer read a listing must not keep it.
  listings: ({ listings = [] }) => listings.map(({ networkId }) => networkId),
  publishedContainers: "lazy",
  realPrefixes: "urgent",
  podLinkLocal: ({ podLinkLocal = [] }) => podLinkLocal,
  openMetadata: ({ openMetadata = [] }) => openMetadata,
  ingressHosts: ({ ingressHosts }) => ingressHosts.map((one) => `${one.nodeId} ${one.vtepAddress}`),
  sites: ({ sites }) =>
    sites?.hosts.map(({ nodeId, site, isSpoke }) => `${nodeId} ${site} ${isSpoke}`) ?? [],
  // An epoch retires when all hosts have reported the next one, so all disks must have that by then.
  transit: (_, projection) =>
    exchangedKeysOf(projection).map(({ id, encryption }) => `${id} ${encryption.epochs[0]?.epoch}`),
  // A host that boots without its loan secrets cannot borrow, and the leader relies on its report to retire the static ones.
  loanSecrets: ({ loanSecrets }) => [`${loanSecrets?.seedId} ${!loanSecrets?.secrets.length}`],
  loanChainId: "urgent",
  // `off` deletes the copies.
  workAlone: "lazy",
  cipher: "lazy",
  // An offline boot must not reveal the class again after the setting was turned off.
  copiesDscp: ({ copiesDscp }) => copiesDscp ? ["on"] : [],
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
  ingress: ({ ingress }) =>
    ingress.flatMap(({ protocol, hostPort, isEncrypted, switchover }) =>
      isEncrypted ? [] : `${protocol} ${hostPort} in the clear, ${switchover}`
    ),
  retained: "lazy",
  installed: "lazy",
  absent: "lazy",
  goneUpTo: "lazy",
  digest: "lazy",
};

/** Whether `after` has all grants of `before`. It skips the networks, hosts and endpoints that the two share: a hub has thousands. */
export function keepsGrants(before: Projection, after: Projection): boolean {
  const [had, has] = [new Map<Id, Endpoints>(), new Map<Id, Endpoints>()];
  for (const { id, endpoints } of withoutShared(after.networks, before.networks, idOf)) {
    const earlier = findOrdered(before.networks, idOf, id);
    // What an endpoint grants also depends on its network's rules. But a change of those takes a grant away by itself.
    const { removed, added } = changesBetween(earlier?.endpoints ?? endpoints, endpoints);
    // Any other endpoint of a host gives that host's grant, too.
    const others = removed.flatMap(({ nodeId }) => BY_NODE.of(endpoints, nodeId).slice(0, 1));
    had.set(id, removed);
    has.set(id, [...added, ...others]);
  }
  const grantsOf = (one: Projection, other: Projection, of: ReadonlyMap<Id, Endpoints>) =>
    new Set(list(PROJECTION, reduced(one, other, of), one));
  return grantsOf(before, after, had).isSubsetOf(grantsOf(after, before, has));
}

/** A projection with only these endpoints, and without the networks and hosts that it shares with the other. */
function reduced(
  one: Projection,
  other: Projection,
  endpoints: ReadonlyMap<Id, Endpoints>,
): Projection {
  const { networks, sites } = one;
  return {
    ...one,
    networks: withoutShared(networks, other.networks, idOf).map((network) => (
      { ...network, endpoints: tableOf(endpoints.get(network.id) ?? []) }
    )),
    ...(sites && {
      sites: {
        ...sites,
        hosts: withoutShared(sites.hosts, other.sites?.hosts ?? [], ({ nodeId }) => nodeId),
      },
    }),
  };
}

function idOf({ id }: ProjectedNetwork): Id {
  return id;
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
  for (const endpoint of walk(endpoints)) {
    const { id, ip, nodeId, vtepAddress, isSpare, isHost } = endpoint;
    grants.add(`${nodeId} ${vtepAddress}`);
    if (isSpare && nodeId === node.id) grants.add(`spare ${id}`);
    if (isHost && hosts.has(nodeId)) grants.add(`host ${nodeId} ${ip}`);
    for (const name of names.size > 0 ? (isHost ? hostRuleNamesOf : ruleNamesOf)(endpoint) : []) {
      if (names.has(name)) grants.add(`${nodeId} ${ip} ${name}`);
    }
  }
  return [...grants];
}
