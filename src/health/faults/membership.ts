import type { FaultCode } from "../../model/mod.ts";
import { noContact, sentence } from "../wording.ts";
import type { FaultRows } from "./row.ts";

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

const WRONG_ADDRESS: FaultRows["wrong-address"] = {
  hides: OF_WRONG_ADDRESS,
  notice: ({ host, reason }) => ({
    subject: "addresses",
    tone: "bad",
    title: `The cluster does not know ${host} at its present address`,
    text: sentence(reason),
  }),
};

/** Faults of a host's contact with the managers, and of its addresses. */
export const MEMBERSHIP_FAULTS = {
  // Managers

  "no-contact": {
    hides: ["objection"],
    notice: ({ host, reason }) => noContact(host, reason === "" ? null : reason),
  },
  "interface-down": {
    hides: ["no-contact", "objection"],
    notice: ({ host, reason }) => noContact(host, reason),
  },
  "proxy": {
    notice: ({ host, reason }) => ({
      subject: "managers",
      tone: "warn",
      title: `The proxy setting of ${host} does not work`,
      text: `${sentence(reason)} The agent needs no restart for a change of proxy.json.`,
    }),
  },
  "works-alone": {
    notice: ({ host, since, held, spares }) => ({
      subject: "managers",
      tone: "warn",
      title: `${host} has been offline since ${since}`,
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
  "peers-silent": {
    notice: ({ host, reason }) => ({
      subject: "managers",
      tone: "warn",
      title: `${host} gets no answer from ${reason}`,
      text: "The host does not learn what starts there, or a new address. " +
        "Start the agent there, and open the control port, by default UDP 7443, on both hosts.",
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
  "key-worn": {
    notice: ({ host, subject, peer }) => ({
      subject: "keys",
      tone: "warn",
      title: `${host} will soon have used up its key for ${peer} on ${subject}`,
      text: "Let both hosts reach a leader, which replaces the key without loss. " +
        "With the module esp4_offload, the key ends. Then keep the agents of all peers running: the host changes all its keys, with a short pause.",
    }),
  },
  "key-ended": {
    notice: ({ host, subject, peer }) => ({
      subject: "keys",
      tone: "bad",
      title: `${host} has no key left for ${peer} on ${subject}`,
      text: "The key was used up or deleted, so the host sends nothing to that peer. " +
        "Start the agent there and open its UDP ports, or let both hosts reach a leader. A reboot of the peer helps, too.",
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
      text:
        "These faults are of the same kinds as the host's others, and show when those are mended.",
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
      title: `Packets of ${subject} travel in the clear between public addresses`,
      text:
        `${host} and the host at ${peer} are in one site, and the network is not encrypted. If you do not trust ` +
        "all that is between them, use an encrypted network, or give one a site of its own: " +
        "`agent node update HOST --new-site NAME`.",
    }),
  },
  "source-unchecked": {
    notice: ({ host, ssh }) => ({
      subject: "kernel",
      tone: "warn",
      title: `If ${host} moves to a different LAN, its plain networks go there in the clear`,
      text:
        "Over IPv6 a kernel goes on sending from an address that it has lost. The rule against that needs the module " +
        "nft_fib_inet. Install it, use encrypted networks, or give the host a site of its own: " +
        "`agent node update HOST --new-site NAME`.",
      command: `${ssh}modprobe nft_fib_inet`,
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
} satisfies Partial<FaultRows>;
