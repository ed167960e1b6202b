import { listed, sentence } from "../wording.ts";
import type { FaultRows } from "./row.ts";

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
  "false-sender": {
    notice: ({ host, subject, network }) => ({
      subject: "hosts",
      tone: "warn",
      title:
        `${subject} keeps sending to ${host} with addresses of ${network} that are not its own`,
      text: `${host} has dropped such frames several times within the last 5 minutes. ` +
        "If one of the two hosts has no leader, it may not know that an address or a route has moved: connect it again. " +
        `Otherwise a program with root's rights on ${subject} forges them: remove that host with agent node rm. ` +
        "On a plain network, a different machine of the site may also pose as that host.",
      command: "agent node ls",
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
  "service-bypassed": {
    notice: ({ host, subject, network, other, client }) => ({
      subject: "workloads",
      tone: "warn",
      title: `${client} gets round the service ${subject} of ${network}`,
      text:
        `It reaches the replica on ${host} by ${other}, where the name also leads to replicas that the service does not use. ` +
        `Add the same service to ${other}, or connect ${client} to ${network}.`,
      command: `agent service ls ${network}`,
    }),
  },
  "group-clash": {
    notice: ({ host, subject, network, groups }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The name ${subject} on ${network} resolves to several jobs of Nomad`,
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
        "A replacement can take a name while its host is unreachable. End this workload, or end the " +
        "replacement and start this one again.",
      command: `agent endpoint ls ${network}`,
    }),
  },
  "place-lost": {
    notice: ({ host, subject }) => ({
      subject: "workloads",
      tone: "bad",
      title: `The workload ${subject} on ${host} runs without its endpoint`,
      text:
        "The endpoint was deleted, or its address went to a different workload, while this host was offline. " +
        "Stop the workload. If it has no replacement, start it again.",
    }),
  },
  "place-refused": {
    notice: ({ host, subject, reason }) => ({
      subject: "workloads",
      tone: "bad",
      title: `The leader refuses the workload ${subject}, which has started on ${host} without it`,
      text: `${
        sentence(reason)
      } Other hosts may not reach the workload. Its host asks again every minute.`,
    }),
  },
  "port-lost": {
    notice: ({ host, subject, port }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The workload ${subject} on ${host} has lost its published port ${port}`,
      text:
        "The workload began without a leader, and the port was taken meanwhile. Free the port or choose " +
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
  "container-names": {
    notice: ({ host, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The names of a container on ${host} may mislead its clients`,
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
} satisfies Partial<FaultRows>;
