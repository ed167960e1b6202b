/**
 * Something that a host knows to be wrong now. It is in the host's status and in its reports, and never in the log.
 * `health` has the words for it.
 */
export interface Fault {
  /** Its kind, such as `docker`. Later versions add codes. */
  readonly code: string;
  /** The network, endpoint, workload or peer that has it, as people name it. Null: the host as a whole. */
  readonly subject: string | null;
  /** The values of its kind, one line each. Most kinds have a `reason`. */
  readonly arguments: Readonly<Record<string, string>>;
}

/**
 * The kinds of faults: each code, and the names of its arguments. A `reason` is a sentence with the cause and, if it
 * is known, the remedy. A released code keeps its meaning and its arguments.
 */
export interface FaultArguments {
  /** The leader refuses this machine, because a different one runs as the same node. */
  "copy": "reason";
  /** The leader has refused a second machine that runs as this node. */
  "copied": "reason";
  /** The cluster does not know this machine at its present address. */
  "wrong-address": "reason";
  /** The interface with the host's address is down, and the host has no contact to the leader. */
  "interface-down": "reason";
  /** The leader finds this host's reports invalid. */
  "reports-refused": "reason";
  /** The stream from the leader is down. The reason is empty until an attempt has failed. */
  "no-contact": "reason";
  /** A restored leader has no record of this host. */
  "unlisted": never;
  /** The HTTP proxy refuses the host's password, or the file with the proxy is not valid. */
  "proxy": "reason";
  /** The host goes on with its last projection. `held`: the number of ended workloads whose endpoints wait for them. `spares`: what is left on each network. */
  "works-alone": "since" | "held" | "spares";
  /** The host has fewer spare endpoints on the network that is the subject than that asks for. */
  "spares-lacking": "free" | "wanted" | "reason";
  /** The host has no leader, and lacks the keys for some peers on the network that is the subject. */
  "keys-wait": "reason";
  /** The key for a peer on the network that is the subject is past a soft limit, and no new epoch has come. */
  "key-worn": "peer";
  /** The key for a peer on the network that is the subject has ended, and the pair has no new one. */
  "key-ended": "peer";
  /** The host has no leader, and the agents at these addresses of its site do not answer either. */
  "peers-silent": "reason";
  /** The host cannot read or write the file with its last projection. */
  "projection-not-kept": "reason";
  /** Several tries in a row to renew the host's certificate have failed. `until`: when the present one expires. */
  "renewal-failed": "reason" | "until";
  /** The leader has not taken what the host says of itself. */
  "objection": "reason";
  /** The host encrypts with AES-GCM, and its CPU has no instructions for that. */
  "no-aes": never;
  /** The setting `cipher` is `auto`, and the host's kernel has no ChaCha20-Poly1305 for ESP. */
  "no-chacha": never;
  /** The host encrypts, and its kernel has the offload of ESP, or does not say. */
  "esp-offload": never;
  /** The host cannot write its boot key. */
  "no-boot-key": "reason";
  /** The guard has dropped outgoing cleartext within the last minute. */
  "cleartext-dropped": "reason";
  /** A restore or recovery has made the subject a plain network again, and the host refuses to send cleartext on it. */
  "encryption-reverted": "networkId";
  /** A restore or recovery has made the subject, an ingress port, plain again. `network` is an id, or a placeholder if the leader names none. */
  "port-encryption-reverted": "network";
  /** The kernel lacks something that belongs to no single network. */
  "host-incomplete": "reason";
  /** The kernel lacks a part of the network that is the subject. */
  "network-incomplete": "reason";
  /** The kernel lacks a part of the endpoint whose address is the subject. */
  "endpoint-incomplete": "network" | "reason";
  /** The host does not publish a port of every host. */
  "port-unpublished": "reason";
  /** A different program's rules have dropped connections of workloads within the last minute. */
  "firewall-drops": "reason";
  /** The host's route to the prefix that is the subject overlaps a network, so the host leaves these addresses open. */
  "route-overlaps": never;
  /** The host's name server, whose address is the subject, is in a subnet that the host blocks. */
  "name-server-blocked": never;
  /** The host had a connection with the address that is the subject when it began to block that address's subnet. */
  "peer-blocked": never;
  /** The host is the router of the LAN that is the subject, and has no route of its own to it, or no carrier there. */
  "lan-unreachable": never;
  /** The same for the real prefix of the mapped route that is the subject. */
  "mapped-lan-unreachable": "to";
  /** The host lacks the address that is the fixed source of the route that is the subject. */
  "source-missing": "source";
  /** It has that address, but not even a default route to the subject, or no carrier there. */
  "source-unrouted": "source";
  /** The host's own packets from that address use `table` and leave by `wanted`. Those that arrive on `link` take `actual`. */
  "source-misrouted": "source" | "wanted" | "actual" | "link" | "table";
  /** The host is a standby router of the prefix that is the subject, and has taken it over. */
  "route-taken-over": "network";
  /** On the network that is the subject, the kernel does not answer the echoes by which peers watch the host. */
  "no-echo": "reason";
  /** The kernel has not loaded `br_netfilter`, so containers reach each other on the bridge that is the subject. */
  "bridge-unfiltered": never;
  /** The kernel refuses the table that checks the senders on `docker_gwbridge`. */
  "docker-senders-unchecked": "reason";
  /** dockerd has not told the addresses that the container that is the subject has on `docker_gwbridge`. */
  "container-unverified": never;
  /** The host has pods, and its kernel has not loaded `br_netfilter`. */
  "no-bridge-netfilter": never;
  /** The host's kernel has no IPv6, so its workloads on these networks have only IPv4. */
  "no-ipv6": "networks";
  /** The plain network that is the subject runs from this host's public address to the public address `peer`, in one site. */
  "public-cleartext": "peer";
  /** The host has plain networks over IPv6, and its kernel cannot keep them from leaving from an address that it has lost. */
  "source-unchecked": never;
  /** The workload that is the subject forwards packets between its networks. */
  "joins-networks": "networks" | "netns";
  /** The container that is the subject has lost its address on `network`, probably to a sandbox, and the agent has restored it. */
  "address-restored": "network";
  /** Port security has lately dropped packets of the workload that is the subject, for their source address. */
  "foreign-source": "network" | "ip" | "sandbox" | "port";
  /** The host that is the subject keeps sending frames on `network` with sources that are not its own. */
  "false-sender": "network";
  /** The workload that is the subject has lately sent more multicast and broadcast than `rate` packets a second. */
  "multicast-rate": "network" | "rate";
  /** The workload that is the subject gets `name` of `network`, and not the different one of the network `hidden`. */
  "name-clash": "name" | "network" | "hidden";
  /** Like `name-clash`, for a name that is a DNS record on at least one of the two networks. */
  "record-clash": "name" | "network" | "hidden";
  /** A wildcard of the network that is the subject covers a domain that the host's containers search before they try a name as it is. */
  "wildcard-captures": "record" | "domain" | "ndots";
  /** For the workload that is the subject, `name` resolves on `network` to workloads of `hidden`, and also to `stranger`. */
  "name-mixed": "name" | "network" | "hidden" | "stranger";
  /** The subject is a service on `network`, and a plain alias of the same replicas on `other`. The workload `client` is only on that. */
  "service-bypassed": "network" | "other" | "client";
  /** The alias that is the subject leads to the groups of several jobs of Nomad. `groups`: the aliases that tell them apart. */
  "group-clash": "network" | "groups";
  /** The agent cannot answer in the Podman container that is the subject, which is on a bridge with names, too. */
  "bridge-names": "reason";
  /** systemd-resolved refuses the settings of the host's interface that is the subject. */
  "host-names": "reason";
  /** The workload that is the subject no longer has the `name` with which it was attached to `network`. */
  "name-lost": "name" | "network";
  /** The workload that is the subject began without a leader, and the leader has refused its published `port`. */
  "port-lost": "port";
  /** The workload that is the subject runs on, and its endpoint was deleted while its host could not know. */
  "place-lost": never;
  /** The workload that is the subject has started on its kept place, and the leader refuses to take that over. */
  "place-refused": "reason";
  /** The host reaches the leader, but no relay answers its datagrams at the addresses `tried`. */
  "udp-blocked": "tried";
  /** The host reaches these `relays` only by TCP. */
  "by-tcp": "relays";
  /** The host has no direct path to a peer in a different site, and the cluster has no relay. */
  "no-relay": never;
  /** The host has packets for the host of a different site that is the subject, and no path to it. */
  "no-path": never;
  /** The host is a relay. The pings of the subject arrive, and its own datagrams do not arrive there. */
  "answers-lost": never;
  /** The subject answers the host's pings, and gets none of its packets by any way. */
  "packets-lost": never;
  /** The host loses pings to all relays of other sites. */
  "line-lossy": never;
  /** Its round trips to all of them are very long. */
  "line-congested": never;
  /** Docker does not have all that it should. `kind` is the code of a `DockerFault`, which hosts before 0.10.0 do not send. */
  "docker": "reason" | "kind";
  /** A container lacks an alias on other hosts, or has data under a name that it shares with one there. */
  "container-names": "reason";
  /** Members of a clustered application get new addresses at a boot, on the network that is the subject. Spaces separate their names. */
  "member-addresses": "containers";
  /** Pods of Kubernetes do not start on this host, or lack a part of their network. */
  "pods-broken": "reason";
  /** Something on this host may give pods a different network than the agent's, or a worse one. */
  "pods-at-risk": "reason";
  /** Rules of the network that is the subject allow ports of this host that it has not opened. `all` has the open ones, too, joined by `+`. */
  "port-not-open": "ports" | "all";
  /** The disk keeps this manager from working as one. */
  "store-unusable": "reason";
  /** The state directory has little room. */
  "state-directory-full": "path" | "free";
  /** The agent's container lacks an option of `docker run`. */
  "container-option": "option" | "reason";
  /** A reboot may erase the state directory. */
  "state-volatile": "path" | "reason";
  /** Another user can change the file or directory that is the subject, and so replace what root runs from `path`. */
  "files-replaceable": "path";
  /** The run directory has little room. */
  "run-directory-full": "path" | "free";
  /** The agent is near its limit of open files. */
  "few-descriptors": "share";
  /** The kernel has lately had no room for an ARP entry. */
  "arp-table-full": never;
  /** The kernel has lately had to make room for ARP entries. For the neighbours of IPv6, both faults have the subject `IPv6`. */
  "arp-table-filling": never;
  /** The kernel tracks nearly as many connections as it may. */
  "connection-table-filling": "share";
  /** The network that is the subject has opened that share of the connections in a table that is filling. */
  "connection-table-user": "workload" | "share" | "capacity";
  /** A limit of the network that is the subject has lately refused connections. */
  "connection-limit-reached": "option" | "limit";
  /** Open connections had used up that network's count. The workload had `count` of them, more to `destination` than elsewhere. */
  "connection-limit-held": "workload" | "count" | "destination";
  /** Like `connection-limit-held`, for connection attempts without an answer. */
  "connection-limit-unanswered": "workload" | "count" | "destination";
  /** Like `connection-limit-held`, for connections that only the workload had closed. */
  "connection-limit-half-closed": "workload" | "count" | "destination";
  /** Like `connection-limit-held`, for UDP flows. */
  "connection-limit-datagrams": "workload" | "count" | "destination";
  /** The kernel has rejected the rules for a limit of that network. */
  "connection-limit-unenforced": "option" | "reason";
  /** The table for the rules of the network that is the subject is nearly full. */
  "rules-table-filling": "share";
  /** The same for a network that only its connection log tracks. */
  "log-table-filling": "share";
  /** The kernel does not count the connections of the network that is the subject. */
  "connections-uncounted": "reason";
  /** The connection log of the network that is the subject cannot be written. */
  "connection-log-unwritable": "reason";
  /** The workload that is the subject has an interface that the connection log does not see. */
  "connections-unlogged": "network" | "link";
  /** The workload that is the subject is on a network that denies egress, and on one that does not. */
  "egress-undone": "network" | "other";
  /** The workload that is the subject has a default route that the border does not see. */
  "border-bypassed": "link";
  /** On the network that is the subject, a datagram that must not be fragmented cannot go to other sites in pieces. */
  "no-pieces": "reason";
  /** The tunnel for the devices of the network that is the subject cannot be set up. */
  "device-tunnel-down": "reason";
  /** The device that is the subject is blocked on this host. */
  "device-blocked": "network";
  /** The file with the blocked devices cannot be read, so no device has access. */
  "device-blocks-unreadable": "reason";
  /** The kernel lacks a part that virtual IPs need. */
  "virtual-ips-unavailable": "reason";
  /** It lacks the part with which a connection leaves a replica that does not answer. */
  "service-retry-unavailable": never;
  /** The workload that is the subject shares a name or serves a service, and fails a check. */
  "replica-failing": "reason";
  /** The container that is the subject is missing from its network's listing, because its metadata exceeds a limit. */
  "container-not-listed": "network" | "reason";
  /** The container that is the subject has no label with a shared `prefix`, but has one with nearly that prefix. */
  "label-prefix-mistyped": "network" | "prefix";
  /** The container that is the subject mounts a listing's socket instead of its `directory`. */
  "listing-socket-mounted": "directory";
  /** The container that is the subject mounts the directory of a listing that its host does not get. */
  "listing-not-served": "network";
  /** The sockets that the container which is the subject mounts omit these `containers` of a network that it has joined. */
  "listing-incomplete": "network" | "containers" | "reason";
  /** The container that is the subject mounts the `directory` of a merged socket, which lists the networks of its `owner`. */
  "listing-directory-shared": "directory" | "owner";
  /** The container that is the subject has labels with a `prefix` that proxies read, but none of them gets these. */
  "labels-not-shared": "prefix" | "reason";
  /** A proxy takes these `containers` for one application, but their labels disagree. That may be an update. */
  "labels-differ": "containers";
  /** The same, for longer than an update takes. */
  "labels-conflict": "containers";
  /** The socket for the listing of the network that is the subject cannot be opened. */
  "listing-failed": "reason";
  /** The leader's thread has been nearly full for minutes. */
  "leader-busy": "share";
  /** The host does not take what a rollout offers, or cannot fetch it. */
  "upgrade-refused": "reason";
  /** The installed program is older than the running agent. */
  "program-downgraded": "installed" | "running";
  /** The program that the next start runs was withdrawn, or has failed on this host. */
  "program-rejected": "installed" | "reason";
  /** The last rollout kept no previous program. `path` is the record of that. */
  "fallback-not-kept": "reason" | "path";
  /** The unit at `path` does not run the fallback script. */
  "fallback-not-armed": "path";
  /** A previous program that must not run again is still on the disk. */
  "fallback-not-deleted": "reason";
  /** Nothing listens at the address of `agent run --metrics`. */
  "no-metrics": "reason";
  /** A part of the agent could not look for its faults. */
  "unexamined": "reason";
  /** The `lastError` of an agent that has sent no known code for it. */
  "error": "reason";
  /** The list is full, and this many faults are left out. */
  "more": "count";
}

/** The codes that this program knows. */
export type FaultCode = keyof FaultArguments;

/** A {@linkcode Fault} as a part of this program returns it. The compiler checks its arguments. */
export type KnownFault = {
  [Code in FaultCode]: {
    readonly code: Code;
    readonly subject: string | null;
    readonly arguments: Readonly<Record<FaultArguments[Code], string>>;
  };
}[FaultCode];
