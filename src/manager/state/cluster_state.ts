import { hostOf, type Id, type Table, tableOf, view } from "../../base/mod.ts";
import type {
  Authority,
  Autolock,
  ClusterEvent,
  Command,
  CommandBodies,
  CommandEntry,
  CommandKind,
  DeviceGateway,
  Endpoint,
  Incarnation,
  KeyHolder,
  Moment,
  Network,
  NetworkExistence,
  NetworkKeys,
  NetworkRoute,
  NetworkService,
  Node,
  Operator,
  OperatorLimits,
  Outcome,
  Rejection,
  RequestRecord,
  RootHistory,
  Rule,
  RuleEnd,
  Settings,
  Site,
  Token,
  Transit,
  WaitingNumber,
  WorkloadVerdict,
} from "../../model/mod.ts";
import { ruleNamesOf, siteOf, type Spoke } from "../../protocol/mod.ts";
import type { NetworkDevices } from "./devices/device_table.ts";
import { type EnablePlan, planGateway } from "./devices/gateways.ts";
import { deviceHostOf, tunnelHostsOf } from "./devices/placement.ts";
import { resolvedRules } from "./devices/selectors.ts";
import type { EventSelection } from "./events/event_list.ts";
import { addressShortageOf, type AddressUsage } from "./networks/address_usage.ts";
import { mergedSubnets } from "./networks/free_subnets.ts";
import { type SwitchoverHosts, switchoverHostsOf } from "./networks/switchover.ts";
import { hostsOn } from "./nodes/sites.ts";
import { networkMtuBytes, refusalOfVtep, type SizedNetwork } from "./nodes/underlay.ts";
import type { Applied } from "./applied.ts";
import { applyEntry, wouldChange } from "./apply_entry.ts";
import { automaticPrefix, type PrefixNeed } from "./automatic_prefix.ts";
import { type LoanStep, nextLoanStep } from "./keys/loan_seed.ts";
import { needsTransit } from "./keys/transit.ts";
import { withheldNetworks } from "./restrictions.ts";
import { type NameClaim, nameHolders } from "./networks/endpoint_names.ts";
import { type UnservedPorts, unservedPortsOf } from "./networks/unserved_ports.ts";
import { AnsweredRequests } from "./requests.ts";
import { contestedAddresses, countNotKept, isNotKept } from "./networks/kept_places.ts";
import { membershipOf, type NodeMembership } from "./nodes/departed_nodes.ts";
import { isRouter } from "./nodes/eviction.ts";
import { spokeOfEnd } from "./projection/spoke_of_end.ts";
import { revisionOf } from "./projection/project_keys.ts";
import type { RolloutFacts } from "./rollout/rollout_table.ts";
import { endpointOfRoute } from "./routes/routes.ts";
import { tryRuleChange } from "./rules/trial.ts";
import { hasIngressPorts } from "./services/ingress.ts";
import { obstacleToOwnSite } from "./sites/blocked_esp.ts";
import { allSites } from "./sites/site_table.ts";
import { partsOfSite, type SiteParts } from "./sites/sites.ts";
import { planPut } from "./spec/put.ts";
import { type TaggedPart, tagOf } from "./spec/tags.ts";
import { ipv4Number, Tables } from "./tables.ts";
import { refusalByLimits, tryCommand } from "./trial.ts";

const notKept = view<Endpoint, Endpoint>({ show: (one) => isNotKept(one) ? [one] : [] });

/** The contents of a {@linkcode ClusterState}, for snapshots and projections. */
export interface Internals {
  readonly tables: Tables;
  readonly requests: AnsweredRequests;
}

let reveal: (state: ClusterState) => Internals;
let assemble: (internals: Internals) => ClusterState;

/**
 * The state of the cluster. It changes only in {@linkcode ClusterState.apply}. Readers see the maps
 * themselves, so what they read is consistent only until the next `await`. The objects in the maps never
 * change: a changed network is a new object.
 */
export class ClusterState {
  readonly #tables: Tables;
  readonly #requests: AnsweredRequests;

  private constructor(internals: Internals) {
    this.#tables = internals.tables;
    this.#requests = internals.requests;
  }

