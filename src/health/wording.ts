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
  title: `${host} cannot reach the leader`,
  text: `${reason === null ? "" : `${sentence(reason)} `}This host receives no updates. New ` +
    "workloads and new keys must wait until it reconnects.",
});

export const noLeader = (voters: string): Notice => ({
  subject: "managers",
  tone: "bad",
  title: "No leader is known",
  text: `Traffic is unaffected, but nothing can be changed. More than half of the ${voters} ` +
    "voting managers must be running and able to reach each other. With autolock, they must also " +
    "be unlocked.",
});

export const leaderUnconfirmed = (host: string, address: string): Notice => ({
  subject: "managers",
  tone: "warn",
  title: `${host} cannot reach a second manager to confirm the leader`,
  text: "The host keeps its current list of managers and root CAs. Restore its access to the " +
    `other managers. If they were removed and ${address} is the correct leader, confirm it ` +
    "with this command.",
  command: `agent follow ${address}`,
});

export const clusterUnread = (reason: string): Notice => ({
  subject: "managers",
  tone: "bad",
  title: "The cluster is not responding",
  text: sentence(reason),
});

export const notManaging = (host: string): Notice => ({
  subject: "managers",
  tone: "bad",
  title: `${host} is a manager but is not acting as one`,
  text: "This is normal for a few seconds after a start or promotion. If it persists, check the " +
    "host's log.",
});

export const autolockPending = (hosts: string): Notice => ({
  subject: "managers",
  tone: "warn",
  title: `The latest autolock change has not reached ${hosts}`,
  text: "The manager's disk is not locked yet, or still needs an earlier key. Start and " +
    "unlock the manager, or remove it.",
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
  title: `The manager ${host} is not responding to the leader`,
  text: `The manager cannot vote until the leader reaches it at ${address}.`,
  command: `ssh ${host} agent status`,
});

export const managerHidden = (host: string, address: string): Notice => ({
  subject: "managers",
  tone: "warn",
  title: `Other sites have no address for the manager ${host}`,
  text: `The manager has only the private address ${address}. Hosts in other sites cannot use ` +
    "it as a relay, and go offline whenever it is the leader. Give it an address or name that " +
    "they can reach: `agent node update HOST --public ADDRESS`.",
});

export const noSpareManager = (): Notice => ({
  subject: "managers",
  tone: "warn",
  title: "The cluster cannot afford to lose a manager",
  text: "If one more manager fails, nothing can be changed until it is back. Keep three or five " +
    "managers running.",
});

// Hosts

/** For unreachable hosts whose keys are not known. */
export const KEYS_EXPIRE = "Encrypted traffic with the rest of the cluster ends when the keys " +
  "expire, by default 24 to 36 hours after the last contact.";

export const silentHost = (
  host: string,
  duration: string | null,
  outlook = KEYS_EXPIRE,
): Notice => ({
  subject: "hosts",
  tone: "bad",
  title: `${host} is unreachable`,
  text: "Its agent has not been seen " +
    `${duration === null ? "since the leader was elected" : `for ${duration}`}, so it ` +
    `receives no updates. ${outlook}`,
  command: `ssh ${host} agent status`,
});

export const silentEphemeral = (host: string, timeout: string): Notice => ({
  subject: "hosts",
  tone: "warn",
  title: `The ephemeral host ${host} is unreachable`,
  text: `It will be removed once it has been unreachable for ${timeout}. ` +
    "This is normal after a scaling group has shrunk.",
  command: `agent node inspect ${host}`,
});

export const ephemeralKept = (host: string, blockedBy: string): Notice => ({
  subject: "hosts",
  tone: "bad",
  title: `The ephemeral host ${host} is unreachable, but cannot be removed automatically`,
  text: blockedBy === "routes"
    ? "It has routes or devices, and packets for a removed route would leave unencrypted. " +
      "Move them to another host, then remove this one."
    : blockedBy === "group"
    ? "All hosts of its token are unreachable, and no peer can tell whether they still work. " +
      "Check that they can reach the managers' control port. Removals resume once a host of " +
      "that token is heard. If this host is gone for good, remove it."
    : "Removals are paused because the managers may have been cut off. They resume when the other " +
      "hosts are back. If this host is gone for good, remove it.",
  command: `agent node rm ${host}`,
});

export const ephemeralAnswers = (host: string): Notice => ({
  subject: "hosts",
  tone: "bad",
  title: `The ephemeral host ${host} does not report to the leader, but still answers its peers`,
  text: "It is not removed while it answers, but it receives no updates. Check that its agent " +
    "is running, and that it can reach the managers' control port.",
  command: `ssh ${host} agent status`,
});

export const unlistedHosts = (hosts: readonly string[]): Notice => ({
  subject: "hosts",
  tone: "bad",
  title: `The restored cluster has no record of ${listed(hosts)}`,
  text: "Such a host keeps its networks, but gets no updates or keys, and reaches no member. " +
    "To bring it back, run `agent join` there with a new token. " +
    "To keep it out and take its networks down, run `agent node rm`.",
  command: "agent node ls --unlisted",
});

