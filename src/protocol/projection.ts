import {
  continueTable,
  findOrdered,
  type Id,
  isSameJson,
  joinLists,
  mergeOrdered,
  type PieceReader,
  tableOf,
  view,
} from "../base/mod.ts";
import type {
  IngressPort,
  InstalledNetwork,
  ProjectedContainer,
  ProjectedEndpoint,
  ProjectedListing,
  ProjectedNetwork,
  ProjectedRule,
  ProjectedRules,
  ProjectedSites,
  ProjectedTransit,
  Projection,
  PublishedPort,
  SiteHost,
} from "../model/mod.ts";
import { ofChangedIds } from "./endpoints/indexes.ts";
import { type PackedInstalled, unpackInstalled } from "./installed.ts";
import { OWN_LEVEL } from "./levels.ts";
import { endpointsInOrder, inOrder } from "./spokes/projection_order.ts";

/** Ports of the receiver that lead to one of its endpoints. They are sent apart from what all members get. */
export interface PublishedPorts {
  /** The endpoint. */
  readonly endpointId: Id;
  /** Not empty. */
  readonly ports: readonly PublishedPort[];
}

/** A rule as it is sent. Many rules trust the same hosts, so it only names their list. */
export interface SentRule extends Omit<ProjectedRule, "nodeIds"> {
  /** A key of the network's `trusts`. */
  readonly trust?: string;
}

interface SentRules {
  readonly rules: readonly SentRule[];
  /** Absent: no rule is limited to some hosts. */
  readonly trusts?: Readonly<Record<string, readonly Id[]>>;
}

/** A listing as it is sent: in runs, which follow each other in the order of ids. */
interface SentListing extends Omit<ProjectedListing, "containers"> {
  readonly containers: readonly (readonly ProjectedContainer[])[];
}

/** A projection as it is sent. Its endpoints have no ports, so they are equal for all members of a network. */
interface SentProjection
  extends Omit<Projection, "digest" | "transit" | "installed" | "sites" | "listings"> {
  readonly listings?: readonly SentListing[];
  readonly sites?: ProjectedSites & {
    /** The hosts of spokes. An older program would take them for equals, so they are in a field that it ignores. */
    readonly spokeHosts?: readonly SiteHost[];
  };
  /** At most one item. It is a piece of its own, so that a projection names it with one digest. */
  readonly addresses?: readonly Pick<
    Projection,
    | "subnets"
    | "subnets6"
    | "membersInSubnets"
    | "lans"
    | "behindEndpoints"
    | "realPrefixes"
    | "serviceRanges"
  >[];
  /** At most one item, for the same reason. */
  readonly transits?: readonly ProjectedTransit[];
  /**
   * The networks with hosts in several sites. An older program would send to these hosts in the clear, and the leader may
   * not know yet that a host has gone back to one. So they are in a field that it ignores.
   */
  readonly farNetworks?: readonly ProjectedNetwork[];
  /** The networks with routes, and pod networks. For the same reason, they are in a field of their own. */
  readonly routedNetworks?: readonly ProjectedNetwork[];
  /**
   * The networks with IPv6, multicast or rules. The programs that know routes ignore this field, too.
   */
  readonly extendedNetworks?: readonly ProjectedNetwork[];
  /** The networks with any later restriction. Each names the format level that it needs, and a program below that leaves it out. */
  readonly levelledNetworks?: readonly (ProjectedNetwork & { readonly level: number })[];
  /** Packed, if the receiver has named its pieces and the leader knows what that means. */
  readonly installed?: readonly (InstalledNetwork | PackedInstalled)[];
  readonly published: readonly PublishedPorts[];
  /** The ports for IPv6 clients. An older program would fail at their addresses. */
  readonly published6?: readonly PublishedPorts[];
  /** The ports of every host that are for IPv6 clients alone. An older program would open them for IPv4. */
  readonly ingress6?: readonly IngressPort[];
}

const withPorts = view<
  ProjectedEndpoint,
  ProjectedEndpoint,
  ReadonlyMap<Id, readonly PublishedPorts[]>
>({
  show(endpoint, portsOf) {
    const ports = portsOf.get(endpoint.id)?.flatMap(({ ports }) => ports);
    return [ports === undefined ? endpoint : { ...endpoint, ports }];
  },
  staleIn: ofChangedIds,
});

/**
 * Reads the news of a projection; null: it has a different version. Nothing else is
 * checked, because it comes from a manager of this cluster.
 *
 * @param digest of the projection, which is sent beside it
 * @param before the projection that was read last, whose tables this one continues
 * @throws {SyntaxError} when it is not JSON
 * @throws {TypeError} when one of its pieces was never received
 */
