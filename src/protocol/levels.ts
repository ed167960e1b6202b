/**
 * Format levels: one number says what a program understands of log entries, snapshots, projections and reports.
 *
 * 1. Each node reports {@linkcode OWN_LEVEL} as its `featureLevel`.
 * 2. The leader raises the cluster's level through the log when all managers have reported a higher one. Before that,
 *    it writes nothing that a manager of the cluster's level would not understand. The level never falls.
 * 3. Entries and snapshots carry the level at which they were written. A manager stops at one that it does not understand.
 * 4. The leader tells each node the cluster's level, and the node sends it nothing newer.
 *
 * Workers hold nothing back. An older one ignores what it does not know of its projection. So it does not get a network
 * with a restriction that it would ignore.
 *
 * A released level never changes its meaning.
 */
export const Level = {
  /** Release c7976cd. No cluster runs at it any more: its files are converted to the next level when they are opened. */
  first: 1,
  /**
   * Release a1c3dc2: ways out, published ports, names, operators, root rotation. Its programs know nothing of the steps
   * above. Its managers skip what they do not know in an entry of version 1, and stop at every other version.
   */
  gateway: 2,
  /** The command `cluster.raise`. Reports have the list of faults. A join can have labels. */
  faults: 3,
  /**
   * The rules for names and addresses of workloads that come back or replace each other:
   *
   * - A name that is also an alias of its endpoint is unique only on its host, and has a former address there.
   * - Commands that give names have `silentNodes`, whose endpoints lose these names.
   * - An alias can have dots.
   *
   * Also: an endpoint can have 256 published ports, reports have the rates of plain networks, and a root from outside can
   * have its name in PrintableString.
   */
  names: 4,
  /**
   * Sites: a node has a site and public addresses, and can be a relay. The cluster has the transit keys and the setting
   * `siteMtuBytes`. An encrypted network can have ports of every host. Reports have the paths to far peers.
   *
   * A host below this level gets no network that has members in other sites.
   */
  sites: 5,
  /** An endpoint can be a host's own interface. A network can have routes, and the ranges of Kubernetes. */
  routes: 6,
  /** Hosts report at the pace that the leader names, and are sent nothing that they have. */
  scale: 7,
  /** A network can have IPv6, rules and multicast. A port can be published to IPv6 clients. */
  rules: 8,
  /**
   * Release 0.3.0:
   *
   * - The cluster has the settings `workAlone` and `podLinkLocal`.
   * - A member answers probes, so it has to prove a new address or site.
   * - The state merges patches, and a command can be conditional on a node's role or address.
   * - A host says what it would lose if a prefix were closed.
   * - Hosts of a site exchange their boot keys without a leader.
   * - A network can have spare endpoints.
   * - A host takes part in traces.
   * - A path between sites can be by TCP.
   * - A host sends a packet to a different site in pieces, if it is larger than `siteMtuBytes` allows.
   */
  edge: 9,
  /**
   * Release 0.4.0:
   *
   * - A workload that stops keeps its place. Networks list the hosts that sign statements.
   * - A network can have services, an endpoint can be drained, and reports say which endpoints are not ready.
   * - A route can have standby routers.
   * - A network can restrict egress and ingress, and a rule can have an end outside.
   * - One command puts a whole network. Commands for rules, routes and services can be conditional.
   * - A join token can give labels and a site.
   * - A host connects and counts for traces and checks.
   */
  services: 10,
  /**
   * Release 0.5.0:
   *
   * - A site can be a spoke, and a rule can name the workloads of spokes. The cluster has the setting `spokeAddresses`.
   * - A join token can replace a worker.
   * - A route can map its prefix to a different one, and a network can have more than 256 routes.
   * - A host lends its newest epoch to a peer that has missed it.
   * - Each check has a verdict of its own, which the state keeps. A standby router has the revision at which it was added.
   * - A service can have ranges of ports, target ports, affinity, and the clients' addresses.
   * - A check can have TLS, a host name and a pace.
   * - A network can have underscores in its name, a range for automatic addresses, and be one of Compose.
   * - An endpoint can have 32 aliases.
   * - A network's border can hold on Docker's own bridges, and a new one does. A rule can have an outside name of one label.
   * - A pair of hosts can use ChaCha20-Poly1305. The cluster has the setting `cipher`.
   * - A check of a network can have GSO bursts.
   */
  spokes: 11,
  /**
   * Release 0.6.0:
   *
   * - A host says for which peers it wants new keys, so that a spoke's limit holds for what it causes at a hub.
   * - A service with an option that 0.4 would ignore is refused beside such a host.
   * - Sites are stored, and so is the last contact with a silent node. A host of a spoke can move to a different spoke.
   * - A token can make each host a spoke of its own, and can need approval. A join has claims about the machine.
   * - A rule can name the interfaces of the spokes' hosts, and the internet. A network can ban clients.
   * - A replica can be drained on a network without its service.
   * - The cluster can have a rollout, and statements about release keys. Reports and their answers carry upgrades.
   * - A network can have further subnets, and a plain one can become encrypted.
   * - A host says since when it has counted, and whether an outside address is on one of its links.
   */
  fleets: 12,
  /**
   * Release 0.7.0:
   *
   * - A switchover records the MTU from before it, and hosts accept that size until all of them send the new one.
   * - A network can have devices, and a rule can name them. Their host gets the tunnel, and answers questions about it.
   * - The wording of a rejection no longer counts towards a worker's quota of remembered responses.
   * - The leader can ask a host for its log.
   * - The order of a check can limit its ways, and the answer to a report names the host's unchecked networks.
   * - Followers hold a long poll of each host, and answer it when the leader changes.
   * - A host on a slow line asks for more time between its reports.
   * - Tunnels copy the inner DSCP to the outer header, unless the setting `copyDscp` is `off`.
   * - A host reports the loss, round trip and public address of its line.
   * - An expired certificate can be replaced by one for the same key.
   * - A host never sends cleartext on a network that it has encrypted, even after a restore. An ingress port can name its network.
   * - A switchover can be cancelled, and the network then remembers its last epoch.
   * - A release can be withdrawn. A rollout can have a window, and can keep earlier rollouts. A passed turn can be revised.
   * - A rollout inherits the passed turns of its version. An earlier rollout can be paused together with the newest one.
   * - A host reports its UTC offset, its withdrawals and its last fallback.
   */
  unattended: 13,
  /**
   * Release 0.8.0:
   *
   * - A network remembers the sets that list it, and can be exclusive to one.
   * - A device has a deadline in steady time, and the cluster stores the end of its access. A renewal can keep its expiry.
   * - Operators and tokens can be extended. A long-lived token remembers its granted uses, and is kept for a year after it expires.
   * - A host reuses its kept endpoints early on a crowded network that allows spokes.
   * - A lower MTU reaches interfaces only once all hosts have confirmed it.
   * - A host reports the version to which a withdrawal would return it.
   * - A command can list prefixes that an automatic subnet or device range avoids.
   * - The cluster has the setting `openMetadata`.
   * - A network can have connection limits and DNS records, and a route can have a source address.
   * - A token and its nodes can be ephemeral, and the leader can evict such a node.
   * - A join tests ESP. A node stores the result, and whether someone named its site.
   * - The leader can ask a host whether ports are in use.
   * - A host reports its round-trip time to the leader.
   */
  tenants: 14,
  /**
   * Release 0.9.0:
   *
   * - A service can have 256 published ports.
   * - An operator can be limited to some networks, and then has its own list of events.
   * - The state remembers the newest event that each list has dropped.
   * - Hosts answer echoes on a network with an ephemeral host, and the leader can ask a host to probe others.
   * - An ephemeral node stores that its kernel cannot answer echoes.
   * - A move into a site tests ESP, and the node stores the result.
   * - The node stream has the changes of the list of networks that a host may join.
   * - The state remembers which nodes the leader has evicted, and a host can ask about its own.
   * - A device can have a pre-shared key. An older device host takes such a device for an expired one.
   * - The cluster has a loan seed. Hosts get a loan secret for each encrypted network, and mix it into the epochs that they lend.
   * - A network can share the labels of its containers. Hosts publish their metadata, and readers get the listing.
   */
  applications: 15,
  /**
   * Release 0.10.0. Each change of a format until that release belongs to this level.
   *
   * - The state remembers the IDs of deleted networks, and a host can ask about one.
   * - One command deletes a network together with its endpoints.
   * - An operator's limits can change. A limited operator's connection limits are stored separately.
   * - An endpoint has a workload ID and a hostname. A listed container names its node.
   * - Each network has a chain of loan secrets, and the static loan secrets can be retired.
   * - A device remembers that it declines a pre-shared key.
   * - The state remembers operators' removals, the hostname of each evicted node, and the generation of a token with approval.
   * - An operator can remove an evicted or unlisted host.
   * - The metadata of a container has details and sidecars, and stays when its endpoint is resumed. A joinable network names its label prefixes.
   * - A host tells a trace of the guest in a workload's namespace.
   * - A network can log its connections. Its hosts get the names of its devices, and answer searches of their logs.
   */
  workloads: 16,
} as const;

/** The highest level that this program understands. */
export const OWN_LEVEL: number = Math.max(...Object.values(Level));

/** The level of a cluster or a leader that names none. */
export const UNNAMED_LEVEL: number = Level.gateway;
