import { type Id, truncate } from "../../../base/mod.ts";
import type {
  CheckedEsp,
  CheckedPeer,
  CheckReport,
  DirectionVerdict,
  ProbeOutcome,
  ProbeSize,
  ProbeVerdict,
  ReportedRefusal,
} from "../../../model/mod.ts";
import type { NarrowPath } from "./lower_mtu.ts";

/** One host in a check. */
export interface CheckedEnd {
  readonly nodeId: Id;
  readonly hostname: string;
  /** Whether the leader has a connection from it. */
  readonly isConnected: boolean;
  /** Null: it has not reported. */
  readonly report: Omit<CheckReport, "peers"> | null;
  /** When it reported, by the leader's monotonic clock. */
  readonly reportedAtMs: number;
  readonly peers: ReadonlyMap<Id, CheckedPeer>;
}

/** The network on which the hosts are. */
export interface CheckedNetwork {
  /** UDP port of its VXLAN; of an encrypted network it is inside ESP. */
  readonly port: number;
  readonly encrypted: boolean;
  /** Which of two hosts could leave their site, so that ESP between them travels in UDP. */
  readonly proposeOwnSite?: (one: CheckedEnd, other: CheckedEnd) => OwnSite | null;
  /** The command that makes the packets of a host fit a path. */
  readonly proposeMtu?: (from: CheckedEnd, path: NarrowPath) => string | null;
}

/** A host, and the command that gives it a site of its own. */
export interface OwnSite {
  readonly hostname: string;
  readonly command: string;
}

interface Ends {
  readonly from: CheckedEnd;
  readonly to: CheckedEnd;
  readonly network: CheckedNetwork;
}

/** What both ends have seen of each other. */
interface Pair extends Ends {
  readonly sender: CheckedPeer;
  readonly receiver: CheckedPeer;
}

export const OK: ProbeVerdict = { outcome: "ok", reason: null };

/**
 * Maximum time between the reports of two hosts. They try for three seconds when they do not hear each other:
 * if one reports later than this, it may have begun after the other had ended.
 */
const MAX_APART_MS = 2_000;

/** Maximum length of a host's own words in a reason. They are copied for each peer, into answers and the log. */
const MAX_QUOTED_LENGTH = 400;

/** Counters of /proc/net/xfrm_stat: an outgoing packet finds no key, or no policy that lets it out. */
const NO_KEY = ["XfrmOutNoStates", "XfrmOutPolBlock", "XfrmOutTmplMismatch"];

/**
 * Tells from the counters of both hosts whether frames from the first reach the second, and names the cause
 * if they do not. Pure.
 */
export function diagnose(
  from: CheckedEnd,
  to: CheckedEnd,
  network: CheckedNetwork,
): DirectionVerdict {
  const ends = { from, to, network };
  const small = verdictOf(ends, "small");
  const full = verdictOf(ends, "full");
  return { from: from.nodeId, to: to.nodeId, small, full };
}

function verdictOf(ends: Ends, size: ProbeSize): ProbeVerdict {
  const { from, to } = ends;
  const sender = from.peers.get(to.nodeId);
  const receiver = to.peers.get(from.nodeId);
  const arrived = (one: ProbeSize) =>
    sender?.answered[one] === "all" || receiver?.heard[one] === "all";
  if (size === "full" && sender !== undefined) {
    // Fragments may get through, but not a workload's packet that must not be fragmented.
    const narrow = narrowRoute(ends, sender);
    if (narrow !== null) return blameMtu(ends, narrow, sender.routeMtuBytes);
  }
  if (arrived(size)) return OK;
  if (sender === undefined) return notChecked(from);
  if (receiver === undefined) return notChecked(to);
  const laterMs = nearEndMs(from) - nearEndMs(to);
  if (Math.abs(laterMs) > MAX_APART_MS) return laterMs > 0 ? apart(from, to) : apart(to, from);
  if (size === "full" && arrived("small")) {
    return blameMtu(
      ends,
      `small packets from ${from.hostname} reach ${to.hostname}, large ones do not: something between ` +
        "the two has a smaller MTU than the route, or drops fragments: find it, or give the network a smaller " +
        "MTU (agent network update --mtu). agent trace between two of their workloads measures the path",
      null,
    );
  }
  const pair = { ...ends, sender, receiver };
  const guarded = whyGuarded(pair);
  if (guarded !== null) return guarded;
  if (sender.answered.small === "some" || receiver.heard.small === "some") return whySome(pair);
  if (sender.esp === null || receiver.esp === null) return whyNothing(pair);
  return whyNoEsp(pair, sender.esp, receiver.esp);
}

