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
      `small packets from ${from.hostname} reach ${to.hostname}, but large ones do not: ` +
        "something between them has a smaller MTU than the route, or drops fragments. " +
        "Fix that link, or give the network a smaller MTU (agent network update --mtu). " +
        "To measure the path, run agent trace between workloads on these hosts",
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
    `${from.hostname}'s route to ${to.hostname} has an MTU of ${routeMtuBytes} bytes, but ` +
    `the network's full-size packets need ${neededBytes}`;
  return mtuLearned
    ? `${carries}. That MTU was learned from an ICMP message, which any host on the path can ` +
      "forge. Clear it with `ip route flush cache`. " +
      "If it comes back, a link between the hosts has a lower MTU"
    : `${carries}. Check \`ip route get\` on ${from.hostname}, then raise the MTU of the route ` +
      "or link, or lower the network's MTU";
}

/** A VXLAN device caches its route, even when the IPsec policy that led to the route is gone. */
function whyGuarded({ from, to }: Pair): ProbeVerdict | null {
  const dropped = refusedBy(from, (name) => name === "guard-egress");
  if (dropped.length === 0) return null;
  return blame(
    "route",
    `${from.hostname} would send to ${to.hostname} in the clear, so its guard drops the ` +
      "packets: another program changed its IPsec policies, perhaps only briefly. " +
      `Check \`ip xfrm policy\` on ${from.hostname}, then run \`ip route flush cache\``,
  );
}

function whySome({ from, to }: Pair): ProbeVerdict {
  return blame(
    "route",
    `only some packets from ${from.hostname} reach ${to.hostname}: either ${from.hostname} ` +
      "has a stale cached route (clear it with `ip route flush cache`), or one of several " +
      "paths between them is broken",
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
      `packets from ${near} to ${far} do not leave ${near}: its own firewall drops UDP port ` +
        `${network.port} outbound. Allow that port`,
    );
  }
  if (receiver.refusesSource) return refusedSource(near, far);
  return blame(
    "firewall",
    `packets leave ${near} but do not reach ${far}: the firewall of ${far}, or something ` +
      `between the two, drops UDP port ${network.port} in this direction. Allow that port`,
  );
}

/** On an encrypted network. */
function whyNoEsp(pair: Pair, sent: CheckedEsp, received: CheckedEsp): ProbeVerdict {
  const { from, to, network } = pair;
  const [near, far] = [from.hostname, to.hostname];
  if (received.integrityFailures > 0) {
    return blame(
      "key",
      `ESP from ${near} reaches ${far} but fails the integrity check ` +
        `(${received.integrityFailures} packets): the hosts have different keys, or packets are ` +
        "modified in transit. Run agent network rotate to issue new keys",
    );
  }
  if (sent.outPackets === 0) return whyNotEncrypted(pair);
  if (!sent.outEpochs.some((epoch) => received.inEpochs.includes(epoch))) {
    return blame(
      "key",
      `${far} has no key for traffic from ${near} (epoch ${sent.outEpochs.join(", ")}). ` +
        "Run agent network rotate to issue new keys",
    );
  }
  if (received.replays > 0) {
    return blame(
      "esp",
      `ESP from ${near} is rejected on ${far} as a replay (${received.replays} packets): its ` +
        "sequence numbers went backwards. Run agent network rotate to issue new keys",
    );
  }
  if (received.inPackets === 0) {
    if (pair.receiver.refusesSource) return refusedSource(near, far);
    const { strayInterface } = pair.sender;
    if (strayInterface !== undefined) return strayRoute(near, far, strayInterface);
    return espDropped(pair, sent);
  }
  const refused = refusedBy(to, (name) => name.startsWith("XfrmIn"));
  if (refused.length > 0) {
    return blame("esp", `${far} rejects incoming packets: ${wordsOf(refused)}`);
  }
  return blame(
    "firewall",
    `ESP from ${near} is decrypted on ${far} (${received.inPackets} packets), but the ` +
      `payload does not reach VXLAN: the firewall of ${far} drops UDP port ${network.port}. ` +
      "Allow that port; it never appears on the wire",
  );
}

function espDropped({ from, to, network }: Pair, { outPackets }: CheckedEsp): ProbeVerdict {
  const reason =
    `ESP leaves ${from.hostname} (${outPackets} packets) but does not reach IPsec on ` +
    `${to.hostname}: the firewall of ${to.hostname}, or something between the two, drops IP ` +
    "protocol 50 (ESP). Allow that protocol";
  const site = network.proposeOwnSite?.(from, to) ?? null;
  if (site === null) return blame("esp", reason);
  const instead =
    `Alternatively, move ${site.hostname} to its own site, because ESP between sites is ` +
    "encapsulated in UDP";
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
      `${near} has no key for sending to ${far} (${wordsOf(keyless)}). ` +
        "Run agent status there to see what it is waiting for, or agent network rotate to issue new keys",
    );
  }
  if (refused.length > 0) return blame("esp", `${near} sends nothing: ${wordsOf(refused)}`);
  return blame(
    "firewall",
    `packets from ${near} to ${far} are dropped before encryption: the firewall of ${near} ` +
      `drops UDP port ${network.port} outbound. ` +
      "Allow that port; the traffic leaves the host only as ESP",
  );
}

function noRoute(near: string, far: string): ProbeVerdict {
  return blame("route", `${near} has no route to ${far}. Check \`ip route get\` there`);
}

function strayRoute(near: string, far: string, interfaceName: string): ProbeVerdict {
  return blame(
    "route",
    `${near}'s route to ${far} goes through ${interfaceName}, which does not have ${near}'s ` +
      "address, and the packets do not arrive. A VPN may have added the route: check `ip " +
      `rule\` and \`ip route get\` on ${near}. ` +
      "If the route is intended, a firewall may be dropping the packets",
  );
}

function refusedSource(near: string, far: string): ProbeVerdict {
  return blame(
    "route",
    `${far} drops packets from ${near} because its return route uses a different interface ` +
      "(strict rp_filter). Set net.ipv4.conf.all.rp_filter and the interface's rp_filter to 2 " +
      `on ${far}, or join both hosts with addresses on the same network (agent join --vtep)`,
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
    return `could not check: ${clipped(report.problem ?? "it does not know the other host")}`;
  }
  return isConnected
    ? "did not answer in time, though its agent is connected: the host is overloaded or has " +
      "just gone down. Run the check again"
    : "did not take part: it is off, its agent is not running, or it cannot reach the leader. " +
      "Check agent status there, or remove the host if it is permanently gone (agent node rm)";
}

/** The verdict when the two ends did not probe at the same time. */
export function apart(late: CheckedEnd, other: CheckedEnd): ProbeVerdict {
  return {
    outcome: "not-checked",
    reason:
      `${late.hostname} is busy, and started its check only after ${other.hostname} had timed ` +
      "out. Run the check again",
  };
}

export function blame(outcome: ProbeOutcome, reason: string): ProbeVerdict {
  return { outcome, reason };
}
