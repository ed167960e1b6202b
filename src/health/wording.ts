/**
 * The words of each notice that is not in `fault_table.ts`. Arguments are text, so that an alert rule can put a template in their place.
 *
 * @module
 */
import type { Fault } from "../model/mod.ts";
import type { Notice } from "./notice.ts";

/** Maximum number of names in a sentence. */
const MAX_NAMES = 5;

/** `a`, `a and b`, `a, b, c, d, e and 7 more`. */
export function listed(names: readonly string[]): string {
  const more = names.length - MAX_NAMES;
  const shown = more > 0 ? [...names.slice(0, MAX_NAMES), `${more} more`] : names;
  return shown.length < 2 ? shown.join("") : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`;
}

/** Ends a reason from a different part of the agent with a full stop. */
export function sentence(text: string): string {
  return /[.?]$/.test(text) ? text : `${text}.`;
}

// Managers

export const noContact = (host: string, reason: string | null): Notice => ({
  subject: "managers",
  tone: "bad",
  title: `${host} has no contact to the leader`,
  text: `${
    reason === null ? "" : `${sentence(reason)} `
  }Changes do not reach this host. New workloads and new keys wait until contact returns.`,
});

export const noLeader = (voters: string): Notice => ({
  subject: "managers",
  tone: "bad",
  title: "No leader is known",
  text: `Nothing can be changed, but packets go on. More than half of the ${voters} managers ` +
    "with a vote must run and reach each other. With autolock, they must also be unlocked.",
});

export const leaderUnconfirmed = (host: string, address: string): Notice => ({
  subject: "managers",
  tone: "warn",
  title: `${host} reaches no second manager that confirms the leader`,
  text:
    "The host keeps the managers and the root CAs that it knows. Let it reach the other managers. If " +
    `they were removed, and ${address} is the right leader, confirm it with the command.`,
  command: `agent follow ${address}`,
});

export const clusterUnread = (reason: string): Notice => ({
  subject: "managers",
  tone: "bad",
  title: "The cluster does not answer",
  text: sentence(reason),
});

export const notManaging = (host: string): Notice => ({
  subject: "managers",
  tone: "bad",
  title: `${host} is a manager but does not work as one`,
  text: "After a start or a promotion, this passes within seconds. Otherwise its log says why.",
});

export const autolockPending = (hosts: string): Notice => ({
  subject: "managers",
  tone: "warn",
  title: `The last change of autolock has not reached ${hosts}`,
  text:
    "The disk there is not locked yet, or still needs an earlier key. Start and unlock the manager, or remove it.",
  command: "agent autolock status",
});

export const mayBeLocked = (host: string): Notice => ({
  subject: "managers",
  tone: "warn",
  title: `The manager ${host} may be locked`,
  text: "Autolock is on, so it waits for the unlock key after each start.",
  command: `ssh -t ${host} agent unlock`,
});

export const managerUnheard = (host: string, address: string): Notice => ({
  subject: "managers",
  tone: "warn",
  title: `The manager ${host} does not answer the leader`,
  text: `The manager does not vote until the leader reaches it at ${address}.`,
  command: `ssh ${host} agent status`,
});

export const managerHidden = (host: string, address: string): Notice => ({
  subject: "managers",
  tone: "warn",
  title: `Other sites have no address of the manager ${host}`,
  text:
    `The manager has only the private address ${address}. Hosts of other sites cannot use it as a relay, and have no ` +
    "leader while it leads. Give it an address or a name that they reach: `agent node update HOST --public ADDRESS`.",
});

export const noSpareManager = (): Notice => ({
  subject: "managers",
  tone: "warn",
  title: "No manager may fail now",
  text: "If one more manager fails, nothing can be changed until it is back. Keep three or five " +
    "managers running.",
});

// Hosts

export const silentHost = (host: string, duration: string | null): Notice => ({
  subject: "hosts",
  tone: "bad",
  title: `${host} is unreachable`,
  text: `Its agent was not heard ${
    duration === null ? "since the leader was elected" : `for ${duration}`
  }. If the host runs, its packets go on, but changes do not reach it.`,
  command: `ssh ${host} agent status`,
});

export const silentSpokes = (hosts: number, sites: readonly string[]): Notice => ({
  subject: "hosts",
  tone: "bad",
  title: `${hosts} hosts of spokes are unreachable`,
  text: `They are in ${
    listed(sites)
  }. If they run, their packets go on, but changes do not reach them.`,
  command: "agent site ls",
});

export const spokeDown = (site: string, hosts: string): Notice => ({
  subject: "spokes",
  tone: "bad",
  title: `Hosts of the spoke ${site} are unreachable: ${hosts}`,
  text: "If they run, their packets go on, but changes do not reach them.",
  command: `agent site inspect ${site}`,
});

export const justSilent = (host: string): Notice => ({
  ...silentHost(host, null),
  text:
    "The host's connection to the leader has just ended. After a restart or a new role, this passes within seconds.",
});

/** A fault of a newer agent. How serious it is, only that agent knows. */
export const unknownFault = (host: string, fault: Fault, ssh: string): Notice => ({
  subject: "hosts",
  tone: "warn",
  title: `${host} has the fault ${fault.code}${
    fault.subject === null ? "" : ` of ${fault.subject}`
  }`,
  text: [
    ...Object.entries(fault.arguments).map(([name, value]) => sentence(`${name}: ${value}`)),
    "Only a newer version of the agent has words for it.",
  ].join(" "),
  command: `${ssh}agent doctor`,
});

/** For an alert, which knows only the subject of a notice. */
export const seeDoctor = (tone: Notice["tone"], host: string, subject: string): Notice => ({
  subject: "hosts",
  tone,
  title: `${host} has found something that needs a look: ${subject}`,
  text: "The command says what it is, and what to do.",
  command: `ssh ${host} agent doctor`,
});

export const notApplied = (host: string): Notice => ({
  subject: "hosts",
  tone: "warn",
  title: `${host} is not ready`,
  text: "Its workloads may not reach all their peers. After a change, this passes within seconds.",
  command: `ssh ${host} agent status`,
});

// Peers

export const packetsLost = (
  subject: "peers" | "ports" | "mtu",
  reason: string,
  command?: string,
): Notice => ({
  subject,
  tone: "bad",
  title: "Packets do not arrive",
  text: command === undefined
    ? sentence(reason)
    : `${sentence(reason)} The command is for a manager.`,
  ...(command !== undefined && { command }),
});

// Kernel

export const noEncryption = (hosts: string, reason: string): Notice => ({
  subject: "kernel",
  tone: "warn",
  title: `No encrypted networks on ${hosts}`,
  text: sentence(reason),
});

export const noGateway = (hosts: string, reason: string): Notice => ({
  subject: "kernel",
  tone: "warn",
  title: `No published ports and no egress on ${hosts}`,
  text: sentence(reason),
});

export const portsUnserved = (hosts: string, ports: string, reason: string): Notice => ({
  subject: "ports",
  tone: "bad",
  title: `No answer at ${ports} on ${hosts}`,
  text: `Connections to such an ingress port cannot pass between the hosts, because ${
    sentence(reason)
  }`,
});

export const unguarded = (host: string, networks: string, reason: string): Notice => ({
  subject: "kernel",
  tone: "warn",
  title: `${host} does not guard ${networks}`,
  text: sentence(reason),
});

// Keys

export const keyMissing = (network: string, hosts: string): Notice => ({
  subject: "keys",
  tone: "warn",
  title: `The newest key of ${network} has not reached ${hosts}`,
  text: "Packets go on with the key before it, for a day at most.",
  command: `agent network inspect ${network}`,
});

export const cleartextStopped = (host: string, network: string): Notice => ({
  subject: "keys",
  tone: "warn",
  title: `${host} has stopped packets of ${network} that would have left in the clear`,
  text:
    "No such packet has left. A person or a different program changes the IPsec policies there.",
  command: `ssh ${host} ip xfrm monitor policy`,
});

export const cleartextReceived = (host: string, network: string): Notice => ({
  subject: "keys",
  tone: "warn",
  title: `${host} has dropped packets for ${network} that came in the clear`,
  text: "No workload has got them. They are forged, or a host does not encrypt.",
  command: `agent network check ${network}`,
});

export const countersUnread = (host: string, reason: string): Notice => ({
  subject: "keys",
  tone: "warn",
  title: `${host} cannot read its counters of IPsec`,
  text: `${sentence(reason)} Dropped packets go unnoticed there.`,
});

// Certificates

export const rotationDue = (): Notice => ({
  subject: "certificates",
  tone: "warn",
  title: "The root CA has yet to be replaced",
  text:
    "Until then, no host can join. This passes within seconds. Otherwise the leader's log says why.",
});

export const rotationWaits = (hosts: readonly string[]): Notice => ({
  subject: "certificates",
  tone: "warn",
  title: `The CA rotation waits for ${listed(hosts)}`,
  text:
    "Until it ends, hosts still trust the old root CA. A host that is given up stays a member, and renews when it is back.",
  command: `agent ca give-up ${hosts.join(" ")}`,
});

export const rootKeyKnown = (hosts: string): Notice => ({
  subject: "certificates",
  tone: "warn",
  title: `Former managers have had the root CA's key: ${hosts}`,
  text:
    "With it, a person can sign certificates and work out join tokens. Replace the root CA, then make a new backup.",
  command: "agent ca rotate --wait",
});

