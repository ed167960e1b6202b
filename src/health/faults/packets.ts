import { CARRIER_PORT } from "../../protocol/mod.ts";
import { sentence } from "../wording.ts";
import type { FaultRows } from "./row.ts";

const BLOCKED_ADDRESS =
  "That address is in a network's subnet or route, which hosts block. Recreate the network " +
  "with a different --subnet (see `agent network ls`), or give this host its own route to the address.";

/** Faults of the packets' way: sites, ports, the kernel and keys. */
export const PACKET_FAULTS = {
  // Sites

  "udp-blocked": {
    notice: ({ host, tried }) => ({
      subject: "hosts",
      tone: "bad",
      title: `UDP is blocked between ${host} and the relays`,
      text: `The host reaches the leader over TCP, but no relay responds over UDP (${tried}). ` +
        "No manager relays its traffic over TCP either, so its workloads cannot reach other " +
        `sites. Allow UDP port ${CARRIER_PORT} from its network to the relays, and check that ` +
        "they are running. To see whether its datagrams arrive, run `agent doctor` on a manager.",
    }),
  },
  "by-tcp": {
    notice: ({ host, relays }) => ({
      subject: "hosts",
      tone: "warn",
      title: `${host} has fallen back to TCP`,
      text:
        `The host gets no UDP response from ${relays}. TCP is slower, and works only while the ` +
        `agents at both ends are running. Allow UDP port ${CARRIER_PORT} from its network to the ` +
        "relays, and it will switch back automatically.",
    }),
  },
  "no-relay": {
    notice: ({ host }) => ({
      subject: "hosts",
      tone: "bad",
      title: `${host} needs a relay, but the cluster has none`,
      text: "The host has no direct path to a host in another site. Choose a host that all " +
        `sites can reach on UDP port ${CARRIER_PORT}, and make it a relay: ` +
        "`agent node update HOST --relay`.",
      command: "agent node ls",
    }),
  },
  "no-path": {
    notice: ({ host, subject }) => ({
      subject: "hosts",
      tone: "warn",
      title: `${host} has no path to ${subject}`,
      text: "The peer does not respond, either directly or through a relay. Check that its " +
        "agent is running, and that both sites can reach the same relay on UDP port " +
        `${CARRIER_PORT}.`,
      command: "agent node ls",
    }),
  },
  "answers-lost": {
    notice: ({ host, subject }) => ({
      subject: "hosts",
      tone: "bad",
      title: `Replies from relay ${host} do not reach ${subject}`,
      text: `Pings from ${subject} arrive, so only the return path is blocked. ` +
        `Allow UDP with source port ${CARRIER_PORT} out of ${host}'s network and into ` +
        `${subject}'s.`,
    }),
  },
  "packets-lost": {
    notice: ({ host, subject }) => ({
      subject: "hosts",
      tone: "bad",
      title: `Traffic from ${host} does not reach ${subject}, although pings do`,
      text: "The host has tried every path that responds. A firewall may be dropping VXLAN on " +
        `UDP port ${CARRIER_PORT}, or ${subject} may be missing a key. Run ` +
        "`agent network check NETWORK` to find out which.",
    }),
  },
  "line-lossy": {
    notice: ({ host }) => ({
      subject: "peers",
      tone: "warn",
      title: `The line from ${host} to other sites is losing packets`,
      text:
        "Connections are slower, and calls may break up. Check the site's modem, signal and provider. " +
        "If all sites show loss, check the relays' line instead.",
      command: "agent site ls",
    }),
  },
  "line-congested": {
    notice: ({ host }) => ({
      subject: "peers",
      tone: "warn",
      title: `The line from ${host} to other sites is congested`,
      text:
        "Round trips take more than a second, usually because a transfer fills the router's queue. " +
        "Limit the transfer's rate, or enable queue management such as CAKE on the router.",
      command: "agent site ls",
    }),
  },
  "no-pieces": {
    notice: ({ host, subject, reason }) => ({
      subject: "mtu",
      tone: "warn",
      title: `QUIC from ${host} does not reach other sites on ${subject}`,
      text: "The kernel rejected an nftables bridge table. Boot a kernel with NF_TABLES_BRIDGE, " +
        `or raise site-mtu to 1462 if all paths between sites support it. Details: ${reason}.`,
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
      title: `Route ${subject} on ${host} overlaps a network`,
      text: "Traffic from this host's programs to workloads in that range follows the route, in " +
        "the clear. If the route belongs to a Docker or Podman bridge, that bridge's containers " +
        "lose connectivity once this host runs a container on the network. Remove the route or " +
        "the bridge network, or recreate the network with a different subnet.",
      command: `${ssh}ip route show table all root ${subject}`,
    }),
  },
  "name-server-blocked": {
    notice: ({ host, subject, ssh }) => ({
      subject: "hosts",
      tone: "bad",
      title: `${host} cannot reach its name server ${subject}`,
      text: BLOCKED_ADDRESS,
      command: `${ssh}ip route add ${subject} via GATEWAY`,
    }),
  },
  "peer-blocked": {
    notice: ({ host, subject, ssh }) => ({
      subject: "hosts",
      tone: "warn",
      title: `${host} has lost its connection with ${subject}`,
      text: BLOCKED_ADDRESS,
      command: `${ssh}ip route add ${subject} via GATEWAY`,
    }),
  },
  "lan-unreachable": {
    notice: ({ host, subject, ssh }) => ({
      subject: "hosts",
      tone: "bad",
      title: `${host} routes ${subject}, but has no route to it`,
      text: "A default route does not count, so the prefix stays blocked. Bring up the " +
        "interface on that LAN and check its cable, or add a route via the LAN's router.",
      command: `${ssh}ip route add ${subject} via ROUTER`,
    }),
  },
  "mapped-lan-unreachable": {
    notice: ({ host, subject, to, ssh }) => ({
      subject: "hosts",
      tone: "bad",
      title: `${host} maps ${subject} to ${to}, but has no route to the target`,
      text: "A default route does not count, so the route's prefix stays blocked. Bring up the " +
        "interface on that LAN and check its cable, or add a route via the LAN's router.",
      command: `${ssh}ip route add ${to} via ROUTER`,
    }),
  },
  "source-missing": {
    notice: ({ host, subject, source, ssh }) => ({
      subject: "hosts",
      tone: "bad",
      title: `${host} routes ${subject} with the source ${source}, but does not have that address`,
      text: "It forwards nothing to the prefix. Add the address to the host's network " +
        "configuration, or repeat `agent route add` with another --source.",
      command: `${ssh}ip -brief address`,
    }),
  },
  "source-unrouted": {
    notice: ({ host, subject, source, ssh }) => ({
      subject: "hosts",
      tone: "bad",
      title: `${host} routes ${subject} with the source ${source}, but has no route to it`,
      text: "Check the host's uplink, its cable and its default route.",
      command: `${ssh}ip route show default`,
    }),
  },
  "source-misrouted": {
    notice: ({ host, subject, source, wanted, actual, link, table, ssh }) => ({
      subject: "hosts",
      tone: "warn",
      title: `${host} does not forward traffic for ${subject} through ${wanted}`,
      text: `The host's own packets from ${source} leave that way, but workloads' packets are ` +
        `routed before they get that address, and find ${actual}. Connections then usually ` +
        "time out. Add this routing rule, and save it in the host's network configuration.",
      command: `${ssh}ip rule add iif ${link} to ${subject} lookup ${table}`,
    }),
  },
  "route-taken-over": {
    notice: ({ host, subject, network }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The standby router on ${host} has taken over ${subject}`,
      text: "The route does not switch back automatically. Remove the router that should not " +
        `be active with \`agent route rm ${network} ${subject} --node NODE\`, and add it again ` +
        "with --standby.",
      command: `agent route ls ${network}`,
    }),
  },
  "no-echo": {
    notice: ({ host, subject, reason, ssh }) => ({
      subject: "kernel",
      tone: "warn",
      title: `The peers of ${host} on ${subject} cannot tell whether it is alive`,
      text: `${sentence(reason)} The peers avoid the host as a router, and while they are ` +
        "offline they prefer other replicas. The host's kernel needs the nft_fwd_netdev module.",
      command: `${ssh}modprobe nft_fwd_netdev`,
    }),
  },
  "no-ipv6": {
    notice: ({ host, networks, ssh }) => ({
      subject: "hosts",
      tone: "warn",
      title: `IPv6 is unavailable on ${host}`,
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
      title: `Containers on ${host} can reach each other over ${subject}, regardless of ` +
        "networks and rules",
      text: "To prevent this, load the br_netfilter module and add it to /etc/modules-load.d.",
      command: `${ssh}modprobe br_netfilter`,
    }),
  },
  "docker-senders-unchecked": {
    notice: ({ host, reason }) => ({
      subject: "kernel",
      tone: "bad",
      title: `Docker containers on ${host} can take each other's traffic`,
      text: `The kernel cannot check source addresses on docker_gwbridge (${reason}). The check ` +
        "needs a kernel built with CONFIG_NF_TABLES_BRIDGE. Until then, run untrusted " +
        "containers with --cap-drop NET_RAW and without NET_ADMIN.",
    }),
  },
  "container-unverified": {
    notice: ({ host, subject, ssh }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The source addresses of ${subject} on ${host} are not fully checked`,
      text: "dockerd has not reported the container's address on docker_gwbridge. Check that " +
        "dockerd is running. If it does not list the container there, restart the container.",
      command: `${ssh}docker network inspect docker_gwbridge`,
    }),
  },
  "no-bridge-netfilter": {
    notice: ({ host, ssh }) => ({
      subject: "kernel",
      tone: "bad",
      title: `Pods on ${host} cannot reach Services on their own node`,
      text: "kube-proxy needs the br_netfilter module. Load it and add it to /etc/modules-load.d.",
      command: `${ssh}modprobe br_netfilter`,
    }),
  },
  "firewall-drops": {
    notice: ({ host, reason }) => ({
      subject: "ports",
      tone: "bad",
      title: `The firewall on ${host} is dropping connections`,
      text: sentence(reason),
    }),
  },

  // Kernel

  "host-incomplete": {
    notice: ({ host, reason, ssh }) => ({
      subject: "kernel",
      tone: "bad",
      title: `The kernel configuration on ${host} is incomplete`,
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
      text: "On this CPU, AES takes several times as many instructions as ChaCha20. In a " +
        "virtual machine, choose a CPU model with AES. Otherwise, allow ChaCha20 between this " +
        "host and its peers, starting with their next keys.",
      command: "agent settings set cipher=auto",
    }),
  },
  "no-chacha": {
    notice: ({ host, ssh }) => ({
      subject: "keys",
      tone: "warn",
      title: `The kernel on ${host} does not support ChaCha20 for IPsec`,
      text: "The host and its peers keep using AES-GCM, which is slow on hosts without AES " +
        "instructions.",
      command: `${ssh}modprobe chacha20poly1305`,
    }),
  },
  "esp-offload": {
    notice: ({ host, ssh }) => ({
      subject: "kernel",
      tone: "warn",
      title: `ESP offload is enabled on ${host}`,
      text: "The kernel merges packets before it checks their keys, so another cluster member " +
        "can inject data into a flow whose headers it knows. Unless another program needs " +
        "them, block the esp4_offload and esp6_offload modules in /etc/modprobe.d, and reboot.",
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
