import { shellQuote } from "../../base/mod.ts";
import { MAX_CONNECTION_LIMIT } from "../../protocol/mod.ts";
import { sentence } from "../wording.ts";
import type { FaultRows } from "./row.ts";

/** How long a closed TCP connection stays in the kernel's table, by default. */
const CLOSED_SECONDS = 120;
/** Maximum count that a notice suggests. A higher one slows down each new connection. */
const SUGGESTED_CONNECTIONS = 5_000;

const ARP_TABLE_FULL: FaultRows["arp-table-full"] = {
  notice: ({ host, subject, ssh }) => ({
    subject: "limits",
    tone: "bad",
    title: `The ${neighbourTableOf(subject).name} on ${host} is full`,
    text: "In the last 5 minutes, the kernel dropped packets because it had no room for a " +
      "neighbour entry. The host and all its workloads share one limit. Raise it, and save the " +
      "setting in /etc/sysctl.d.",
    command: `${ssh}sysctl ${neighbourTableOf(subject).limit}2=32768 ${
      neighbourTableOf(subject).limit
    }3=65536`,
  }),
};

const STATE_DIRECTORY_FULL: FaultRows["state-directory-full"] = {
  notice: ({ host, path, free, ssh }) => ({
    subject: "disk",
    tone: "warn",
    title: `${host} has only ${free} free in ${path}`,
    text: "When the disk is full, a manager pauses and workloads cannot be attached. Free up " +
      "some space.",
    command: `${ssh}df -h ${path}`,
  }),
};

