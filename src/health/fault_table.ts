/**
 * One row for each kind of fault: its words, its command, and the kinds that it hides.
 *
 * @module
 */
import type { FaultArguments, FaultCode } from "../model/mod.ts";
import { CARRIER_PORT } from "../protocol/mod.ts";
import type { Notice } from "./notice.ts";
import { listed, noContact, sentence } from "./wording.ts";

/**
 * What every row gets beside the arguments of its kind. `ssh` begins a command that has to run on the fault's host. It is
 * empty if the reader is there. Such a command is one program with its arguments: no pipe, and no `&&`.
 */
export type FaultContext = "host" | "subject" | "ssh";

/** How a kind of fault is shown. */
export interface FaultRow<Name extends string> {
  /** Kinds that follow from this one, so that their advice would mislead. They are hidden on the same host. */
  readonly hides?: readonly FaultCode[];
  readonly notice: (values: Readonly<Record<Name | FaultContext, string>>) => Notice;
}

/** What goes wrong on a machine that the cluster does not know at its address. */
const OF_WRONG_ADDRESS: readonly FaultCode[] = [
  "interface-down",
  "reports-refused",
  "no-contact",
  "objection",
  "host-incomplete",
  "network-incomplete",
  "endpoint-incomplete",
];

export const FAULT_TABLE: { readonly [Code in FaultCode]: FaultRow<FaultArguments[Code]> } = {
  // Managers

  "no-contact": {
    hides: ["objection"],
    notice: ({ host, reason }) => noContact(host, reason === "" ? null : reason),
  },
  "interface-down": {
    hides: ["no-contact", "objection"],
    notice: ({ host, reason }) => noContact(host, reason),
  },
  "works-alone": {
    notice: ({ host, since, held, spares }) => ({
      subject: "managers",
      tone: "warn",
      title: `${host} works alone since ${since}`,
      text: "Workloads that ran here can start again. " +
        (spares
          ? `New ones take a spare endpoint: ${spares}. All other changes`
          : "New workloads, different names or ports, and all changes") +
        ` wait for a leader. Ended workloads whose addresses are held: ${held}.`,
    }),
  },
  "spares-lacking": {
    notice: ({ host, subject, free, wanted, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `${host} has ${free} of ${wanted} spare endpoints on ${subject}`,
      text: sentence(reason),
      command: `agent endpoint ls ${subject}`,
    }),
  },
  "keys-wait": {
    notice: ({ host, subject, reason }) => ({
      subject: "keys",
      tone: "bad",
      title: `${host} lacks keys for ${subject}`,
      text: `${reason} Its workloads there do not reach all hosts. Nothing is sent in the clear.`,
    }),
  },

  // Hosts

  "reports-refused": {
    hides: ["objection"],
    notice: ({ host, reason }) => ({
      subject: "hosts",
      tone: "bad",
      title: `The leader does not hear ${host}`,
      text: sentence(reason),
    }),
  },
  "objection": {
    notice: ({ host, reason }) => ({
      subject: "hosts",
      tone: "bad",
      title: `The leader objects to ${host}`,
      text: sentence(reason),
    }),
  },
  "copied": {
    notice: ({ host, reason }) => ({
      subject: "hosts",
      tone: "bad",
      title: `A copy of ${host} runs`,
      text: sentence(reason),
    }),
  },
  "error": {
    notice: ({ host, reason }) => ({
      subject: "hosts",
      tone: "bad",
      title: `${host} reports an error`,
      text: sentence(reason),
    }),
  },
  "unexamined": {
    notice: ({ host, reason }) => ({
      subject: "hosts",
      tone: "warn",
      title: `${host} cannot look for all kinds of faults`,
      text: sentence(reason),
    }),
  },
  "more": {
    notice: ({ host, count }) => ({
      subject: "hosts",
      tone: "warn",
      title: `${host} has ${count} more faults`,
      text: "They are of the same kinds as its others, and show when those are mended.",
    }),
  },

  // Sites

  "udp-blocked": {
    notice: ({ host, tried }) => ({
      subject: "hosts",
      tone: "bad",
      title: `UDP is blocked between ${host} and the relays`,
      text: `It reaches the leader by TCP, but no relay answers its datagrams (${tried}). ` +
        "No manager relays its packets by TCP either, so its workloads reach no other site. " +
        `Let UDP port ${CARRIER_PORT} out of its network and into the relays, and see whether they run. ` +
        "If its datagrams do arrive, agent doctor on a manager says so.",
    }),
  },
  "by-tcp": {
    notice: ({ host, relays }) => ({
      subject: "hosts",
      tone: "warn",
      title: `${host} sends its packets by TCP`,
      text:
        `No answer to its UDP comes from ${relays}. TCP is slower, and works only while the agents at both ends run. ` +
        `Let UDP port ${CARRIER_PORT} out of its network and into the relays: it then goes back by itself.`,
    }),
  },
  "no-relay": {
    notice: ({ host }) => ({
      subject: "hosts",
      tone: "bad",
      title: `${host} needs a relay, and the cluster has none`,
      text: "It has no direct path to a host of a different site. " +
        `Make a host a relay that all sites reach on UDP port ${CARRIER_PORT}: agent node update HOST --relay`,
      command: "agent node ls",
    }),
  },
  "no-path": {
    notice: ({ host, subject }) => ({
      subject: "hosts",
      tone: "warn",
      title: `${host} has no path to ${subject}`,
      text: "No answer comes, directly or by a relay. See whether the agent runs there, " +
        `and whether both sites reach the same relay on UDP port ${CARRIER_PORT}.`,
      command: "agent node ls",
    }),
  },
  "answers-lost": {
    notice: ({ host, subject }) => ({
      subject: "hosts",
      tone: "bad",
      title: `The answers of the relay ${host} do not reach ${subject}`,
      text: `The pings of ${subject} arrive, so the way there is open. ` +
        `Let UDP from port ${CARRIER_PORT} out of the network of ${host}, and answers into that of ${subject}.`,
    }),
  },
  "packets-lost": {
    notice: ({ host, subject }) => ({
      subject: "hosts",
      tone: "bad",
      title: `The packets of ${host} do not reach ${subject}, although its pings do`,
      text:
        `It has tried each way that answers. A filter may drop VXLAN on UDP port ${CARRIER_PORT}, ` +
        `or ${subject} may lack a key. agent network check NETWORK tells which.`,
    }),
  },

  // Addresses

  "copy": {
    // A copy with the original's address would do more harm.
    hides: ["wrong-address", ...OF_WRONG_ADDRESS],
    notice: (values) => FAULT_TABLE["wrong-address"].notice(values),
  },
  "wrong-address": {
    hides: OF_WRONG_ADDRESS,
    notice: ({ host, reason }) => ({
      subject: "addresses",
      tone: "bad",
      title: `The cluster does not know ${host} at its present address`,
      text: sentence(reason),
    }),
  },
  "public-cleartext": {
    notice: ({ host, subject, peer }) => ({
      subject: "addresses",
      tone: "warn",
      title: `Packets of ${subject} travel in the clear between public addresses`,
      text:
        `${host} and the host at ${peer} are in one site, and the network is not encrypted. If you do not trust ` +
        "all that is between them, use an encrypted network, or give one a site of its own: " +
        "`agent node update HOST --new-site NAME`.",
    }),
  },
  "no-metrics": {
    notice: ({ host, reason, ssh }) => ({
      subject: "addresses",
      tone: "warn",
      title: `${host} cannot listen for Prometheus`,
      text: `${sentence(reason)} The agent keeps trying. Check the address that follows --metrics.`,
      command: `${ssh}systemctl edit agent`,
    }),
  },

  // Ports

  "port-unpublished": {
    notice: ({ host, reason, ssh }) => ({
      subject: "ports",
      tone: "bad",
      title: `A published port is closed on ${host}`,
      text: sentence(reason),
      command: `${ssh}ss -tulpn`,
    }),
  },
  "route-overlaps": {
    notice: ({ host, subject, ssh }) => ({
      subject: "hosts",
      tone: "warn",
      title: `The route ${subject} of ${host} overlaps a network`,
      text: "What programs of this host send to workloads there takes that route, in the clear. " +
        "Delete the route, or make the network again with a different subnet.",
      command: `${ssh}ip route show table all root ${subject}`,
    }),
  },
  "lan-unreachable": {
    notice: ({ host, subject, ssh }) => ({
      subject: "hosts",
      tone: "bad",
      title: `${host} routes ${subject}, but has no route to it`,
      text: "A default route does not count, so the prefix stays closed. " +
        "Bring up the interface on that LAN, or add a route by the router that leads there.",
      command: `${ssh}ip route add ${subject} via ROUTER`,
    }),
  },
  "no-ipv6": {
    notice: ({ host, networks, ssh }) => ({
      subject: "hosts",
      tone: "warn",
      title: `The kernel of ${host} has no IPv6`,
      text:
        `Its workloads on ${networks} have only IPv4, and clients that try their IPv6 addresses get no answer. ` +
        "Boot the host without ipv6.disable=1, or move the workloads.",
      command: `${ssh}cat /proc/cmdline`,
    }),
  },
  "bridge-unfiltered": {
    notice: ({ host, subject, ssh }) => ({
      subject: "kernel",
      tone: "bad",
      title:
        `Containers of ${host} reach each other on ${subject}, whatever their networks and rules`,
      text: "To close that, load the module br_netfilter, and name it in /etc/modules-load.d.",
      command: `${ssh}modprobe br_netfilter`,
    }),
  },
  "no-bridge-netfilter": {
    notice: ({ host, ssh }) => ({
      subject: "kernel",
      tone: "bad",
      title: `Pods of ${host} miss Services on their own node`,
      text:
        "kube-proxy needs the module br_netfilter. Load it, and name it in /etc/modules-load.d.",
      command: `${ssh}modprobe br_netfilter`,
    }),
  },
  "firewall-drops": {
    notice: ({ host, reason }) => ({
      subject: "ports",
      tone: "bad",
      title: `Connections of workloads fail on ${host}`,
      text: sentence(reason),
    }),
  },

  // Kernel

  "host-incomplete": {
    notice: ({ host, reason, ssh }) => ({
      subject: "kernel",
      tone: "bad",
      title: `The kernel of ${host} lacks something`,
      text: sentence(reason),
      command: `${ssh}agent plan`,
    }),
  },
  "network-incomplete": {
    notice: ({ host, subject, reason, ssh }) => ({
      subject: "kernel",
      tone: "bad",
      title: `The network ${subject} is incomplete on ${host}`,
      text: sentence(reason),
      command: `${ssh}agent plan`,
    }),
  },

  // Workloads

  "endpoint-incomplete": {
    notice: ({ host, subject, network, reason, ssh }) => ({
      subject: "workloads",
      tone: "bad",
      title: `The endpoint ${subject} of ${network} is incomplete on ${host}`,
      text: sentence(reason),
      command: `${ssh}agent plan`,
    }),
  },
  "joins-networks": {
    notice: ({ host, subject, networks, netns, ssh }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} forwards packets between ${listed(networks.split(", "))}`,
      text: `These networks are not separate on ${host} until it stops.`,
      command:
        `${ssh}nsenter --net=${netns} sysctl net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0`,
    }),
  },
  "foreign-source": {
    notice: ({ host, subject, network, ip, sandbox, port, ssh }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} on ${host} sends with a foreign source address`,
      text:
        `${network} has dropped such packets within the last 5 minutes. The workload may send only with ${ip} ` +
        "and its own MAC address. Floating addresses and routed subnets do not work: use an alias, or masquerade.",
      command: `${ssh}ip netns exec ${sandbox} tcpdump -neQ in -i ${port}`,
    }),
  },
  "multicast-rate": {
    notice: ({ host, subject, network, rate }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} on ${host} sends too much multicast`,
      text:
        `${network} has dropped some of it within the last 5 minutes. A workload may send ${rate} multicast and ` +
        "broadcast packets a second. Slow it down, or raise the limit: each packet is copied to every host of the network.",
      command: `agent network update ${network} --multicast-rate ${2 * Number(rate)}`,
    }),
  },
  "name-clash": {
    notice: ({ host, subject, name, network, hidden }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} has two networks with the name ${name}`,
      text: `On ${host}, it gets ${name} of ${network}, and not the different one of ${hidden}. ` +
        "Rename one of the two, or take the workload off one network.",
    }),
  },
  "group-clash": {
    notice: ({ host, subject, network, groups }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The name ${subject} on ${network} leads to several jobs of Nomad`,
      text:
        `A client of ${subject} reaches any of the groups ${groups}, on ${host} or elsewhere. ` +
        "Let clients use these names, and give the groups different names or networks.",
    }),
  },
  "bridge-names": {
    notice: ({ host, subject, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The container ${subject} on ${host} may miss the names of one of its networks`,
      text: `Names of a bridge of Podman beside those of the cluster need Linux 5.13. ${
        sentence(reason)
      }`,
    }),
  },
  "host-names": {
    notice: ({ host, subject, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The programs of ${host} do not find the names behind its interface ${subject}`,
      text: `${
        sentence(reason)
      } The agent tries again. See \`journalctl -u systemd-resolved\` there.`,
    }),
  },
  "name-lost": {
    notice: ({ host, subject, name, network }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} on ${host} has lost its name ${name} in ${network}`,
      text:
        "A replacement can take a name while its host is silent. End this workload, or end the " +
        "replacement and start this one again.",
      command: `agent endpoint ls ${network}`,
    }),
  },
  "port-lost": {
    notice: ({ host, subject, port }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} on ${host} has lost its published port ${port}`,
      text:
        "It began without a leader, and the port was taken meanwhile. Free the port or choose " +
        "a different one, and start the workload again.",
      command: "agent endpoint ls",
    }),
  },
  "port-not-open": {
    notice: ({ host, subject, ports, all, ssh }) => ({
      subject: "workloads",
      tone: "warn",
      title: `A rule of ${subject} allows ${ports} of ${host}, which lacks --open`,
      text:
        "A port of a host needs both, so these connections are refused. Open it, or remove the rule.",
      command: `${ssh}agent host attach ${subject} --open ${all.replaceAll("+", " --open ")}`,
    }),
  },
  "docker": {
    notice: ({ host, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `Docker lacks something on ${host}`,
      text: sentence(reason),
    }),
  },
  "pods-broken": {
    notice: ({ host, reason }) => ({
      subject: "workloads",
      tone: "bad",
      title: `The pod network does not work on ${host}`,
      text: sentence(reason),
    }),
  },
  "pods-at-risk": {
    notice: ({ host, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The pod network needs a look on ${host}`,
      text: sentence(reason),
    }),
  },

  // Keys

  "no-boot-key": {
    notice: ({ host, reason }) => ({
      subject: "keys",
      tone: "bad",
      title: `${host} has no boot key`,
      text: sentence(reason),
    }),
  },
  "cleartext-dropped": {
    notice: ({ host, reason, ssh }) => ({
      subject: "keys",
      tone: "bad",
      title: `Packets bypass IPsec on ${host}`,
      text: sentence(reason),
      command: `${ssh}ip xfrm policy`,
    }),
  },

  // Disk

  "store-unusable": {
    notice: ({ host, reason }) => ({
      subject: "disk",
      tone: "bad",
      title: `The manager ${host} cannot use its store`,
      text: sentence(reason),
    }),
  },
  "projection-not-kept": {
    notice: ({ host, reason }) => ({
      subject: "disk",
      tone: "warn",
      title: `${host} may need a leader to bring its networks back`,
      text: sentence(reason),
    }),
  },
  "state-directory-full": {
    notice: ({ host, path, free, ssh }) => ({
      subject: "disk",
      tone: "warn",
      title: `${host} has only ${free} free in ${path}`,
      text: "Without room, a manager pauses and no workload can be attached. Make room there.",
      command: `${ssh}df -h ${path}`,
    }),
  },
  "run-directory-full": {
    notice: (values) => ({
      ...FAULT_TABLE["state-directory-full"].notice(values),
      text: "Without room, this host installs no new key of an encrypted network. Make room there.",
    }),
  },

  // Limits

  "arp-table-full": {
    notice: ({ host, subject, ssh }) => ({
      subject: "limits",
      tone: "bad",
      title: `The ${neighbourTableOf(subject).name} of ${host} is full`,
      text:
        "Within the last 5 minutes, the kernel had no room for a neighbour, and dropped the packets to it. The host " +
        "and all its workloads share one limit. Raise it, and keep the setting in /etc/sysctl.d.",
      command: `${ssh}sysctl ${neighbourTableOf(subject).limit}2=32768 ${
        neighbourTableOf(subject).limit
      }3=65536`,
    }),
  },
  "arp-table-filling": {
    notice: (values) => ({
      ...FAULT_TABLE["arp-table-full"].notice(values),
      tone: "warn",
      title: `The ${neighbourTableOf(values.subject).name} of ${values.host} is filling up`,
      text:
        "Within the last 5 minutes, the kernel had to evict neighbours. When the table is full, it drops the " +
        "packets to further ones. Raise the limit, and keep the setting in /etc/sysctl.d.",
    }),
  },
  "connection-table-filling": {
    notice: ({ host, share, ssh }) => ({
      subject: "limits",
      tone: "warn",
      title: `The connection table of ${host} is ${share} full`,
      text:
        "When it is full, the kernel drops new connections to published ports and to the outside. Raise the " +
        "limit, for instance as below, and keep the setting in /etc/sysctl.d.",
      command: `${ssh}sysctl net.netfilter.nf_conntrack_max=1048576`,
    }),
  },
  "rules-table-filling": {
    notice: ({ host, subject, share, ssh }) => ({
      subject: "limits",
      tone: "warn",
      title: `The connection table of the network ${subject} on ${host} is ${share} full`,
      text:
        "Its rules need an entry for each connection. When the table is full, the kernel drops new ones. Raise " +
        "the limit, for instance as below, and keep the setting in /etc/sysctl.d.",
      command: `${ssh}sysctl net.netfilter.nf_conntrack_max=1048576`,
    }),
  },
  "no-pieces": {
    notice: ({ host, subject, reason }) => ({
      subject: "mtu",
      tone: "warn",
      title: `QUIC from ${host} does not reach other sites on ${subject}`,
      text: `The kernel has refused a table of the family bridge: ${reason}. Boot a kernel with ` +
        "NF_TABLES_BRIDGE. Or raise site-mtu to 1462, if all paths between sites carry that.",
    }),
  },
  "leader-busy": {
    notice: ({ host, share }) => ({
      subject: "limits",
      tone: "warn",
      title: `The leader ${host} has used ${share} of its thread for 5 minutes`,
      text:
        "When the thread is full, workloads start slowly, and the leader may lose an election. Further managers " +
        "do not help. Upgrade all hosts, spread the workloads over smaller networks, or give the managers a faster CPU.",
    }),
  },
  "few-descriptors": {
    notice: ({ host, share, ssh }) => ({
      subject: "limits",
      tone: "warn",
      title: `The agent of ${host} uses ${share} of the files that it may open`,
      text: "At the limit, no workload can be attached. Raise LimitNOFILE, and restart the agent.",
      command: `${ssh}systemctl edit agent`,
    }),
  },
};

/** A table of neighbours, by the subject of its fault. */
function neighbourTableOf(subject: string | null) {
  return subject === "IPv6"
    ? { name: "table of IPv6 neighbours", limit: "net.ipv6.neigh.default.gc_thresh" }
    : { name: "ARP table", limit: "net.ipv4.neigh.default.gc_thresh" };
}