export const rootEnds = (time: string): Notice => ({
  subject: "certificates",
  tone: "warn",
  title: `The root CA is valid only until ${time}`,
  text: "After that, no host reaches a manager. Replace the root CA, then make a new backup.",
  command: "agent ca rotate --wait",
});

export const certificateEnds = (host: string, duration: string): Notice => ({
  subject: "certificates",
  tone: "warn",
  title: `The certificate of ${host} ends in ${duration}`,
  text: "The host renews it by itself when it reaches the leader.",
  command: `ssh ${host} agent status`,
});

export const certificateEnded = (host: string, time: string): Notice => ({
  subject: "certificates",
  tone: "bad",
  title: `The certificate of ${host} has ended`,
  text:
    `The certificate was valid until ${time}. The host renews it by itself when it reaches the leader. If the leader refuses it, \`agent doctor\` on that host says why.`,
});

// Clock

export const clockDiffers = (host: string, difference: string): Notice => ({
  subject: "clock",
  tone: "warn",
  title: `The clock of ${host} is ${difference} the leader's`,
  text:
    "Hosts may refuse each other's certificates. Set the clock that is wrong; the rest heals by itself.",
  command: `ssh ${host} timedatectl`,
});

export const leaderClockDiffers = (leader: string): Notice => ({
  subject: "clock",
  tone: "warn",
  title: `The clock of the leader ${leader} differs from that of most hosts`,
  text:
    "The leader's clock dates certificates and tokens. Set it if it is wrong; the rest heals by itself.",
  command: `ssh ${leader} timedatectl`,
});

export const datesRefused = (host: string, time: string): Notice => ({
  subject: "clock",
  tone: "bad",
  title: `By the clock of ${host}, a manager's certificate is not valid`,
  text:
    `That clock says ${time}. If that is wrong, set it. Otherwise look at the managers' clocks. When all ` +
    "are right, contact returns by itself. Only a root CA that has expired needs `agent ca rotate`, on the manager that leads.",
  command: "timedatectl",
});

// Versions

export const mixedVersions = (
  versions: string,
  { upgraded, older, holding }: {
    readonly upgraded: string;
    readonly older: string;
    readonly holding: string | null;
  },
): Notice => ({
  subject: "versions",
  tone: "warn",
  title: `Hosts run different versions: ${versions}`,
  text: `The newest one runs on ${upgraded} hosts. Upgrade ${older}.` +
    (holding === null
      ? ""
      : ` The cluster's format level, and so new features, wait for ${holding}.`),
  command: "agent node ls",
});