export function readProjection(
  reader: PieceReader,
  news: Uint8Array,
  digest: string,
  before: Projection | null = null,
): Projection | null {
  const [content] = reader.read(news, digest) ?? [];
  if (!isContent(content)) return null;
  const {
    networks,
    farNetworks = [],
    routedNetworks = [],
    extendedNetworks = [],
    levelledNetworks = [],
    published,
    published6 = [],
    ingress6,
    addresses,
    sites,
    listings,
    transits: [transit] = [],
    ...rest
  } = content;
  const portsOf = Map.groupBy([...published, ...published6], ({ endpointId }) => endpointId);
  const readNetwork = (one: SentProjection["networks"][number]): ProjectedNetwork => {
    const endpoints = rest.node.isSpoke ? endpointsInOrder(one.endpoints) : one.endpoints;
    const earlier = findOrdered(before?.networks ?? [], ({ id }) => id, one.id);
    if (earlier !== null) continueTable(endpoints, earlier.endpoints);
    const network = {
      ...one,
      endpoints: portsOf.size === 0 ? endpoints : withPorts(endpoints, portsOf),
      ...(one.rules &&
        { rules: { defaultAction: one.rules.defaultAction, rules: readRules(one.rules) } }),
      ...(one.border && { border: { rules: readRules(one.border) } }),
    };
    // A network that has not changed stays the same object, so that its readers can skip it.
    const isSame = earlier?.endpoints === network.endpoints && isSameJson(earlier, network);
    return isSame ? earlier : network;
  };
  for (const { networkId, devices } of rest.tunnels ?? []) {
    const earlier = before?.tunnels?.find((one) => one.networkId === networkId);
    if (earlier !== undefined) continueTable(devices, earlier.devices);
  }
  const known = levelledNetworks.flatMap(({ level, ...one }) => level <= OWN_LEVEL ? [one] : []);
  const all = [...networks, ...farNetworks, ...routedNetworks, ...extendedNetworks, ...known].sort((
    one,
    other,
  ) => one.id < other.id ? -1 : 1);
  const keyed = new Map([...all, ...content.transits ?? []].map((one) => [one.id, one.encryption]));
  const projection: Projection = {
    ...rest,
    ...(sites !== undefined && { sites: readSites(sites) }),
    installed: (content.installed ?? []).map((one) =>
      "members" in one ? one : unpackInstalled(one, keyed.get(one.networkId)?.holders ?? [])
    ),
    ...(ingress6 !== undefined && { ingress: [...rest.ingress, ...ingress6] }),
    ...(listings && { listings: listings.map((one) => readListing(one, before)) }),
    ...addresses?.[0],
    ...(transit !== undefined && { transit }),
    networks: all.map(readNetwork),
    digest,
  };
  return projection.node.isSpoke ? inOrder(projection) : projection;
}

/** The hosts of the hubs, and all hosts, by those of the spokes. A list that stays the same object keeps its index. */
const allHosts = new WeakMap<object, readonly [readonly SiteHost[], readonly SiteHost[]]>();

function readSites({ spokeHosts, ...sites }: NonNullable<SentProjection["sites"]>): ProjectedSites {
  if (spokeHosts === undefined) return sites;
  const [ofHubs, known] = allHosts.get(spokeHosts) ?? [];
  const hosts = known !== undefined && ofHubs === sites.hosts
    ? known
    : mergeOrdered(spokeHosts, sites.hosts, ({ nodeId }) => nodeId);
  allHosts.set(spokeHosts, [sites.hosts, hosts]);
  return { ...sites, hosts };
}

/** A listing that has not changed stays the same object. */
const wholeListings = new WeakMap<SentListing, ProjectedListing>();

function readListing(sent: SentListing, before: Projection | null): ProjectedListing {
  return wholeListings.getOrInsertComputed(sent, ({ networkId, containers: runs }) => {
    const containers = tableOf(joinLists([[], ...runs]));
    const earlier = before?.listings?.find((one) => one.networkId === networkId);
    if (earlier !== undefined) continueTable(containers, earlier.containers);
    return { networkId, containers };
  });
}

function readRules({ rules, trusts }: SentRules): ProjectedRules["rules"] {
  if (trusts === undefined) return rules;
  return rules.map(({ trust, ...rule }) =>
    trust === undefined ? rule : { ...rule, nodeIds: trusts[trust] ?? [] }
  );
}

function isContent(value: unknown): value is SentProjection {
  return value !== null && typeof value === "object" && "v" in value && value.v === 2;
}