  static {
    reveal = (state) => ({ tables: state.#tables, requests: state.#requests });
    assemble = (internals) => new ClusterState(internals);
  }

  /** Before the first command: no cluster yet. */
  static empty(): ClusterState {
    return new ClusterState({ tables: new Tables(), requests: new AnsweredRequests() });
  }

  /** Whether `cluster.create` was applied. Before that, some of the getters below throw. */
  get exists(): boolean {
    return this.#tables.cluster !== null;
  }

  /**
   * The cluster to which the certificates, streams and keys belong.
   *
   * @throws {InvariantError} before the cluster exists
   */
  get clusterId(): Id {
    return this.#tables.requireCluster().clusterId;
  }

  /**
   * Changes with each restore or recovery.
   *
   * @throws {InvariantError} before the cluster exists
   */
  get incarnation(): Id {
    return this.#tables.requireCluster().incarnation;
  }

  /** How many incarnations there were before. @throws {InvariantError} before the cluster exists */
  get generation(): number {
    return this.#tables.requireCluster().generation;
  }

  /**
   * Roots and the key that signs.
   *
   * @throws {InvariantError} before the cluster exists
   */
  get authority(): Authority {
    return this.#tables.requireCluster().authority;
  }

  /** How the authority came to its present root. @throws {InvariantError} before the cluster exists */
  get rootHistory(): RootHistory {
    return this.#tables.requireCluster().rootHistory;
  }

  /**
   * All settings.
   *
   * @throws {InvariantError} before the cluster exists
   */
  get settings(): Settings {
    return this.#tables.requireCluster().settings;
  }

  /** Revision of the last change of the settings; 0 before the cluster exists. */
  get settingsRevision(): number {
    return this.#tables.cluster?.settingsRevision ?? 0;
  }

  /** The format level: nothing newer is written. */
  get level(): number {
    return this.#tables.level;
  }

  /** How many commands have changed the state. */
  get revision(): number {
    return this.#tables.revision;
  }

  /** The moment of the last entry. A leader writes one at least every minute. */
  get now(): Moment {
    return this.#tables.now;
  }

  /** The leader's wall clock at the last entry. It may go back. */
  get timeMs(): number {
    return this.#tables.timeMs;
  }

  /** All members. */
  get nodes(): ReadonlyMap<Id, Node> {
    return this.#tables.nodes;
  }

  /** All networks. */
  get networks(): ReadonlyMap<Id, Network> {
    return this.#tables.networks;
  }

  /** Whether a network has endpoints on several nodes. */
  get hasSharedNetworks(): boolean {
    return this.#tables.sharedNetworks.size > 0;
  }

  /** Ids of all that has keys: the encrypted networks, and the transit keys. */
  get keyedIds(): Iterable<Id> {
    return this.#tables.keys.secrets.keys();
  }

  /** The keys that have one of {@linkcode ClusterState.keyedIds}; null for any other id. */
  keysOf(id: Id): NetworkKeys | null {
    return this.#tables.keysOf(id);
  }

  /** Revision of a holder's last change that its peers' SAs depend on. */
  revisionOf(holder: KeyHolder): number {
    return revisionOf(this.#tables, holder);
  }

  /** The change of the loan secrets that the leader should write next; null: none. */
  get nextLoanStep(): LoanStep | null {
    return nextLoanStep(this.#tables);
  }

  /** The transit keys; null while they are closed. */
  get transit(): Transit | null {
    return this.#tables.transit;
  }

  /** Whether there are several sites, or a port of every host on an encrypted network. */
  get needsTransit(): boolean {
    return needsTransit(this.#tables);
  }

  /** The ports of every host at which a node does not answer, because it or the hosts behind them cannot encrypt. */
  unservedPortsOf(node: Node): readonly UnservedPorts[] {
    return unservedPortsOf(this.#tables, node);
  }

  /** The networks that a node has endpoints on and does not get, because its program is too old for their routes. */
  withheldNetworksOf(node: Node): readonly Network[] {
    return this.#tables.nodes.has(node.id) ? withheldNetworks(this.#tables, node) : [];
  }

  /** All sites, by name, also those without members. */
  get sites(): ReadonlyMap<string, Site> {
    return allSites(this.#tables);
  }

  /** The hosts, tokens, routes and rules of a site. */
  partsOfSite(name: string): SiteParts {
    return partsOfSite(this.#tables, name);
  }

  /** The newest rollout, and the statements about release keys. */
  get rollouts(): RolloutFacts {
    return this.#tables.rollouts;
  }

  /** The address usage of a network, if it is nearly full. */
  addressShortageOf(network: Network): AddressUsage | undefined {
    return addressShortageOf(this.#tables, network);
  }

  /** The networks whose switchover is not done, or has given up on a host. */
  get switchovers(): ReadonlySet<Id> {
    return this.#tables.switchovers;
  }

  /** The networks whose lowered MTU waits for confirmations, each with the ids of its hosts. */
  *mtuReductions(): Iterable<readonly [Network, ReadonlyMap<Id, unknown>]> {
    for (const id of this.#tables.mtuReductions) {
      const network = this.networks.get(id);
      if (network !== undefined) yield [network, this.#tables.networkIndex(id).nodes];
    }
  }

  /** The hosts that take the steps of a network's switchover. */
  switchoverHostsOf(networkId: Id): SwitchoverHosts {
    return switchoverHostsOf(this.#tables, networkId);
  }

  /** The routes of which a node is a router. */
  routesOfNode(nodeId: Id): readonly NetworkRoute[] {
    return this.#tables.routes.ofNode(nodeId);
  }

  /** Whether a network with this ID exists, or was deleted as far as the cluster remembers. */
  networkExistence(networkId: Id): NetworkExistence {
    if (this.#tables.networks.has(networkId)) return "present";
    return this.#tables.deletedNetworks.has(networkId) ? "deleted" : "unknown";
  }

  /** What the cluster knows about a node whose host belongs to the incarnation `known`. */
  membershipOf(nodeId: Id, known: Incarnation | null): NodeMembership {
    return membershipOf(this.#tables, nodeId, known);
  }

  /** Whether the cluster remembers that this node was removed other than by an eviction. */
  wasRemoved(nodeId: Id): boolean {
    return this.#tables.removed.has(nodeId);
  }

  /** The evicted nodes with this ID or hostname, oldest first. */
  findEvicted(reference: string): readonly Id[] {
    return this.#tables.evicted.find(reference);
  }

  /** Whether a node has a route, or may still run a device tunnel. */
  isRouter(nodeId: Id): boolean {
    return isRouter(this.#tables, nodeId);
  }

  /** When a leader has last heard a node, if it has noted that the node is silent. */
  lastContactMsOf(nodeId: Id): number | undefined {
    return this.#tables.lastContacts.get(nodeId)?.atMs;
  }

  /** The spoke that an end of a rule lies in; undefined: the hubs, or any spoke. */
  spokeOfEnd(end: RuleEnd): Spoke {
    return spokeOfEnd(this.#tables, end);
  }

  /** The ids of the members that are in no spoke. */
  get hubHosts(): ReadonlySet<Id> {
    return this.#tables.sites.hubHosts;
  }

  /** All endpoints, with the kept places. The lists by network and by node leave those out. */
  get endpoints(): ReadonlyMap<Id, Endpoint> {
    return this.#tables.endpoints;
  }

  /** All tokens. An expired one is kept for a week, so that it can be told from an unknown one. */
  get tokens(): ReadonlyMap<Id, Token> {
    return this.#tables.tokens;
  }

  /** Whether managers lock their disks. */
  get autolock(): Autolock {
    return this.#tables.autolock;
  }

  /** All operators. An expired one is kept until a person removes it. */
  get operators(): ReadonlyMap<Id, Operator> {
    return this.#tables.operators;
  }

  /** The networks of a limited operator, in no particular order. */
  networksWithin(limits: OperatorLimits): readonly Network[] {
    return this.#tables.networksByPattern.of(limits);
  }

  /** Why an operator with these limits may not run a command now; null if it may. */
  refusalByLimits(limits: OperatorLimits, command: Command): Rejection | null {
    return refusalByLimits(this.#tables, limits, command);
  }

  /** The events that the cluster keeps, oldest first. */
  events(selection: EventSelection = {}): readonly ClusterEvent[] {
    return this.#tables.events.select(selection);
  }

  /** The revision of the newest event that was dropped, or 0. With an ID, only that limited operator's events count. */
  eventsCompleteAfter(operatorId?: Id): number {
    return this.#tables.events.completeAfter(operatorId);
  }

  /** Slots and indexes of removed networks and nodes, while a member may still have SAs of them. */
  get waitingNumbers(): Iterable<WaitingNumber> {
    return this.#tables.keys.waiting;
  }

  /** The kept answer to a request, or null. A repeated request gets it, even if the state has changed. */
  answered(
    request: Pick<CommandEntry, "principal" | "requestId" | "bodyHash">,
  ): RequestRecord | null {
    return this.#requests.kept(request, this.#tables.steadyMs);
  }

  /** The member of that host name, in either case. */
  nodeByName(hostname: string): Node | undefined {
    return this.#tables.nodeByName.get(hostname.toLowerCase());
  }

  /** The member whose current or previous certificate has this key. */
  nodeBySpki(spkiHash: string): Node | undefined {
    return this.#tables.nodeBySpki.get(spkiHash);
  }

  /** Whether a member has this control or VTEP address, in canonical text and without a port. */
  isMemberAddress(address: string): boolean {
    return this.#tables.memberAddresses.has(address);
  }

  /** The same for the control address of a manager. */
  isManagerAddress(address: string): boolean {
    return this.#tables.managers.values().some(({ facts }) =>
      hostOf(facts.controlAddress) === address
    );
  }

  /** The nodes that are managers, ordered by their indexes. */
  managers(): readonly Node[] {
    return [...this.#tables.managers.values()].sort((one, other) => one.index - other.index);
  }

  /** The ids of the members of each site. */
  get siteMembers(): ReadonlyMap<string, ReadonlySet<Id>> {
    return this.#tables.sites.members;
  }

  /** The members that can have no far peers. */
  get nearOnlyHosts(): ReadonlySet<Id> {
    return this.#tables.sites.nearOnly;
  }

  /** For each site with several public VTEP addresses, the members that have them. */
  get publicGroups(): Iterable<ReadonlySet<Id>> {
    return this.#tables.sites.publicGroups.values();
  }

  /** A member of a node's site to which it sends plain networks between public addresses, if there is one. */
  publicPeerOf(node: Node): Node | undefined {
    const ids = this.#tables.sites.publicGroups.get(siteOf(node));
    return ids?.has(node.id)
      ? this.nodes.get(ids.values().find((id) => id !== node.id) ?? "")
      : undefined;
  }

  /** Whether a network is encrypted, or is being encrypted. */
  get hasEncryptedNetworks(): boolean {
    return this.#tables.keys.secrets.size > Number(this.transit !== null);
  }

  /** The members that share a site although ESP was blocked when they joined, newest first. */
  hostsWithoutEsp(): readonly Node[] {
    return [...this.#tables.sites.withoutEsp].flatMap((id) => this.nodes.get(id) ?? [])
      .filter((node) => this.siteMembers.get(siteOf(node))?.size !== 1)
      .sort((one, other) => other.underlayRevision - one.underlayRevision);
  }

  /** Why the leader must not give a host a site of its own, as a clause about it; null if it may. */
  obstacleToOwnSite(host: Parameters<typeof obstacleToOwnSite>[1]): string | null {
    return obstacleToOwnSite(this.#tables, host);
  }

  /** Why a new member of a site cannot have this VTEP address; null when it can. */
  refusalOfVtep(vtepAddress: string, site: string): string | null {
    return refusalOfVtep(vtepAddress, this.#tables.sites.vtepSamples(site, []));
  }

  /** The network of that name. */
  networkByName(name: string): Network | undefined {
    return this.#tables.networkByName.get(name);
  }

  /** The token with this hash of its secret. */
  tokenBySecret(secretHash: string): Token | undefined {
    return this.#tables.tokenBySecret.get(secretHash);
  }

  /** The endpoint of that name among the hubs; of several that share it, the first by id. */
  endpointByName(networkId: Id, name: string): Endpoint | undefined {
    if (!this.#tables.networks.has(networkId)) return undefined;
    return this.#tables.networkIndex(networkId).names.called(name, undefined)[0];
  }

  /** The endpoints that have one of the names that an endpoint wants, and would keep it from them. */
  nameHolders(claim: NameClaim): readonly Endpoint[] {
    return nameHolders(this.#tables, claim, this.#tables.spokeOfNode(claim.nodeId));
  }

  /** Endpoints of a network, ordered by id; none when there is no such network. */
  endpointsOf(networkId: Id): Table<Endpoint> {
    if (!this.#tables.networks.has(networkId)) return tableOf([]);
    return notKept(this.#tables.networkIndex(networkId).endpoints.table());
  }

  /** Kept places of a network that exists, ordered by id. */
  keptPlacesOf(networkId: Id): readonly Endpoint[] {
    return this.#tables.networkIndex(networkId).kept.ordered();
  }

  /** The deleted endpoints whose end a node has yet to confirm. */
  revokedOn(nodeId: Id): readonly Id[] {
    return this.#tables.revoked.ofNode(nodeId).map(({ id }) => id);
  }

  /** Those of their addresses that endpoints of other nodes have now. */
  contestedAddressesOf(nodeId: Id): string[] {
    return contestedAddresses(this.#tables, nodeId);
  }

  /** The name by which rules knew the stopped or deleted endpoint that had this IPv4 address last, while the address is kept for it. */
  formerNameAt(networkId: Id, ip: string): string | undefined {
    if (!this.#tables.networks.has(networkId)) return undefined;
    const place = this.#tables.networkIndex(networkId).byIp.get(ipv4Number(ip));
    const { name = null, spoke } = place?.kept === undefined
      ? this.#tables.former.of(networkId).get(ipv4Number(ip)) ?? {}
      : { name: place.kept.name, spoke: place.spoke };
    return ruleNamesOf({ name, aliases: [], spoke })[0];
  }

  /** Endpoints on a node, ordered by id; none when there is no such node. */
  endpointsOnNode(nodeId: Id): readonly Endpoint[] {
    if (!this.#tables.nodes.has(nodeId)) return [];
    return this.#tables.nodeIndex(nodeId).endpoints.ordered().filter(isNotKept);
  }

  /** Whether any port is published on every host. */
  get hasIngressPorts(): boolean {
    return hasIngressPorts(this.#tables);
  }

  /** Ids of the networks on which a node has an endpoint. */
  networksOfNode(nodeId: Id): readonly Id[] {
    if (!this.#tables.nodes.has(nodeId)) return [];
    return [...this.#tables.nodeIndex(nodeId).networks.keys()]
      .filter((id) => countNotKept(this.#tables.networkIndex(id), nodeId) > 0);
  }

  /** Ids of the nodes that have an endpoint on a network. */
  nodesOfNetwork(networkId: Id): readonly Id[] {
    if (!this.#tables.networks.has(networkId)) return [];
    const index = this.#tables.networkIndex(networkId);
    const all = [...index.nodes.keys()];
    return index.kept.size === 0 ? all : all.filter((id) => countNotKept(index, id) > 0);
  }

  /** The MTU that the workloads of a network have, in bytes; null while it is on no host. A spoke with a narrow underlay has less. */
  mtuBytesOf(network: SizedNetwork): number | null {
    const hosts = this.#tables.networks.has(network.id) ? hostsOn(this.#tables, network.id) : [];
    return hosts.length === 0 ? null : networkMtuBytes(this.#tables, network, hosts);
  }

  /** The routes of all networks, or those of one in ascending order. */
  routes(networkId?: Id): readonly NetworkRoute[] {
    const { routes } = this.#tables;
    return networkId === undefined ? routes.all() : routes.ofNetwork(networkId);
  }

  /** Number of routes of a network. */
  routeCount(networkId: Id): number {
    return this.#tables.routes.countOf(networkId);
  }

  /** The endpoint to which a route leads; undefined: it is closed, or its network is gone. */
  endpointOfRoute(route: NetworkRoute): Endpoint | undefined {
    if (!this.#tables.networks.has(route.networkId)) return undefined;
    return endpointOfRoute(this.#tables, route);
  }

  /** The gateways and devices, by network. */
  get devices(): ReadonlyMap<Id, NetworkDevices> {
    return this.#tables.devices;
  }

  /** The device host, or undefined if that node was removed. */
  deviceHostOf(gateway: DeviceGateway): Node | undefined {
    return deviceHostOf(this.#tables, gateway);
  }

  /** A network's device host, and earlier ones that may still run its tunnel. */
  tunnelHostsOf(networkId: Id): readonly Id[] {
    return tunnelHostsOf(this.#tables, networkId);
  }

  /** A network's rules as hosts receive them, with subnets in place of `device:` selectors. */
  resolvedRules(networkId: Id): readonly Rule[] {
    return resolvedRules(this.#tables, networkId);
  }

  /** Whether a node's host is attached to a network. */
  hasHostInterface(networkId: Id, nodeId: Id): boolean {
    return this.networks.has(networkId) && this.#tables.networkIndex(networkId).hosts.has(nodeId);
  }

  /** The services of all networks, or those of one. */
  services(networkId?: Id): readonly NetworkService[] {
    const { services } = this.#tables;
    return networkId === undefined ? services.all() : [...services.of(networkId).values()];
  }

  /** The services of which an endpoint is a replica. */
  servedBy(endpoint: Endpoint): readonly NetworkService[] {
    return this.#tables.services.servedBy(endpoint);
  }

  /** Whether a person has taken an endpoint out of its aliases and services. */
  isDrained(endpointId: Id): boolean {
    return this.#tables.services.drained.has(endpointId);
  }

  /** The endpoints that a person has drained. */
  get drained(): ReadonlySet<Id> {
    return this.#tables.services.drained;
  }

  /** What a leader has last stored of an endpoint's workload. */
  verdictOf(endpointId: Id): WorkloadVerdict | undefined {
    return this.#tables.services.verdicts.get(endpointId);
  }

  /** The rules of a network, ordered by id. */
  rules(networkId: Id): readonly Rule[] {
    return this.#tables.rules.of(networkId);
  }

  /** Number of rules, of all networks, that name a node. */
  ruleCountOfNode(nodeId: Id): number {
    return this.#tables.rules.countNaming(nodeId);
  }

  /** The `ETag` of a part of a network. */
  tagOf(network: Network, part: TaggedPart): number {
    return tagOf(this.#tables, network, part);
  }

  /** The outcome that `rules.change` would have now. It changes nothing. */
  tryRuleChange(body: CommandBodies["rules.change"]): Outcome {
    return tryRuleChange(this.#tables, body);
  }

  /** The same for `network.put`, with all its changes, and the network as it would be. */
  tryPut(body: CommandBodies["network.put"]): Outcome & { readonly network?: Network } {
    let network: Network | undefined;
    const outcome = tryCommand(this.#tables, "network.put", body, (checked) => {
      const plan = planPut(this.#tables, checked);
      network = plan.network;
      return plan.result;
    });
    return { ...outcome, ...(network && { network }) };
  }

  /** A dry run of `devices.enable`. There is a plan unless it is rejected. */
  tryEnableDevices(
    body: CommandBodies["devices.enable"],
  ): { readonly outcome: Outcome; readonly plan: Omit<EnablePlan, "place"> | undefined } {
    let plan: EnablePlan | undefined;
    const outcome = tryCommand(this.#tables, "devices.enable", body, (checked) => {
      plan = planGateway(this.#tables, checked);
      return {};
    });
    return { outcome, plan };
  }

  /** The fewest prefixes that cover the subnets of all networks. */
  mergedSubnets(): readonly string[] {
    return mergedSubnets(this.#tables);
  }

  /** The prefix that the cluster would choose now, or null if the pool is exhausted. */
  automaticPrefix(need: PrefixNeed, avoid: readonly string[]): string | null {
    return automaticPrefix(this.#tables, need, avoid);
  }

  /** Whether a command would be accepted now, and would change something. It changes nothing. */
  wouldChange(command: { readonly kind: CommandKind; readonly body: unknown }): boolean {
    return wouldChange(this.#tables, command);
  }

  /** Applies a committed entry, or returns why it is rejected. Never throws, for any entry. */
  apply(entry: CommandEntry): Applied {
    return applyEntry(this.#tables, this.#requests, entry);
  }
}

/** Only for other files of this folder. */
export function internalsOf(state: ClusterState): Internals {
  return reveal(state);
}

/** Only for other files of this folder. */
export function stateOf(internals: Internals): ClusterState {
  return assemble(internals);
}
