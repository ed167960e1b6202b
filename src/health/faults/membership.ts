import type { FaultCode } from "../../model/mod.ts";
import { noContact, sentence } from "../wording.ts";
import type { FaultRows } from "./row.ts";

/** What goes wrong on a machine that the cluster does not know at its address. */
const OF_WRONG_ADDRESS: readonly FaultCode[] = [
  "interface-down",
  "reports-refused",
  "no-contact",
  "objection",
  "renewal-failed",
  "host-incomplete",
  "network-incomplete",
  "endpoint-incomplete",
];

const WRONG_ADDRESS: FaultRows["wrong-address"] = {
  hides: OF_WRONG_ADDRESS,
  notice: ({ host, reason }) => ({
    subject: "addresses",
    tone: "bad",
    title: `The cluster does not know the current address of ${host}`,
    text: sentence(reason),
  }),
};

/** Faults of a host's contact with the managers, and of its addresses. */
export const MEMBERSHIP_FAULTS = {
  // Managers

  "no-contact": {
    hides: ["objection", "renewal-failed"],
    notice: ({ host, reason }) => noContact(host, reason === "" ? null : reason),
  },
  "unlisted": {
    hides: ["no-contact", "objection", "renewal-failed"],
    notice: ({ host }) => ({
      subject: "managers",
      tone: "bad",
      title: `The restored cluster has no record of ${host}`,
      text: "The host keeps its networks, but gets no updates or keys, and reaches only other " +
        "unlisted hosts. To rejoin, create a new token on a manager, and join with it. " +
        "That replaces the host's networks.",
      command: "agent join MANAGER --token TOKEN",
    }),
  },
  "interface-down": {
    hides: ["no-contact", "objection", "renewal-failed"],
    notice: ({ host, reason }) => noContact(host, reason),
  },
  "proxy": {
    notice: ({ host, reason }) => ({
      subject: "managers",
      tone: "warn",
      title: `The proxy setting on ${host} does not work`,
      text: `${sentence(reason)} Changes to proxy.json take effect without a restart.`,
    }),
  },
  "works-alone": {
    notice: ({ host, since, held, spares }) => ({
      subject: "managers",
      tone: "warn",
      title: `${host} has been offline since ${since}`,
      text: "Workloads that ran here before can restart. " +
        (spares
          ? `New ones use a spare endpoint: ${spares}. All other changes`
          : "New workloads, new names or ports, and all other changes") +
        ` must wait for a leader. Stopped workloads that still hold an address: ${held}.`,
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
  "peers-silent": {
    notice: ({ host, reason }) => ({
      subject: "managers",
      tone: "warn",
      title: `${host} gets no response from ${reason}`,
      text: "The host cannot learn about new workloads or address changes on that peer. " +
        "Start the peer's agent, and open the control port (default: UDP 7443) on both hosts.",
    }),
  },
  "keys-wait": {
    notice: ({ host, subject, reason }) => ({
      subject: "keys",
      tone: "bad",
      title: `${host} is missing keys for ${subject}`,
      text: `${reason} The host's workloads on this network cannot reach some of their peers. ` +
        "Nothing is sent in the clear.",
    }),
  },
  "key-worn": {
    notice: ({ host, subject, peer }) => ({
      subject: "keys",
      tone: "warn",
      title: `${host} has almost used up its key for ${peer} on ${subject}`,
      text: "Reconnect both hosts to a leader, which replaces the key without packet loss. With " +
        "the esp4_offload module, the key stops working once it is used up. In that case, keep " +
        "the agent running on all peers: the host then replaces all its keys, with a short " +
        "interruption.",
    }),
  },
  "key-ended": {
    notice: ({ host, subject, peer }) => ({
      subject: "keys",
      tone: "bad",
      title: `${host} has no key left for ${peer} on ${subject}`,
      text: "The key was used up or deleted, so the host sends nothing to that peer. Start the " +
        "agent there and open its UDP ports, or reconnect both hosts to a leader. Rebooting the " +
        "peer also works.",
    }),
  },

  // Hosts

  "reports-refused": {
    hides: ["objection"],
    notice: ({ host, reason }) => ({
      subject: "hosts",
      tone: "bad",
      title: `The leader is not receiving reports from ${host}`,
      text: sentence(reason),
    }),
  },
  "objection": {
    notice: ({ host, reason }) => ({
      subject: "hosts",
      tone: "bad",
      title: `The leader reports a problem with ${host}`,
      text: sentence(reason),
    }),
  },
  "renewal-failed": {
    notice: ({ host, reason, until }) => ({
      subject: "certificates",
      tone: "warn",
      title: `${host} cannot renew its certificate`,
      text: `${sentence(reason)} The current certificate is valid until ${until}. ` +
        "The agent keeps trying, and needs a writable state directory.",
    }),
  },
  "copied": {
    notice: ({ host, reason }) => ({
      subject: "hosts",
      tone: "bad",
      title: `A clone of ${host} is running`,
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
      title: `${host} cannot run all of its health checks`,
      text: sentence(reason),
    }),
  },
  "more": {
    notice: ({ host, count }) => ({
      subject: "hosts",
      tone: "warn",
      title: `${host} has ${count} more faults`,
      text:
        "These faults are similar to the host's other faults, and will be listed once those are fixed.",
    }),
  },

  // Addresses

  "copy": {
    // A copy with the original's address would do more harm.
    hides: ["wrong-address", ...OF_WRONG_ADDRESS],
    notice: (values) => WRONG_ADDRESS.notice(values),
  },
  "wrong-address": WRONG_ADDRESS,
  "public-cleartext": {
    notice: ({ host, subject, peer }) => ({
      subject: "addresses",
      tone: "warn",
      title: `Traffic on ${subject} travels in the clear between public addresses`,
      text: `${host} and the host at ${peer} are in the same site, and the network is not ` +
        "encrypted. If you do not trust the path between them, use an encrypted network, or " +
        "move one host to its own site: `agent node update HOST --new-site NAME`.",
    }),
  },
  "source-unchecked": {
    notice: ({ host, ssh }) => ({
      subject: "kernel",
      tone: "warn",
      title:
        `If ${host} moves to another LAN, it will send plain network traffic there in the clear`,
      text: "With IPv6, the kernel keeps sending from an address after it is removed. " +
        "Preventing this requires the nft_fib_inet module. Install it, use encrypted networks, " +
        "or move the host to its own site: `agent node update HOST --new-site NAME`.",
      command: `${ssh}modprobe nft_fib_inet`,
    }),
  },
  "no-metrics": {
    notice: ({ host, reason, ssh }) => ({
      subject: "addresses",
      tone: "warn",
      title: `${host} cannot serve Prometheus metrics`,
      text: `${sentence(reason)} The agent keeps trying. Check the address given to --metrics.`,
      command: `${ssh}systemctl edit agent`,
    }),
  },
} satisfies Partial<FaultRows>;
