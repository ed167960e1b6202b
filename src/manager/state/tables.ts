import { assert, Cidr, type Id, IpAddress, type Piece, present } from "../../base/mod.ts";
import type {
  Authority,
  Autolock,
  DeviceGateway,
  Endpoint,
  LastContact,
  Moment,
  Network,
  NetworkKeys,
  NetworkRoute,
  NetworkService,
  Node,
  Operator,
  RootHistory,
  Rule,
  Settings,
  Site,
  Token,
  Transit,
} from "../../model/mod.ts";
import {
  isManagedRoute,
  isMapped,
  Level,
  routersOf,
  sharesName,
  siteOf,
  type Spoke,
  spokeOf,
  UNNAMED_LEVEL,
} from "../../protocol/mod.ts";
import { DeviceTable } from "./devices/device_table.ts";
import { EventList } from "./events/event_list.ts";
import { changedHolders } from "./keys/holders.ts";
import { KeyTables } from "./keys/key_tables.ts";
import { ListingTable } from "./listings/listing_table.ts";
import { RecentIds } from "./recent_ids.ts";
import { type Restriction, RESTRICTIONS } from "./restrictions.ts";
import { AbandonedAddresses } from "./nodes/abandoned_addresses.ts";
import { DepartedNodes } from "./nodes/departed_nodes.ts";
import { EndpointSet } from "./networks/endpoint_set.ts";
import { formatIpv4 } from "./networks/ipam.ts";
import { NameIndex } from "./networks/name_index.ts";
import { PortIndex } from "./networks/port_index.ts";
import { type Ipv4Prefix, PrefixIndex, toIpv4Prefix } from "./networks/prefix_index.ts";
import { RevokedPlaces } from "./networks/revoked_places.ts";
import { RoundRobin } from "./networks/round_robin.ts";
import { FormerAddresses } from "./nodes/former_addresses.ts";
import { addressesInSubnets, addressesOf, hostPrefixes } from "./nodes/host_routes.ts";
import { SiteIndex } from "./nodes/site_index.ts";
import { PatternIndex } from "./operator_limits/pattern_index.ts";
import type { HubsPart, ListsOfNetwork } from "./projection/network_parts.ts";
import type { KnownHolders } from "./projection/project_keys.ts";
import type { MemberLists, TransitPiece } from "./projection/project_sites.ts";
import { ScopedLists } from "./projection/scoped_lists.ts";
import { RolloutTable } from "./rollout/rollout_table.ts";
import { ipv4Prefix, RouteTable, withoutRouter } from "./routes/route_table.ts";
import { namesSubnet, RuleTable } from "./rules/rule_table.ts";
import { ServiceTable } from "./services/service_table.ts";

/** Data of the cluster as a whole. */
export interface Cluster {
  readonly clusterId: Id;
  readonly incarnation: Id;
  /** How often it was restored or recovered: orders incarnations. */
  readonly generation: number;
  readonly authority: Authority;
  readonly rootHistory: RootHistory;
  readonly settings: Settings;
  /** Revision of the last change of settings. */
  readonly settingsRevision: number;
}

/** A search for a subnet: below the address `from` it has found nothing free. */
export interface SubnetSearch {
  readonly pool: string;
  readonly length: number;
  readonly from: number;
}

/** A list with one network alone, as its members see it. */
export interface NetworkPiece extends Piece {
  /** Whether it has hosts in several sites. */
  readonly isFar: boolean;
  /** Whether it has routes, or is a pod network. */
  readonly isRouted: boolean;
  /** The format level that its restricting options need; 0: it has none. */
  readonly level: number;
  /** Null: it is plain. */
  readonly keyed: KnownHolders | null;
}

/** What projections show of a network. Each is made when the first host needs it. */
export interface ProjectedViews {
  /** For the hosts of hubs, by the options that they were made with. */
  whole?: Map<string, NetworkPiece>;
  /** What all spokes share. */
  ofHubs?: HubsPart;
}