export const silentSpokes = (hosts: number, sites: readonly string[]): Notice => ({
  subject: "hosts",
  tone: "bad",
  title: `${hosts} spoke hosts are unreachable`,
  text: `They are in ${listed(sites)}, and receive no updates. ${KEYS_EXPIRE}`,
  command: "agent site ls",
});

export const spokeDown = (site: string, hosts: string): Notice => ({
  subject: "spokes",
  tone: "bad",
  title: `Hosts in spoke ${site} are unreachable: ${hosts}`,
  text: `They receive no updates. ${KEYS_EXPIRE}`,
  command: `agent site inspect ${site}`,
});

export const lineDegraded = (site: string): Notice => ({
  subject: "peers",
  tone: "warn",
  title: `The line of site ${site} is lossy or congested`,
  text: "Connections are slower, and calls may break up. Check the site's router and provider.",
  command: `agent site inspect ${site}`,
});

export const justSilent = (host: string): Notice => ({
  ...silentHost(host, null),
  text: "The host has just disconnected from the leader. This is normal for a few seconds " +
    "after a restart or role change.",
});

/** A fault of a newer agent. How serious it is, only that agent knows. */
export const unknownFault = (host: string, fault: Fault, ssh: string): Notice => ({
  subject: "hosts",
  tone: "warn",
  title: `${host} reports fault ${fault.code}${
    fault.subject === null ? "" : ` for ${fault.subject}`
  }`,
  text: [
    ...Object.entries(fault.arguments).map(([name, value]) => sentence(`${name}: ${value}`)),
    "This version of the agent is too old to describe the problem.",
  ].join(" "),
  command: `${ssh}agent doctor`,
});

/** For an alert, which knows only the subject of a notice. */
export const seeDoctor = (tone: Notice["tone"], host: string, subject: string): Notice => ({
  subject: "hosts",
  tone,
  title: `${host} has a problem that needs attention: ${subject}`,
  text: "Run the command for details and a suggested fix.",
  command: `ssh ${host} agent doctor`,
});

export const notApplied = (host: string): Notice => ({
  subject: "hosts",
  tone: "warn",
  title: `${host} is not ready`,
  text: "Workloads on the host may be unable to reach some peers. " +
    "This is normal for a few seconds after a change.",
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
  title: "Packets are being lost",
  text: command === undefined
    ? sentence(reason)
    : `${sentence(reason)} Run the command on a manager.`,
  ...(command !== undefined && { command }),
});

// Kernel

export const noEncryption = (hosts: string, reason: string): Notice => ({
  subject: "kernel",
  tone: "warn",
  title: `Encryption is unavailable on ${hosts}`,
  text: sentence(reason),
});

export const noGateway = (hosts: string, reason: string): Notice => ({
  subject: "kernel",
  tone: "warn",
  title: `Published ports and egress are unavailable on ${hosts}`,
  text: sentence(reason),
});

export const portsUnserved = (hosts: string, ports: string, reason: string): Notice => ({
  subject: "ports",
  tone: "bad",
  title: `Cannot serve ${ports} on ${hosts}`,
  text: "Connections to these ingress ports cannot be forwarded between hosts, because " +
    `${sentence(reason)}`,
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
  title: `The newest key for ${network} has not reached ${hosts}`,
  text: "Traffic continues with the previous key for up to a day.",
  command: `agent network inspect ${network}`,
});

export const cleartextStopped = (host: string, network: string): Notice => ({
  subject: "keys",
  tone: "warn",
  title: `${host} blocked packets on ${network} that would have left in the clear`,
  text: "Nothing was leaked. A user or another program is changing the host's IPsec policies.",
  command: `ssh ${host} ip xfrm monitor policy`,
});

export const cleartextReceived = (host: string, network: string): Notice => ({
  subject: "keys",
  tone: "warn",
  title: `${host} dropped packets for ${network} that arrived in the clear`,
  text: "No workload received these packets. Either they are forged, or a host is not encrypting.",
  command: `agent network check ${network}`,
});

export const countersUnread = (host: string, reason: string): Notice => ({
  subject: "keys",
  tone: "warn",
  title: `${host} cannot read its IPsec counters`,
  text: `${sentence(reason)} Packet drops on this host are not being monitored.`,
});

// Certificates

export const rotationDue = (): Notice => ({
  subject: "certificates",
  tone: "warn",
  title: "The root CA has not been replaced yet",
  text: "No host can join until the root CA is replaced. " +
    "This normally takes a few seconds. If it takes longer, check the leader's log.",
});

export const rotationWaits = (hosts: readonly string[]): Notice => ({
  subject: "certificates",
  tone: "warn",
  title: `The CA rotation is waiting for ${listed(hosts)}`,
  text: "Hosts trust the old root CA until the rotation finishes. " +
    "If you give up on a host, it remains a member and renews its certificate when it " +
    "reconnects.",
  command: `agent ca give-up ${hosts.join(" ")}`,
});