/** Faults of a host's disks and limits. */
export const RESOURCE_FAULTS = {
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
      title: `${host} may need a leader to restore its networks`,
      text: sentence(reason),
    }),
  },
  "program-downgraded": {
    notice: ({ host, installed, running }) => ({
      subject: "versions",
      tone: "warn",
      title: `${host} will go back to version ${installed} at its next restart`,
      text: `The agent is running ${running}, but an older version has since been installed. ` +
        `Install ${running} again, and check which file your configuration management installs.`,
    }),
  },
  "program-rejected": {
    notice: ({ host, installed, reason }) => ({
      subject: "versions",
      tone: "warn",
      title: `${host} will start version ${installed} at its next restart`,
      text: `That version ${reason}, but has since been installed. Install a different one, ` +
        "and check which file your configuration management installs.",
    }),
  },
  "fallback-not-kept": {
    notice: ({ host, reason, path }) => ({
      subject: "versions",
      tone: "warn",
      title: `${host} has no previous version to fall back to`,
      text: `The last rollout could not keep the previous program (${reason}). Fix the cause ` +
        `before the next rollout. To dismiss this warning, delete ${path} on that host.`,
    }),
  },
  "fallback-not-armed": {
    notice: ({ host, path }) => ({
      subject: "versions",
      tone: "warn",
      title: `${host} will not fall back if its new version crashes`,
      text: `The rollout could not add the fallback script to ${path}. Make that file writable ` +
        "and run `agent install` on that host, or rebuild its image with this version.",
    }),
  },
  "fallback-not-deleted": {
    notice: ({ host, reason, ssh }) => ({
      subject: "disk",
      tone: "bad",
      title: `${host} cannot delete a previous version that is unsafe to run`,
      text: `${sentence(reason)} The host refuses changes that this version would mishandle. ` +
        "Repair the disk, then restart the agent.",
      command: `${ssh}systemctl restart agent`,
    }),
  },
  "upgrade-refused": {
    notice: ({ host, reason }) => ({
      subject: "versions",
      tone: "warn",
      title: `${host} is not following the rollout`,
      text: sentence(reason),
      command: "agent upgrade status",
    }),
  },
  "container-option": {
    notice: ({ host, option, reason }) => ({
      subject: "limits",
      tone: "warn",
      title: `The agent's container on ${host} lacks ${option}`,
      text: `Without it, ${reason}. Recreate the container with this option.`,
    }),
  },
  "state-volatile": {
    notice: ({ host, path, reason, ssh }) => ({
      subject: "disk",
      tone: "warn",
      title: `The state of ${host} may not survive a reboot`,
      text: `${path} is ${reason}. The host would then have to join again. Stop the agent, move ` +
        "the files to persistent storage, and mount that storage at the same path.",
      command: `${ssh}df ${path}`,
    }),
  },
  "files-replaceable": {
    notice: ({ host, subject, path, ssh }) => ({
      subject: "disk",
      tone: "bad",
      title: `Other users on ${host} can replace the agent's files`,
      text: `Anyone who can change ${subject} can run code as root through ${path}. Make root ` +
        `the owner of ${subject} and let no one else write to it, or move the agent's files.`,
      command: `${ssh}ls -ld ${shellQuote(subject)}`,
    }),
  },
  "state-directory-full": STATE_DIRECTORY_FULL,
  "run-directory-full": {
    notice: (values) => ({
      ...STATE_DIRECTORY_FULL.notice(values),
      text:
        "When the file system is full, this host cannot install new keys for encrypted networks. " +
        "Free up some space.",
    }),
  },

  // Limits

  "arp-table-full": ARP_TABLE_FULL,
  "arp-table-filling": {
    notice: (values) => ({
      ...ARP_TABLE_FULL.notice(values),
      tone: "warn",
      title: `The ${neighbourTableOf(values.subject).name} on ${values.host} is filling up`,
      text: "In the last 5 minutes, the kernel had to evict neighbour entries. When the table " +
        "is full, packets to new neighbours are dropped. Raise the limit, and save the setting " +
        "in /etc/sysctl.d.",
    }),
  },
  "connection-table-filling": {
    notice: ({ host, share, ssh }) => ({
      subject: "limits",
      tone: "warn",
      title: `The connection table on ${host} is ${share} full`,
      text:
        "When the table is full, the kernel drops new outbound connections and new connections " +
        "to published ports. Raise the limit, and save the setting in /etc/sysctl.d.",
      command: `${ssh}sysctl net.netfilter.nf_conntrack_max=1048576`,
    }),
  },
  "connection-table-user": {
    notice: ({ host, subject, workload, share, capacity }) => ({
      subject: "limits",
      tone: "warn",
      title: `Network ${subject} has opened ${share} of the connections on ${host}`,
      text: `Its largest user is ${workload}. All networks share the host's ${capacity} entries. ` +
        `Limit the network, then restart ${workload}: a new limit does not close or count the ` +
        "connections that are already open.",
      command: `agent network update ${subject} ${limitsFor(Number(capacity))}`,
    }),
  },
  "connection-limit-reached": {
    notice: ({ host, subject, option, limit }) => ({
      subject: "limits",
      tone: "warn",
      title: `Network ${subject} has reached its ${option} of ${limit} on ${host}`,
      text: "In the last 5 minutes, the host refused outbound connections from this network. " +
        "If its workloads need that many, raise the limit.",
      command: `agent network update ${subject} ${option} ${
        Math.min(2 * Number(limit), MAX_CONNECTION_LIMIT)
      }`,
    }),
  },
  "connection-limit-held": {
    notice: ({ host, subject, workload, count, destination }) => ({
      subject: "limits",
      tone: "warn",
      title: `Open connections used up the limit of network ${subject} on ${host}`,
      text: `Its largest user, ${workload}, had ${count} open, mainly to ${destination}. If ` +
        `${workload} does not need that many, it is leaking connections. Restart it to free them.`,
    }),
  },
  "connection-limit-unanswered": {
    notice: ({ host, subject, workload, count, destination }) => ({
      subject: "limits",
      tone: "warn",
      title: `Unanswered connection attempts used up the limit of network ${subject} on ${host}`,
      text: `${workload} made ${count} of them, mainly to ${destination}. Each counts for 10 ` +
        `seconds. Check that server, or make ${workload} retry less often.`,
    }),
  },
  "connection-limit-half-closed": {
    notice: ({ host, subject, workload, count, destination }) => ({
      subject: "limits",
      tone: "warn",
      title: `Half-closed connections used up the limit of network ${subject} on ${host}`,
      text: `${workload} had closed ${count} connections that the server had not, mainly to ` +
        `${destination}. The host has stopped counting them. Check whether that server hangs.`,
    }),
  },
  "connection-limit-datagrams": {
    notice: ({ host, subject, workload, count, destination }) => ({
      subject: "limits",
      tone: "warn",
      title: `UDP flows used up the limit of network ${subject} on ${host}`,
      text: `${workload} had ${count} of them, mainly to ${destination}. Each counts for 30 to ` +
        `120 seconds after its last packet. Make ${workload} reuse its sockets, or raise the limit.`,
    }),
  },
  "connection-limit-unenforced": {
    notice: ({ host, subject, option, reason, ssh }) => ({
      subject: "limits",
      tone: "warn",
      title: `${host} cannot enforce the ${option} of network ${subject}`,
      text: `The kernel rejected the rules (${reason}). The network works there without this ` +
        "limit. Install the missing kernel module, and the agent will retry.",
      command: `${ssh}modprobe -a nft_connlimit nft_limit nft_reject_inet`,
    }),
  },
  "rules-table-filling": {
    notice: ({ host, subject, share, ssh }) => ({
      subject: "limits",
      tone: "warn",
      title: `The connection table for network ${subject} on ${host} is ${share} full`,
      text: "The network's rules need an entry for each connection. When the table is full, " +
        "the kernel drops new ones. Raise the limit, and save the setting in /etc/sysctl.d.",
      command: `${ssh}sysctl net.netfilter.nf_conntrack_max=1048576`,
    }),
  },
  "log-table-filling": {
    notice: ({ host, subject, share, ssh }) => ({
      subject: "limits",
      tone: "warn",
      title: `The connection table for network ${subject} on ${host} is ${share} full`,
      text: "The network's connection log needs an entry for each connection. When the table " +
        "is full, the kernel drops new ones. Raise the limit and save the setting in " +
        "/etc/sysctl.d, or turn the log off with --no-log-connections.",
      command: `${ssh}sysctl net.netfilter.nf_conntrack_max=1048576`,
    }),
  },
  "connections-uncounted": {
    notice: ({ host, subject, reason, ssh }) => ({
      subject: "limits",
      tone: "warn",
      title: `${host} cannot log the connections of ${subject}`,
      text: `Traffic is unaffected. The kernel needs nft_ct, and either nf_conntrack_bridge or ` +
        `a loaded br_netfilter. The error was: ${reason}`,
      command: `${ssh}modprobe -a nft_ct br_netfilter`,
    }),
  },
  "connection-log-unwritable": {
    notice: ({ host, subject, reason, ssh }) => ({
      subject: "limits",
      tone: "warn",
      title: `${host} cannot write the connection log of ${subject}`,
      text: "Traffic is unaffected. The host keeps adding up connections in memory, and writes " +
        `them when it can. A reboot would lose them. The error was: ${reason}`,
      command: `${ssh}df -h`,
    }),
  },
  "connections-unlogged": {
    notice: ({ host, subject, network, link }) => ({
      subject: "limits",
      tone: "warn",
      title: `Some connections of ${subject} on ${host} are not in the log of ${network}`,
      text: `Its interface ${link} belongs to a network that the agent does not manage, such as ` +
        "a Docker or Podman bridge. Traffic on that interface is not logged, which may include " +
        "its egress and published ports. Attach the workload only to the agent's networks.",
      command: "agent attachment ls",
    }),
  },
  "leader-busy": {
    notice: ({ host, share }) => ({
      subject: "limits",
      tone: "warn",
      title: `The leader ${host} has used ${share} of its main thread for 5 minutes`,
      text: "When the thread is saturated, workloads start slowly, and the leader may lose an " +
        "election. Adding managers does not help. Upgrade all hosts, spread the workloads over " +
        "smaller networks, or give the managers a faster CPU.",
    }),
  },
  "few-descriptors": {
    notice: ({ host, share, ssh }) => ({
      subject: "limits",
      tone: "warn",
      title: `The agent on ${host} is at ${share} of its open file limit`,
      text: "At the limit, no workload can be attached. Raise LimitNOFILE, and restart the agent.",
      command: `${ssh}systemctl edit agent`,
    }),
  },
} satisfies Partial<FaultRows>;

/** Options that leave a network a quarter of a table for its open connections, and a quarter for its closed ones. */
function limitsFor(capacity: number): string {
  const count = Math.min(SUGGESTED_CONNECTIONS, Math.ceil(capacity / 4));
  return `--max-connections ${count} --max-connection-rate ${
    Math.ceil(capacity / 4 / CLOSED_SECONDS)
  }`;
}

/** A table of neighbours, by the subject of its fault. */
function neighbourTableOf(
  subject: string | null,
): { readonly name: string; readonly limit: string } {
  return subject === "IPv6"
    ? { name: "IPv6 neighbour table", limit: "net.ipv6.neigh.default.gc_thresh" }
    : { name: "ARP table", limit: "net.ipv4.neigh.default.gc_thresh" };
}