/** Indexes for fast look-ups in one network. */
export interface NetworkIndex {
  /** Its subnets, oldest first. */
  prefixes: readonly Ipv4Prefix[];
  readonly endpoints: EndpointSet;
  readonly byIp: Map<number, Endpoint>;
  readonly byMac: Map<string, Endpoint>;
  readonly names: NameIndex;
  /** Hosts' own interfaces, by node. */
  readonly hosts: Map<Id, Endpoint>;
  /** Nodes with an endpoint, and how many each has. */
  readonly nodes: Map<Id, number>;
  /** The kept places among its endpoints. */
  readonly kept: EndpointSet;
  /** Nodes with a kept place, and how many each has. */
  readonly keptOnNodes: Map<Id, number>;
  /** Every address below it is taken, or is a former, abandoned or revoked one: where the search begins. */
  lowestFree: number;
  /** Number of its endpoints that are in spokes. */
  spokeEndpoints: number;
  /** Null when it has changed since they were made. */
  projected: ProjectedViews | null;
  /** What they are made of. */
  readonly lists: ScopedLists<ListsOfNetwork>;
}

/** Indexes for fast look-ups of one node. */
interface NodeIndex {
  readonly endpoints: EndpointSet;
  /** Networks on which it has an endpoint, and how many on each. */
  readonly networks: Map<Id, number>;
}

/** Maximum number of freed VNIs to hold back. This only limits memory: there are 16 million VNIs. */
const REMEMBERED_VNIS = 4096;
/** Maximum number of deleted networks that the cluster remembers. */
const REMEMBERED_NETWORKS = 10_000;

/** Numbers of an IPv4 address in canonical text. */
export function ipv4Number(text: string): number {
  return Number(IpAddress.parse(text).value);
}

/**
 * All replicated data except requests, with its indexes. Every change goes through the methods, which
 * update the indexes. They check only invariants.
 */
