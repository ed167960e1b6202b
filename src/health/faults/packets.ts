import { CARRIER_PORT } from "../../protocol/mod.ts";
import { sentence } from "../wording.ts";
import type { FaultRows } from "./row.ts";

/** Faults of the packets' way: sites, ports, the kernel and keys. */
export const PACKET_FAULTS = {
  // Sites

  "udp-blocked": {
    notice: ({ host, tried }) => ({
      subject: "hosts",
      tone: "bad",
      title: `UDP is blocked between ${host} and the relays`,
      text: `The host reaches the leader by TCP, but no relay answers its datagrams (${tried}). ` +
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
      text: "The host has no direct path to a host of a different site. " +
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
        `The host has tried each path that answers. A filter may drop VXLAN on UDP port ${CARRIER_PORT}, ` +
        `or ${subject} may lack a key. agent network check NETWORK tells which.`,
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
        "If it belongs to a bridge of Docker or Podman, the containers there are cut off once this host has one on the network. " +
        "Remove the route or that bridge's network, or make the network again with a different subnet.",
      command: `${ssh}ip route show table all root ${subject}`,
    }),
  },
  "lan-unreachable": {
    notice: ({ host, subject, ssh }) => ({
      subject: "hosts",
      tone: "bad",
      title: `${host} routes ${subject}, but has no route to it`,
      text: "A default route does not count, so the prefix stays blocked. " +
        "Bring up the interface on that LAN and check its cable, or add a route by the router that leads there.",
      command: `${ssh}ip route add ${subject} via ROUTER`,
    }),
  },
  "mapped-lan-unreachable": {
    notice: ({ host, subject, to, ssh }) => ({
      subject: "hosts",
      tone: "bad",
      title: `${host} maps ${subject} to ${to}, but has no route to that`,
      text: "A default route does not count, so the route's prefix stays blocked. " +
        "Bring up the interface on that LAN and check its cable, or add a route by the router that leads there.",
      command: `${ssh}ip route add ${to} via ROUTER`,
    }),
  },
  "route-taken-over": {
    notice: ({ host, subject, network }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The standby router on ${host} has taken ${subject} over`,
      text:
        "The route does not switch back by itself. Remove the router that should not be the active one with " +
        `\`agent route rm ${network} ${subject} --node NODE\`, and add it again with --standby.`,
      command: `agent route ls ${network}`,
    }),
  },
  "no-echo": {
    notice: ({ host, subject, reason, ssh }) => ({
      subject: "kernel",
      tone: "warn",
      title: `The peers of ${host} on ${subject} cannot tell whether it is alive`,
      text:
        `${
          sentence(reason)
        } The peers avoid the host as a router, and while they are offline they prefer other replicas. ` +
        "The host's kernel needs the module nft_fwd_netdev.",
      command: `${ssh}modprobe nft_fwd_netdev`,
    }),
  },
  "no-ipv6": {
    notice: ({ host, networks, ssh }) => ({
      subject: "hosts",
      tone: "warn",
      title: `The kernel of ${host} has no IPv6`,
      text:
        `The host's workloads on ${networks} have only IPv4, and clients that try their IPv6 addresses get no answer. ` +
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

  // Keys

  "no-aes": {
    notice: ({ host }) => ({
      subject: "keys",
      tone: "warn",
      title: `The CPU of ${host} has no AES instructions`,
      text: "Its encrypted traffic takes several times the instructions that ChaCha20 would. " +
        "In a virtual machine, choose a CPU model with AES. Otherwise let its pairs use ChaCha20, from their next keys on.",
      command: "agent settings set cipher=auto",
    }),
  },
  "no-chacha": {
    notice: ({ host, ssh }) => ({
      subject: "keys",
      tone: "warn",
      title: `The kernel of ${host} has no ChaCha20 for IPsec`,
      text: "All its pairs keep AES-GCM, which is slow on hosts without AES instructions.",
      command: `${ssh}modprobe chacha20poly1305`,
    }),
  },
  "esp-offload": {
    notice: ({ host, ssh }) => ({
      subject: "kernel",
      tone: "warn",
      title: `The kernel of ${host} has the offload of ESP`,
      text:
        "It joins packets before it checks their keys. So a different member can add data to a flow whose headers it knows. " +
        "Unless a different program needs them, block the modules esp4_offload and esp6_offload in /etc/modprobe.d, and reboot.",
      command: `${ssh}grep _offload /proc/modules`,
    }),
  },
  "no-boot-key": {
    notice: ({ host, reason }) => ({
      subject: "keys",
      tone: "bad",
      title: `${host} has no boot key`,
      text: sentence(reason),
    }),
  },
  "encryption-reverted": {
    notice: ({ host, subject }) => ({
      subject: "keys",
      tone: "bad",
      title: `${subject} is no longer encrypted, so ${host} blocks its cleartext`,
      text:
        `${host} reports that the network was encrypted before the cluster was restored or recovered. ` +
        "Its workloads cannot reach other hosts in its site until you encrypt the network again.",
      command: `agent network update ${subject} --encrypted`,
    }),
  },
  "port-encryption-reverted": {
    notice: ({ host, subject, network }) => ({
      subject: "keys",
      tone: "bad",
      title: `Ingress port ${subject} is no longer encrypted, so ${host} blocks its cleartext`,
      text:
        `${host} reports that the port led to an encrypted network before the cluster was restored or recovered. ` +
        "Encrypt the port's network. If that network was never meant to be encrypted, remove the port and publish it again.",
      command: `agent network update ${network} --encrypted`,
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
} satisfies Partial<FaultRows>;
