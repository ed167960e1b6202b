import { listed, sentence } from "../wording.ts";
import type { FaultRows } from "./row.ts";

/** For a host's own interface, which is named after the host. dhcpcd gives it a link-local address. */
const DHCPCD_ADVICE = "If this host runs dhcpcd, add `denyinterfaces agent0 ag-*` to the top of " +
  "/etc/dhcpcd.conf, and restart it.";

/** Faults of single workloads and of their runtimes. */
export const WORKLOAD_FAULTS = {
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
      title: `The workload ${subject} is forwarding packets between ${
        listed(networks.split(", "))
      }`,
      text:
        `These networks are not isolated from each other on ${host} until forwarding is turned off.`,
      command:
        `${ssh}nsenter --net=${netns} sysctl net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0`,
    }),
  },
  "address-restored": {
    notice: ({ host, subject, network, ssh }) => ({
      subject: "workloads",
      tone: "warn",
      title: `A sandbox may have taken the address of ${subject} on ${host}`,
      text: `The address on ${network} was removed from the container's interface, and the agent ` +
        "restored it. If the container runs in gVisor, it now has no TCP and no egress. Add " +
        '`"sandboxed": true` to the CNI configuration, or create the Podman network with ' +
        "`--opt sandboxed=true`. This notice ends when you restart the container.",
      command: `${ssh}agent attachment ls`,
    }),
  },
  "foreign-source": {
    notice: ({ host, subject, network, ip, sandbox, port, ssh }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} on ${host} is sending from an address that is not its own`,
      text: `${network} dropped such packets in the last 5 minutes. The workload may send ` +
        `only from ${ip} and its own MAC address. Floating addresses and routed subnets do not ` +
        `work: use an alias, or masquerade.${subject === host ? ` ${DHCPCD_ADVICE}` : ""}`,
      command: `${ssh}ip netns exec ${sandbox} tcpdump -neQ in -i ${port}`,
    }),
  },
  "false-sender": {
    notice: ({ host, subject, network }) => ({
      subject: "hosts",
      tone: "warn",
      title:
        `${subject} keeps sending to ${host} from addresses on ${network} that it does not own`,
      text: `${host} dropped such frames several times in the last 5 minutes. If either host is ` +
        "offline, it may not know that an address or route has moved: reconnect it to the " +
        `leader. Otherwise, a program running as root on ${subject} is forging them: remove that ` +
        "host with `agent node rm`. On a plain network, another machine in the site could also " +
        "be impersonating it.",
      command: "agent node ls",
    }),
  },
  "multicast-rate": {
    notice: ({ host, subject, network, rate }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} on ${host} is sending too much multicast`,
      text: `${network} dropped some of it in the last 5 minutes. A workload may send ${rate} ` +
        "multicast and broadcast packets per second. Slow it down, or raise the limit: each " +
        "packet is copied to every host on the network.",
      command: `agent network update ${network} --multicast-rate ${2 * Number(rate)}`,
    }),
  },
  "name-clash": {
    notice: ({ host, subject, name, network, hidden }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} sees the name ${name} on two networks`,
      text: `On ${host}, ${name} resolves on ${network}, which hides the same name on ` +
        `${hidden}. Use ${name}.${hidden} to reach the hidden one, rename one of the two, or ` +
        "disconnect the workload from one network.",
    }),
  },
  "record-clash": {
    notice: ({ host, subject, name, network, hidden }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The record ${name} has different targets on ${network} and ${hidden}`,
      text: `The workload ${subject} on ${host} is on both networks, and gets the answer from ` +
        `${network}. Use the same target on both, remove one of the two names, or disconnect ` +
        "the workload from one network.",
      command: "agent record ls",
    }),
  },
  "wildcard-captures": {
    notice: ({ host, subject, record, domain, ndots }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The wildcard ${record} on ${subject} captures other names on ${host}`,
      text: `The host's resolv.conf has ndots:${ndots} and searches ${domain}. Containers that ` +
        `copy these settings try ${
          ndots === "1" ? "workload names" : "workload names and outside names"
        } in that domain first, and reach the wildcard's target. Remove the ndots option and ` +
        "restart the containers, or replace the wildcard with exact records.",
      command: `agent record ls ${subject}`,
    }),
  },
  "name-mixed": {
    notice: ({ host, subject, name, network, hidden, stranger }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} may reach ${stranger} when it connects to ${name}`,
      text: `On ${host}, ${name} resolves on ${network} instead of ${hidden}, so the answer ` +
        `includes other workloads with that name. Point ${subject} at ${name}.${hidden}. ` +
        `To clear this notice, use a name that is unique on ${network}.`,
    }),
  },
  "service-bypassed": {
    notice: ({ host, subject, network, other, client }) => ({
      subject: "workloads",
      tone: "warn",
      title: `${client} bypasses the service ${subject} on ${network}`,
      text: `The client reaches the replica on ${host} through ${other}, where the name also ` +
        "resolves to replicas that are out of service. " +
        `Add the same service to ${other}, or connect ${client} to ${network}.`,
      command: `agent service ls ${network}`,
    }),
  },
  "group-clash": {
    notice: ({ host, subject, network, groups }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The name ${subject} on ${network} resolves to several Nomad jobs`,
      text:
        `A client of ${subject} may reach any of the groups ${groups}, on ${host} or elsewhere. ` +
        "Point clients at one of these names instead, and rename the groups or put them on " +
        "separate networks.",
    }),
  },
  "bridge-names": {
    notice: ({ host, subject, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The container ${subject} on ${host} may fail to resolve names on one of its networks`,
      text: "Resolving names on both a Podman bridge and a cluster network requires Linux 5.13. " +
        `${sentence(reason)}`,
    }),
  },
  "host-names": {
    notice: ({ host, subject, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `Programs on ${host} cannot resolve names through interface ${subject}`,
      text: `${sentence(reason)} The agent will retry. See \`journalctl -u systemd-resolved\` ` +
        "on that host.",
    }),
  },
  "name-lost": {
    notice: ({ host, subject, name, network }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} on ${host} has lost its name ${name} in ${network}`,
      text: "A replacement can take over a name while the original's host is unreachable. " +
        "Stop this workload, or stop the replacement and restart this one.",
      command: `agent endpoint ls ${network}`,
    }),
  },
  "place-lost": {
    notice: ({ host, subject }) => ({
      subject: "workloads",
      tone: "bad",
      title: `The workload ${subject} on ${host} is running without its endpoint`,
      text: "The endpoint was deleted, or its address was reassigned, while this host was " +
        "offline. Stop the workload. If it has no replacement, start it again.",
    }),
  },
  "place-refused": {
    notice: ({ host, subject, reason }) => ({
      subject: "workloads",
      tone: "bad",
      title: `The leader rejected the workload ${subject}, which started while ${host} was offline`,
      text: `${sentence(reason)} Other hosts may be unable to reach the workload. Its host ` +
        "retries every minute.",
    }),
  },
  "port-lost": {
    notice: ({ host, subject, port }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} on ${host} has lost its published port ${port}`,
      text: "The workload started while its host was offline, and the port was taken in the " +
        "meantime. Free the port or choose another, and restart the workload.",
      command: "agent endpoint ls",
    }),
  },
  "port-not-open": {
    notice: ({ host, subject, ports, all, ssh }) => ({
      subject: "workloads",
      tone: "warn",
      title: `A rule on ${subject} allows ${ports} on ${host}, but the host has no matching --open`,
      text: "A host port needs both a rule and --open, so these connections are refused. Open " +
        "the port, or remove the rule.",
      command: `${ssh}agent host attach ${subject} --open ${all.replaceAll("+", " --open ")}`,
    }),
  },
  "docker": {
    notice: ({ host, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `Docker integration has a problem on ${host}`,
      text: sentence(reason),
    }),
  },
  "container-names": {
    notice: ({ host, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `A container's names on ${host} may not resolve as its clients expect`,
      text: sentence(reason),
    }),
  },
  "member-addresses": {
    notice: ({ host, subject, containers }) => ({
      subject: "workloads",
      tone: "warn",
      title: `After a reboot of ${host}, ${
        listed(containers.split(" "))
      } would change addresses on ${subject}`,
      text: "Docker before version 29 does not tell the agent which container is starting. " +
        "A program that stores its peers' addresses, such as Redis Cluster, stays down if all " +
        "hosts restart together. Give each member a fixed address with --ip or ipv4_address, " +
        "or upgrade Docker. If the program finds its peers by name, add the label " +
        "agent.dynamic-address=true.",
    }),
  },
  "pods-broken": {
    notice: ({ host, reason }) => ({
      subject: "workloads",
      tone: "bad",
      title: `The pod network is not working on ${host}`,
      text: sentence(reason),
    }),
  },
  "pods-at-risk": {
    notice: ({ host, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The pod network needs attention on ${host}`,
      text: sentence(reason),
    }),
  },
} satisfies Partial<FaultRows>;