export const rootKeyKnown = (hosts: string): Notice => ({
  subject: "certificates",
  tone: "warn",
  title: `Former managers had access to the root CA's key: ${hosts}`,
  text: "Anyone with that key can sign certificates and derive join tokens. Replace the root " +
    "CA, then take a new backup.",
  command: "agent ca rotate --wait",
});

export const rootEnds = (time: string): Notice => ({
  subject: "certificates",
  tone: "warn",
  title: `The root CA is valid only until ${time}`,
  text: "Once the root CA expires, hosts cannot connect to a manager. " +
    "Replace the root CA, then take a new backup.",
  command: "agent ca rotate --wait",
});

export const certificateEnds = (host: string, duration: string): Notice => ({
  subject: "certificates",
  tone: "warn",
  title: `The certificate of ${host} expires in ${duration}`,
  text: "The host renews the certificate automatically when it reaches the leader.",
  command: `ssh ${host} agent status`,
});

export const certificateEnded = (host: string, time: string): Notice => ({
  subject: "certificates",
  tone: "bad",
  title: `The certificate of ${host} has expired`,
  text: `The certificate was valid until ${time}. The host renews it automatically when it ` +
    "reaches the leader. If the leader refuses, run `agent doctor` on that host to see why.",
});

// Access

export const loginEnds = (operator: string, duration: string): Notice => ({
  subject: "access",
  tone: "warn",
  title: `Access for the operator ${operator} expires in ${duration}`,
  text: "The login and the operator's join tokens will stop working. Extend the access as root " +
    "on a manager, or remove the operator if it is no longer needed.",
  command: `agent operator extend ${operator}`,
});

export const loginEnded = (operator: string, time: string): Notice => ({
  ...loginEnds(operator, ""),
  title: `Access for the operator ${operator} has expired`,
  text: `It was valid until ${time}. Extend the access as root on a manager, or remove the ` +
    "operator if it is no longer needed.",
});

export const tokenEnds = (token: string, duration: string): Notice => ({
  subject: "access",
  tone: "warn",
  title: `The join token ${token} expires in ${duration}`,
  text: "New hosts will be unable to join with it. Extend the token as root on a manager, or " +
    "remove it if it is no longer needed.",
  command: `agent token extend ${token}`,
});

export const tokenEnded = (token: string, time: string): Notice => ({
  ...tokenEnds(token, ""),
  title: `The join token ${token} has expired`,
  text: `No host has been able to join with it since ${time}. Extend the token as root on a ` +
    "manager, or remove it if it is no longer needed.",
});

export const tokenRunsOut = (token: string, left: number, granted: number): Notice => ({
  subject: "access",
  tone: "warn",
  title: `The join token ${token} has ${left} of ${granted} uses left`,
  text: "Each new host needs one use. Add more as root on a manager, or remove the token once " +
    "all its hosts have joined.",
  command: `agent token extend ${token} --uses ${granted}`,
});

export const tokenRevoked = (token: string): Notice => ({
  subject: "access",
  tone: "warn",
  title: `The join token ${token} was revoked when the root CA was replaced`,
  text: "New hosts cannot join with it. Put a new token into the images or scaling groups that " +
    "use it, then remove this one.",
  command: `agent token rm ${token}`,
});

export const noEphemeralToken = (): Notice => ({
  subject: "access",
  tone: "warn",
  title: "The cluster has ephemeral hosts, but no ephemeral join token",
  text: "Their scaling group cannot grow, and a removed host cannot rejoin. A restore or a " +
    "recovery deletes such tokens. Create a new one, and put it into the group's user data.",
  command: "agent token create --ephemeral --uses 10000 --lifetime 365d",
});

// Clock

export const clockDiffers = (host: string, difference: string): Notice => ({
  subject: "clock",
  tone: "warn",
  title: `The clock on ${host} is ${difference} the leader's`,
  text: "Hosts may reject each other's certificates. Correct whichever clock is wrong, and " +
    "the cluster will recover automatically.",
  command: `ssh ${host} timedatectl`,
});

export const leaderClockDiffers = (leader: string): Notice => ({
  subject: "clock",
  tone: "warn",
  title: `The clock on the leader ${leader} disagrees with most hosts`,
  text: "Certificates and tokens are dated by the leader's clock. If it is wrong, correct it, " +
    "and the cluster will recover automatically.",
  command: `ssh ${leader} timedatectl`,
});

export const datesRefused = (host: string, time: string): Notice => ({
  subject: "clock",
  tone: "bad",
  title: `A manager's certificate is not valid according to the clock on ${host}`,
  text: `That clock reads ${time}. If this is wrong, correct it. Otherwise, check the ` +
    "managers' clocks. The host reconnects automatically once all clocks are correct. If the " +
    "root CA has really expired, run `agent ca rotate` on the leader.",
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
  text: `The newest version runs on ${upgraded} hosts. Upgrade ${older}.` +
    (holding === null
      ? ""
      : " The cluster's format level cannot rise to enable new features until you upgrade " +
        `${holding}.`),
  command: "agent node ls",
});