function blameMtu(
  { from, network }: Ends,
  reason: string,
  routeBytes: number | null,
): ProbeVerdict {
  const neededBytes = from.report?.neededMtuBytes ?? 0;
  const command = network.proposeMtu?.(from, { neededBytes, routeBytes });
  return { ...blame("mtu", reason), ...(command && { command }) };
}

/** When the host ended its check of the peers in its own site. */
function nearEndMs({ reportedAtMs, report }: CheckedEnd): number {
  return reportedAtMs - (report?.farExtraMs ?? 0);
}

function narrowRoute({ from, to }: Ends, sender: CheckedPeer): string | null {
  const { routeMtuBytes, mtuLearned } = sender;
  const neededBytes = from.report?.neededMtuBytes ?? 0;
  if (routeMtuBytes === null || routeMtuBytes >= neededBytes) return null;
  const carries =
    `${from.hostname}'s route to ${to.hostname} carries ${routeMtuBytes} bytes, and full packets of the ` +
    `network need ${neededBytes}`;
  return mtuLearned
    ? `${carries}: it was learned from an ICMP message, which any host on the way can forge; ` +
      "`ip route flush cache` forgets it. If it is learned again, something between the two carries less"
    : `${carries}: see \`ip route get\` on ${from.hostname}, and set the MTU of the route or the link, or ` +
      "give the network a smaller one";
}

/** A VXLAN device caches its route, even when the IPsec policy that led to the route is gone. */
function whyGuarded({ from, to }: Pair): ProbeVerdict | null {
  const dropped = refusedBy(from, (name) => name === "guard-egress");
  if (dropped.length === 0) return null;
  return blame(
    "route",
    `${from.hostname} would send to ${to.hostname} in the clear, so its guard drops the packets: a different program ` +
      `has changed the IPsec policies there, perhaps only for a moment: see \`ip xfrm policy\` on ${from.hostname}, then ` +
      "`ip route flush cache`",
  );
}

function whySome({ from, to }: Pair): ProbeVerdict {
  return blame(
    "route",
    `only some packets from ${from.hostname} reach ${to.hostname}: the kernel of ${from.hostname} keeps a route ` +
      "that is no longer right (`ip route flush cache` forgets it), or one of several ways between the two is broken",
  );
}

/** On a network that is not encrypted. */
function whyNothing({ from, to, network, sender, receiver }: Pair): ProbeVerdict {
  const [near, far] = [from.hostname, to.hostname];
  if (sender.routeMtuBytes === null) return noRoute(near, far);
  if (sender.strayInterface !== undefined && !receiver.refusesSource) {
    return strayRoute(near, far, sender.strayInterface);
  }
  if (!sender.hasSent) {
    return blame(
      "firewall",
      `packets from ${near} to ${far} do not leave ${near}: its own firewall drops UDP port ${network.port} ` +
        "outbound: let it pass",
    );
  }
  if (receiver.refusesSource) return refusedSource(near, far);
  return blame(
    "firewall",
    `packets leave ${near} and do not reach ${far}: the firewall of ${far}, or something between the two, drops ` +
      `UDP port ${network.port} in this direction: let it pass`,
  );
}

/** On an encrypted network. */
function whyNoEsp(pair: Pair, sent: CheckedEsp, received: CheckedEsp): ProbeVerdict {
  const { from, to, network } = pair;
  const [near, far] = [from.hostname, to.hostname];
  if (received.integrityFailures > 0) {
    return blame(
      "key",
      `ESP from ${near} reaches ${far} and is damaged there (${received.integrityFailures} packets): ` +
        "the two have different keys, or it is changed on the way: agent network rotate gives them new keys",
    );
  }
  if (sent.outPackets === 0) return whyNotEncrypted(pair);
  if (!sent.outEpochs.some((epoch) => received.inEpochs.includes(epoch))) {
    return blame(
      "key",
      `${far} has no key for what ${near} sends (epoch ${sent.outEpochs.join(", ")}): ` +
        "agent network rotate gives them new keys",
    );
  }
  if (received.replays > 0) {
    return blame(
      "esp",
      `ESP from ${near} is refused on ${far} as a replay (${received.replays} packets): its sequence ` +
        "numbers went back: agent network rotate gives them new keys",
    );
  }
  if (received.inPackets === 0) {
    if (pair.receiver.refusesSource) return refusedSource(near, far);
    const { strayInterface } = pair.sender;
    if (strayInterface !== undefined) return strayRoute(near, far, strayInterface);
    return espDropped(pair, sent);
  }
  const refused = refusedBy(to, (name) => name.startsWith("XfrmIn"));
  if (refused.length > 0) return blame("esp", `${far} refuses what comes: ${wordsOf(refused)}`);
  return blame(
    "firewall",
    `ESP from ${near} is decrypted on ${far} (${received.inPackets} packets), and what is in it does not reach ` +
      `VXLAN: the firewall of ${far} drops UDP port ${network.port}: let it pass, it is never on the wire`,
  );
}