export class Tables {
  #cluster: Cluster | null = null;
  #transit: Transit | null = null;
  timeMs = 0;
  steadyMs = 0;
  /** The limited operator whose command is being decided. It is no part of the state. */
  limitedCallerId: Id | undefined;
  revision = 0;
  /** The format level of the cluster. */
  level: number = UNNAMED_LEVEL;
  /** Those that this program knows. They are not replicated. */
  restrictions: readonly Restriction[] = RESTRICTIONS;
  autolock: Autolock = { lockKey: null, revision: 0 };
  readonly nodes: Map<Id, Node> = new Map();
  readonly networks: Map<Id, Network> = new Map();
  readonly endpoints: Map<Id, Endpoint> = new Map();
  readonly routes: RouteTable = new RouteTable();
  readonly rules: RuleTable = new RuleTable();
  readonly services: ServiceTable = new ServiceTable();
  readonly listings: ListingTable = new ListingTable((id) =>
    present(this.nodes.get(id), "The node of a container").facts.hostname
  );
  /** By network. Only those that have devices enabled. */
  readonly devices: Map<Id, DeviceTable> = new Map();
  readonly tokens: Map<Id, Token> = new Map();
  /** By name. Read them through `sites/site_table.ts`. */
  readonly storedSites: Map<string, Site> = new Map();
  readonly lastContacts: Map<Id, LastContact> = new Map();
  readonly rollouts: RolloutTable = new RolloutTable();
  readonly operators: Map<Id, Operator> = new Map();
  readonly events: EventList = new EventList(this);
  readonly former: FormerAddresses = new FormerAddresses((one) => this.#freeAddress(one));
  readonly revoked: RevokedPlaces = new RevokedPlaces((one) => this.#freeAddress(one));
  readonly abandoned: AbandonedAddresses = new AbandonedAddresses((one) => this.#freeAddress(one));
  /** The nodes that the leader has removed without an operator. */
  readonly evicted: DepartedNodes = new DepartedNodes();
  /** The nodes that were removed in any other way. */
  readonly removed: DepartedNodes = new DepartedNodes();
  /** Tells a deleted network from one that a restore has lost. Hosts take only the former off their containers. */
  readonly deletedNetworks: RecentIds = new RecentIds(REMEMBERED_NETWORKS);
  readonly keys: KeyTables = new KeyTables();
  readonly vnis: RoundRobin = new RoundRobin(4096, 2 ** 24 - 1, REMEMBERED_VNIS);

  readonly nodeByName: Map<string, Node> = new Map();
  readonly nodeBySpki: Map<string, Node> = new Map();
  /** Control and VTEP addresses of members, and how often each is used. */
  readonly memberAddresses: Map<string, number> = new Map();
  readonly networkByName: Map<string, Network> = new Map();
  readonly networksByPattern: PatternIndex = new PatternIndex(this.networks);
  readonly tokenBySecret: Map<string, Token> = new Map();
  /** Subnets, pod ranges, device ranges and the routes outside those, each held by its network. */
  readonly subnets: PrefixIndex = new PrefixIndex();
  /** The networks with IPv6, by the lowest address of their prefixes. */
  readonly subnets6: Map<bigint, Id> = new Map();
  /** Several networks can hold the same. */
  readonly serviceRanges: PrefixIndex = new PrefixIndex();
  /** The subnets as the nodes of each site see them; emptied when they change. */
  readonly projectedSubnets: Map<string, Piece> = new Map();
  /** Makes them for a further site. It is out of date while that map is empty. */
  subnetsOfSite: ((site: string) => Piece) | null = null;
  readonly sites: SiteIndex = new SiteIndex();
  /** The transit keys as the hosts of hubs see them; null when they have changed since these were made. */
  projectedTransit: Partial<Record<"withLoanSecret" | "without", TransitPiece>> | null = null;
  readonly memberLists: ScopedLists<MemberLists> = new ScopedLists();
  /** Grows with each change of the sites, the transit keys or a published service, which all projections show. It is not replicated. */
  commonChanges = 0;
  /** Whose nodes, endpoints, routes and rules have changed since it was emptied. It is not replicated. */
  readonly changedSpokes: Set<Spoke> = new Set();
  /** The sites that have got or lost a host since it was emptied. It is not replicated. */
  readonly changedSites: Set<string> = new Set();
  /** Routes and own addresses of nodes. */
  readonly hostPrefixes: PrefixIndex = new PrefixIndex();
  /** Published ports of the hubs' hosts. Those of a spoke concern no other host. */
  readonly ports: PortIndex = new PortIndex();
  /** The nodes that are managers. */
  readonly managers: Map<Id, Node> = new Map();
  /** Networks with endpoints on several nodes. */
  readonly sharedNetworks: Set<Id> = new Set();
  /** Networks whose switchover is not done, or has given up on a host. */
  readonly switchovers: Set<Id> = new Set();
  /** The networks that have an `mtuReduction`. */
  readonly mtuReductions: Set<Id> = new Set();
  /** Number of endpoints that have an alias. */
  aliasedEndpoints = 0;
  /** Number of endpoints on encrypted networks that have a port of every host. */
  encryptedIngressEndpoints = 0;
  /** The last search: until something is freed, the next one goes on from there. */
  subnetSearch: SubnetSearch | null = null;
  readonly #nodeIndex = new Map<Id, NodeIndex>();
  readonly #networkIndex = new Map<Id, NetworkIndex>();

  /** The moment of the last entry. */
  get now(): Moment {
    return { timeMs: this.timeMs, steadyMs: this.steadyMs };
  }

  get cluster(): Cluster | null {
    return this.#cluster;
  }

  /** The cluster, which every command but the first needs. */
  requireCluster(): Cluster {
    return present(this.#cluster, "The cluster");
  }

  setCluster(cluster: Cluster | null): void {
    this.#cluster = cluster;
    this.ports.projected = null;
    for (const node of this.nodes.values()) this.#touchNode(node);
    this.projectedTransit = null;
    for (const index of this.#networkIndex.values()) index.projected = null;
  }

  get transit(): Transit | null {
    return this.#transit;
  }

  /** The caller takes and releases the slot, and sets the secrets. */
  setTransit(transit: Transit | null): void {
    if (transit === null && this.#transit !== null) this.keys.forgetSecrets(this.#transit.id);
    for (const id of changedHolders(this.#transit?.keys ?? null, transit?.keys ?? null)) {
      this.memberLists.touch(id, this.spokeOfNode(id));
    }
    this.#transit = transit;
    this.projectedTransit = null;
    this.ports.projected = null;
    this.commonChanges++;
  }

  /** The keys of an encrypted network, or the transit keys; null: nothing with keys has this id. */
  keysOf(id: Id): NetworkKeys | null {
    return id === this.#transit?.id ? this.#transit.keys : this.networks.get(id)?.keys ?? null;
  }

  /** Replaces what {@linkcode Tables.keysOf} returns. */
  putKeys(id: Id, keys: NetworkKeys): void {
    if (id === this.#transit?.id) this.setTransit({ id, keys });
    else this.putNetwork({ ...present(this.networks.get(id), "The network of keys"), keys });
  }

  nodeIndex(id: Id): NodeIndex {
    return present(this.#nodeIndex.get(id), "The node");
  }

  networkIndex(id: Id): NetworkIndex {
    return present(this.#networkIndex.get(id), "The network");
  }

  /** Whether a spoke has an endpoint on a network, which need not exist. */
  hasSpokesOn(networkId: Id): boolean {
    return (this.#networkIndex.get(networkId)?.spokeEndpoints ?? 0) > 0;
  }

  /** The spoke of a member. */
  spokeOfNode(nodeId: Id): Spoke {
    return spokeOf(this.nodes.get(nodeId));
  }

  /** Adds a node or replaces it. The caller takes its index. */
  putNode(node: Node): void {
    const old = this.nodes.get(node.id);
    if (old === undefined) {
      this.#nodeIndex.set(node.id, { endpoints: new EndpointSet(), networks: new Map() });
    } else this.#unindexNode(old);
    this.nodes.set(node.id, node);
    this.nodeByName.set(node.facts.hostname.toLowerCase(), node);
    for (const { spkiHash } of node.certificates) this.nodeBySpki.set(spkiHash, node);
    for (const address of addressesOf(node)) count(this.memberAddresses, address, 1);
    if (node.role === "manager") this.managers.set(node.id, node);
    this.#replaceInSites(old, node);
    this.keys.loans.replaceNode(old, node);
    if (old !== undefined && spokeOf(old) !== spokeOf(node)) {
      this.projectedSubnets.clear();
      this.setCluster(this.#cluster);
    }
    const isSame = old?.facts === node.facts && old.site === node.site && old.role === node.role;
    const hasSameLabels = old?.labels === node.labels && old.claimedLabels === node.claimedLabels;
    const hasSameKeys = old?.bootKey === node.bootKey && old.certificates === node.certificates;
    if (!isSame || !hasSameLabels || !hasSameKeys) this.#projectAnew(node.id);
    if (isSame) return;
    // To make them anew takes a look at every node.
    if ([old ?? node, node].some((one) => addressesInSubnets(one, this.subnets).length > 0)) {
      this.projectedSubnets.clear();
    }
    if (old?.site !== node.site && this.routes.ofNode(node.id).some(isMapped)) {
      this.projectedSubnets.clear();
    }
    this.ports.projected = null;
    if (old?.facts === node.facts) return;
    if (old?.facts.hostname !== node.facts.hostname) this.listings.touchNode(node.id);
    if (old !== undefined) this.#freeHostPrefixes(old);
    for (const prefix of hostPrefixes(node)) this.hostPrefixes.add(prefix, node.id);
  }

  /** Removes a node that has no endpoints, and its routers. The caller releases its index. */
  deleteNode(node: Node): void {
    assert(this.nodeIndex(node.id).endpoints.size === 0, "a node goes after its endpoints");
    this.revoked.forget(this.revoked.ofNode(node.id));
    for (const route of this.routes.ofNode(node.id)) {
      const rest = withoutRouter(route, node.id);
      if (rest === null) this.deleteRoute(route);
      else this.putRoute(rest);
    }
    this.#unindexNode(node);
    this.#freeHostPrefixes(node);
    this.nodes.delete(node.id);
    this.lastContacts.delete(node.id);
    this.rollouts.deleteTurn(node.id);
    this.#replaceInSites(node, undefined);
    this.keys.loans.replaceNode(node, undefined);
    this.#nodeIndex.delete(node.id);
    this.projectedSubnets.clear();
    this.ports.projected = null;
  }

  /** Adds a network or replaces it: its name, VNI, first subnet and ranges never change. */
  putNetwork(network: Network): void {
    if (this.networks.has(network.id)) this.networkIndex(network.id).projected = null;
    else {
      const prefix = toIpv4Prefix(Cidr.parse(network.subnet));
      this.networksByPattern.add(network);
      this.#networkIndex.set(network.id, {
        prefixes: [prefix],
        endpoints: new EndpointSet(),
        byIp: new Map(),
        byMac: new Map(),
        names: new NameIndex(),
        hosts: new Map(),
        nodes: new Map(),
        kept: new EndpointSet(),
        keptOnNodes: new Map(),
        lowestFree: prefix.start + 2,
        spokeEndpoints: 0,
        projected: null,
        lists: new ScopedLists(),
      });
      for (const [index, held] of this.#prefixesOf(network)) index.add(held, network.id);
      this.projectedSubnets.clear();
    }
    this.#setAddedSubnets(network.id, network.addedSubnets ?? []);
    if (network.subnet6 !== undefined && this.networks.get(network.id)?.subnet6 === undefined) {
      this.subnets6.set(Cidr.parse(network.subnet6).address.value, network.id);
      this.ports.projected = null;
      this.projectedSubnets.clear();
    }
    const keys = this.networks.get(network.id)?.keys ?? null;
    this.#noteSwitchover(this.networks.get(network.id), network);
    if (network.mtuReduction) this.mtuReductions.add(network.id);
    else this.mtuReductions.delete(network.id);
    if (network.shareLabels) this.listings.networkIds.add(network.id);
    else this.listings.networkIds.delete(network.id);
    this.keys.replace(network.id, keys, network.keys);
    for (const id of changedHolders(keys, network.keys)) this.#touch(network.id, id);
    this.networks.set(network.id, network);
    this.networkByName.set(network.name, network);
  }

  /** Removes a network that has no endpoints with its routes and rules, and frees its VNI. The caller releases its slot. */
  deleteNetwork(network: Network): void {
    this.#forgetNetwork(network);
    if (this.level >= Level.workloads) this.deletedNetworks.add(network.id);
    this.vnis.release(network.vni);
    this.subnetSearch = null;
  }

  /**
   * Runs `work` while the tables have this network, which may be new. `work` may change its routes and services, and nothing
   * else. Afterwards all replicated data is as before, also in its order, because only the leader runs a dry run.
   */
  rehearse<Result>(network: Network, work: () => Result): Result {
    const { id, subnet6 } = network;
    const before = this.networks.get(id);
    const [routes, services] = [
      () => new Set(this.routes.ofNetwork(id)),
      () => new Set(this.services.of(id).values()),
    ];
    const old = { routes: routes(), services: services() };
    const order = old.routes.size > 0 ? this.routes.all() : [];
    if (network !== before) this.putNetwork(network);
    try {
      return work();
    } finally {
      for (const added of services().difference(old.services)) this.deleteService(added);
      for (const lost of old.services.difference(services())) this.putService(lost);
      for (const added of routes().difference(old.routes)) this.deleteRoute(added);
      const lostRoutes = old.routes.difference(routes());
      for (const lost of lostRoutes) this.putRoute(lost);
      if (lostRoutes.size > 0) this.routes.restoreOrder(order);
      if (before === undefined) this.#forgetNetwork(network);
      else if (network !== before) this.putNetwork(before);
      if (subnet6 !== undefined && before?.subnet6 === undefined) {
        this.subnets6.delete(Cidr.parse(subnet6).address.value);
      }
    }
  }

  #forgetNetwork(network: Network): void {
    const index = this.networkIndex(network.id);
    assert(index.endpoints.size === 0, "a network goes after its endpoints");
    this.revoked.forget(this.revoked.ofNetwork(network.id));
    this.abandoned.forgetNetwork(network.id);
    this.listings.forgetNetwork(network.id);
    for (const former of this.former.of(network.id).values()) this.former.forget(former);
    for (const route of this.routes.ofNetwork(network.id)) this.deleteRoute(route);
    this.rules.set(network.id, []);
    this.#setAddedSubnets(network.id, []);
    for (const service of this.services.of(network.id).values()) this.deleteService(service);
    for (const [index, held] of this.#prefixesOf(network)) index.remove(held, network.id);
    if (network.subnet6 !== undefined) {
      this.subnets6.delete(Cidr.parse(network.subnet6).address.value);
    }
    this.projectedSubnets.clear();
    this.networks.delete(network.id);
    this.networkByName.delete(network.name);
    this.networksByPattern.delete(network);
    this.switchovers.delete(network.id);
    this.mtuReductions.delete(network.id);
    this.#networkIndex.delete(network.id);
    this.keys.replace(network.id, network.keys, null);
  }

  /** Adds a route, or replaces one that has the same prefix and network. */
  putRoute(route: NetworkRoute): void {
    assert(this.nodes.has(route.nodeId), "a route has a node");
    for (const one of [this.routes.get(route.prefix) ?? route, route]) this.#touchRouters(one);
    this.#noteRoute(route);
    this.routes.put(route);
    if (isManagedRoute(route)) return;
    this.subnets.add(ipv4Prefix(route.prefix), route.networkId);
    this.projectedSubnets.clear();
  }

  deleteRoute(route: NetworkRoute): void {
    this.#touchRouters(route);
    this.#noteRoute(route);
    this.routes.delete(route);
    if (isManagedRoute(route)) return;
    this.subnets.remove(ipv4Prefix(route.prefix), route.networkId);
    this.projectedSubnets.clear();
  }

  /** Adds a network's gateway, or replaces it. Its range never changes. */
  putGateway(gateway: DeviceGateway): void {
    const devices = this.devices.get(gateway.networkId);
    if (devices !== undefined) {
      devices.gateway = gateway;
      return;
    }
    this.devices.set(gateway.networkId, new DeviceTable(gateway));
    this.subnets.add(ipv4Prefix(gateway.range), gateway.networkId);
    this.projectedSubnets.clear();
  }

  /** Removes a gateway with its devices, and frees its range. */
  deleteGateway({ networkId, range }: DeviceGateway): void {
    this.devices.delete(networkId);
    this.subnets.remove(ipv4Prefix(range), networkId);
    this.projectedSubnets.clear();
  }

  /** Replaces all rules of a network. They are ordered by id. */
  putRules(networkId: Id, rules: readonly Rule[]): void {
    this.networkIndex(networkId).projected = null;
    this.changedSpokes.add(undefined);
    this.rules.set(networkId, rules);
  }

  /** Adds a service, or replaces the one with the same name and address. */
  putService(service: NetworkService): void {
    this.networkIndex(service.networkId).projected = null;
    this.#noteIngress([service, this.services.at(service.ip) ?? service]);
    this.services.put(service);
  }

  deleteService(service: NetworkService): void {
    const index = this.networkIndex(service.networkId);
    index.projected = null;
    index.lowestFree = Math.min(index.lowestFree, ipv4Number(service.ip));
    this.#noteIngress([service]);
    this.services.delete(service);
  }

  /** Whether a service has this address of a network. */
  isVirtualIp(networkId: Id, ip: number): boolean {
    return this.services.of(networkId).size > 0 && this.services.at(formatIpv4(ip)) !== undefined;
  }

  /** Whether an ingress port leads to an encrypted network. */
  get hasEncryptedIngress(): boolean {
    return this.encryptedIngressEndpoints > 0 ||
      this.services.published().some(({ networkId }) => this.keysOf(networkId) !== null);
  }

  addEndpoint(endpoint: Endpoint): void {
    assert(!this.endpoints.has(endpoint.id), "an endpoint is added once");
    const network = this.networkIndex(endpoint.networkId);
    const node = this.nodeIndex(endpoint.nodeId);
    this.endpoints.set(endpoint.id, endpoint);
    this.#touchEndpoint(endpoint);
    network.projected = null;
    network.endpoints.add(endpoint);
    const { networkId, nodeId, name, spoke } = endpoint;
    assert(spoke === this.spokeOfNode(nodeId), "an endpoint is in the spoke of its node");
    this.changedSpokes.add(spoke);
    const ip = ipv4Number(endpoint.ip);
    this.former.forget(this.former.of(networkId).get(ip));
    if (name !== null) this.former.forgetName({ networkId, name, nodeId, spoke });
    this.abandoned.forget({ networkId, ip });
    network.byIp.set(ip, endpoint);
    network.byMac.set(endpoint.mac, endpoint);
    network.names.add(endpoint);
    if (endpoint.isHost === true) network.hosts.set(nodeId, endpoint);
    count(network.nodes, endpoint.nodeId, 1);
    if (endpoint.kept !== undefined) {
      network.kept.add(endpoint);
      count(network.keptOnNodes, nodeId, 1);
    }
    if (network.nodes.size > 1) this.sharedNetworks.add(networkId);
    node.endpoints.add(endpoint);
    if (endpoint.aliases.length > 0) this.aliasedEndpoints++;
    count(node.networks, endpoint.networkId, 1);
    if (spoke !== undefined) {
      network.spokeEndpoints++;
      return;
    }
    if (this.#hasEncryptedIngress(endpoint)) this.encryptedIngressEndpoints++;
    this.ports.add(endpoint);
    this.#noteIngress(this.services.servedBy(endpoint));
  }

  /** Replaces an endpoint by its next version, which keeps the metadata of its container. */
  replaceEndpoint(before: Endpoint, after: Endpoint): void {
    const container = this.listings.get(before.id);
    this.deleteEndpoint(before);
    this.addEndpoint(after);
    if (container !== undefined) this.listings.put(container);
  }

  deleteEndpoint(endpoint: Endpoint): void {
    const network = this.networkIndex(endpoint.networkId);
    const node = this.nodeIndex(endpoint.nodeId);
    const ip = ipv4Number(endpoint.ip);
    this.endpoints.delete(endpoint.id);
    this.#touchEndpoint(endpoint);
    network.projected = null;
    network.endpoints.delete(endpoint);
    network.byIp.delete(ip);
    network.byMac.delete(endpoint.mac);
    network.names.delete(endpoint);
    if (endpoint.isHost === true) network.hosts.delete(endpoint.nodeId);
    const { networkId, nodeId, kept, spoke } = endpoint;
    this.changedSpokes.add(spoke);
    const { name } = kept ?? endpoint;
    const isShared = this.level >= Level.names && sharesName(kept ?? endpoint);
    // The name of a kept place may have had a different address since.
    const isOutdated = kept !== undefined && name !== null &&
      (this.former.named({ networkId, name, nodeId, spoke }) !== undefined ||
        network.names.called(name, spoke).some((one) => !isShared || one.nodeId === nodeId));
    if (name === null || isOutdated) this.#freeAddress({ networkId, ip });
    else {this.former.add({
        networkId,
        name,
        ip,
        ...(isShared && { nodeId }),
        ...(spoke && { spoke }),
      });}
    if (kept !== undefined) {
      network.kept.delete(endpoint);
      count(network.keptOnNodes, nodeId, -1);
    }
    count(network.nodes, endpoint.nodeId, -1);
    if (network.nodes.size < 2) this.sharedNetworks.delete(endpoint.networkId);
    node.endpoints.delete(endpoint);
    if (endpoint.aliases.length > 0) this.aliasedEndpoints--;
    this.services.drained.delete(endpoint.id);
    this.services.verdicts.delete(endpoint.id);
    this.listings.delete(endpoint.id);
    count(node.networks, endpoint.networkId, -1);
    if (spoke !== undefined) {
      network.spokeEndpoints--;
      return;
    }
    if (this.#hasEncryptedIngress(endpoint)) this.encryptedIngressEndpoints--;
    this.ports.delete(endpoint);
    this.#noteIngress(this.services.servedBy(endpoint));
  }

  putToken(token: Token): void {
    this.tokens.set(token.id, token);
    this.tokenBySecret.set(token.secretHash, token);
  }

  deleteToken(token: Token): void {
    this.tokens.delete(token.id);
    this.tokenBySecret.delete(token.secretHash);
  }

  /** These services, or their replicas, change. Every host sees that if one of them is published. */
  #noteIngress(services: readonly NetworkService[]): void {
    if (services.every(({ published }) => published === undefined)) return;
    this.ports.projected = null;
    this.commonChanges++;
  }

  #noteRoute({ networkId, nodeId }: NetworkRoute): void {
    this.networkIndex(networkId).projected = null;
    this.changedSpokes.add(this.spokeOfNode(nodeId));
    // Which spokes get such a rule depends on the routes.
    if (this.rules.of(networkId).some(namesSubnet)) this.changedSpokes.add(undefined);
  }

  #noteSwitchover(before: Network | undefined, { id, keys, switchover }: Network): void {
    if (before?.switchover === switchover) return;
    if (switchover && (switchover.step !== "done" || switchover.givenUp.length > 0)) {
      this.switchovers.add(id);
    } else this.switchovers.delete(id);
    this.ports.projected = null;
    if (before === undefined || (before.keys === null) === (keys === null)) return;
    const { length } = this.networkIndex(id).endpoints.ordered()
      .filter(({ spoke, ports }) =>
        spoke === undefined && ports.some(({ mode }) => mode === "ingress")
      );
    this.encryptedIngressEndpoints += keys === null ? -length : length;
  }

  /** The list changes only at its end. It gets shorter only after a rehearsal, and when its network goes. */
  #setAddedSubnets(networkId: Id, subnets: readonly string[]): void {
    const index = this.networkIndex(networkId);
    if (index.prefixes.length === subnets.length + 1) return;
    for (const prefix of index.prefixes.slice(1)) this.subnets.remove(prefix, networkId);
    index.prefixes = [...index.prefixes.slice(0, 1), ...subnets.map(ipv4Prefix)];
    for (const prefix of index.prefixes.slice(1)) {
      this.subnets.add(prefix, networkId);
      this.#freeAddress({ networkId, ip: prefix.start + 2 });
    }
    this.projectedSubnets.clear();
  }

  /** The prefixes that a network has for its whole life, each with its index. */
  #prefixesOf({ subnet, kubernetes }: Network): (readonly [PrefixIndex, Ipv4Prefix])[] {
    const own = [this.subnets, ipv4Prefix(subnet)] as const;
    return kubernetes === undefined ? [own] : [
      own,
      [this.subnets, ipv4Prefix(kubernetes.podRange)],
      [this.serviceRanges, ipv4Prefix(kubernetes.serviceRange)],
    ];
  }

  #freeAddress({ networkId, ip }: { readonly networkId: Id; readonly ip: number }): void {
    const index = this.networkIndex(networkId);
    index.lowestFree = Math.min(index.lowestFree, ip);
  }

  #hasEncryptedIngress({ networkId, ports }: Endpoint): boolean {
    return ports.some(({ mode }) => mode === "ingress") && this.keysOf(networkId) !== null;
  }

  /** Peers see a changed node: marks all networks that it has endpoints on or holds keys of as stale. */
  #projectAnew(nodeId: Id): void {
    this.projectedTransit = null;
    for (
      const networkId of [...this.nodeIndex(nodeId).networks.keys(), ...this.keys.heldBy(nodeId)]
    ) {
      this.networkIndex(networkId).projected = null;
    }
  }

  /** What the lists of a network have of a node may have changed. */
  #touch(networkId: Id, nodeId: Id): void {
    this.networkIndex(networkId).lists.touch(nodeId, this.spokeOfNode(nodeId));
  }

  /** A route shows the endpoints of all its routers. */
  #touchEndpoint({ networkId, nodeId }: Endpoint): void {
    this.#touch(networkId, nodeId);
    for (const route of this.routes.ofNode(nodeId)) this.#touchRouters(route);
  }

  #touchRouters(route: NetworkRoute): void {
    for (const { nodeId } of routersOf(route)) this.#touch(route.networkId, nodeId);
  }

  /** The node may be as it was before a change. */
  #touchNode(node: Node): void {
    const [{ id }, spoke] = [node, spokeOf(node)];
    this.memberLists.touch(id, spoke);
    const routed = this.routes.ofNode(id).map(({ networkId }) => networkId);
    for (const one of [...this.nodeIndex(id).networks.keys(), ...this.keys.heldBy(id), ...routed]) {
      this.networkIndex(one).lists.touch(id, spoke);
    }
  }

  #replaceInSites(before: Node | undefined, after: Node | undefined): void {
    for (const node of [before, after]) {
      if (node === undefined) continue;
      this.changedSpokes.add(spokeOf(node));
      this.changedSites.add(siteOf(node));
      this.#touchNode(node);
    }
    const hadIpv6 = this.sites.hasIpv6;
    if (this.sites.replace(before, after)) this.commonChanges++;
    const left = spokeOf(before);
    if (left !== undefined && !this.sites.members.has(left)) {
      this.memberLists.forget(left);
      for (const { lists } of this.#networkIndex.values()) lists.forget(left);
    }
    if (this.sites.hasIpv6 === hadIpv6) return;
    // The MTU between sites is different now.
    for (const index of this.#networkIndex.values()) index.projected = null;
  }

  #freeHostPrefixes(node: Node): void {
    for (const prefix of hostPrefixes(node)) this.hostPrefixes.remove(prefix, node.id);
    this.subnetSearch = null;
  }

  #unindexNode(node: Node): void {
    this.nodeByName.delete(node.facts.hostname.toLowerCase());
    for (const { spkiHash } of node.certificates) this.nodeBySpki.delete(spkiHash);
    for (const address of addressesOf(node)) count(this.memberAddresses, address, -1);
    this.managers.delete(node.id);
  }
}

function count(counts: Map<string, number>, key: string, change: number): void {
  const next = (counts.get(key) ?? 0) + change;
  if (next === 0) counts.delete(key);
  else counts.set(key, next);
}