function espDropped({ from, to, network }: Pair, { outPackets }: CheckedEsp): ProbeVerdict {
  const reason =
    `ESP leaves ${from.hostname} (${outPackets} packets) and does not reach IPsec on ${to.hostname}: the firewall of ` +
    `${to.hostname}, or something between the two, drops IP protocol 50 (ESP): let it pass`;
  const site = network.proposeOwnSite?.(from, to) ?? null;
  if (site === null) return blame("esp", reason);
  const instead =
    `Or give ${site.hostname} a site of its own, because between sites ESP travels in UDP`;
  return { ...blame("esp", `${reason}. ${instead}`), command: site.command };
}

function whyNotEncrypted({ from, to, network, sender }: Pair): ProbeVerdict {
  const [near, far] = [from.hostname, to.hostname];
  if (sender.routeMtuBytes === null) return noRoute(near, far);
  const refused = refusedBy(from, (name) => name.startsWith("XfrmOut"));
  const keyless = refused.filter(({ name }) => NO_KEY.includes(name));
  if (keyless.length > 0) {
    return blame(
      "key",
      `${near} has no key with which it may send to ${far} (${
        wordsOf(keyless)
      }): agent status there says ` +
        "what it waits for; agent network rotate gives them new keys",
    );
  }
  if (refused.length > 0) return blame("esp", `${near} sends nothing: ${wordsOf(refused)}`);
  return blame(
    "firewall",
    `nothing from ${near} to ${far} reaches the encryption: the firewall of ${near} drops UDP port ` +
      `${network.port} outbound: let it pass, it leaves as ESP only`,
  );
}

function noRoute(near: string, far: string): ProbeVerdict {
  return blame("route", `${near} has no route to ${far}: see \`ip route get\` there`);
}

function strayRoute(near: string, far: string, interfaceName: string): ProbeVerdict {
  return blame(
    "route",
    `${near}'s route to ${far} leads into ${interfaceName}, which does not have ${near}'s address, and the packets do not ` +
      `arrive: a VPN may have set it: see \`ip rule\` and \`ip route get\` on ${near}. If it is meant, a firewall may drop them`,
  );
}

function refusedSource(near: string, far: string): ProbeVerdict {
  return blame(
    "route",
    `${far} refuses packets from ${near}, because it would not answer by the interface at which they come ` +
      `(strict rp_filter): set net.ipv4.conf.all.rp_filter and that of the interface to 2 on ${far}, or let ` +
      "both hosts join by addresses of the same network (agent join --vtep)",
  );
}

function refusedBy(
  { report }: CheckedEnd,
  isMeant: (name: string) => boolean,
): readonly ReportedRefusal[] {
  return report?.refused.filter(({ name }) => isMeant(name)) ?? [];
}

function wordsOf(refused: readonly ReportedRefusal[]): string {
  return clipped(refused.map(({ name, meaning }) => `${clipped(meaning)} (${name})`).join("; "));
}

/** A host's own words, cut to a length that can be quoted. */
export function clipped(words: string): string {
  return truncate(words, MAX_QUOTED_LENGTH);
}

/** The verdict when this end has not looked for the other. */
export function notChecked(end: CheckedEnd): ProbeVerdict {
  return { outcome: "not-checked", reason: `${end.hostname} ${whySilent(end)}` };
}

function whySilent({ report, isConnected }: CheckedEnd): string {
  if (report !== null) {
    return `could not check: ${clipped(report.problem ?? "it knows nothing of the other")}`;
  }
  return isConnected
    ? "did not answer in time, though its agent is connected: the host is very busy, or has just gone: check again"
    : "did not take part: it is off, its agent does not run, or it cannot reach the leader: see agent status there, or " +
      "remove it if it is gone for good (agent node rm)";
}

/** The verdict when the two ends did not probe at the same time. */
export function apart(late: CheckedEnd, other: CheckedEnd): ProbeVerdict {
  return {
    outcome: "not-checked",
    reason: `${late.hostname} is busy, and began when ${other.hostname} had given up: check again`,
  };
}

export function blame(outcome: ProbeOutcome, reason: string): ProbeVerdict {
  return { outcome, reason };
}
