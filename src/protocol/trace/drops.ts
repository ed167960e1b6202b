/** The cause, if a filter has dropped a packet. */
import { Cidr, IpAddress } from "../../base/mod.ts";
import type { DroppingRule, TraceRemedy, TraceSighting } from "../../model/mod.ts";
import { CONNECTION_LIMITS, formatOpenOptions, shellWord } from "../mod.ts";
import { bad, onHost, onManager, type TraceFinding } from "./finding.ts";
import { serviceWords, type TracePlan } from "./plan.ts";
import { judgeRules } from "./rules.ts";
import { PROTOCOLS, type Station, type TraceLeg, workloadAt } from "./way.ts";

/** The names of the agent's own tables begin so. */
const OWN_TABLES = "agent_";
/** The tables that `iptables-nft` keeps in the families `ip` and `ip6`. */
const IPTABLES = ["filter", "nat", "mangle", "raw", "security"];
/** The chains of the check of senders that drop a stranger's frame, and a member's. */
const SENDER_CHAINS = ["senders", "refuse"];

/** Whether the agent has made a rule. */
export function isOwnRule(rule: DroppingRule | null): boolean {
  return rule?.table.startsWith(OWN_TABLES) ?? false;
}

/** For a sighting that has not passed its hook. */
export function judgeDrop(leg: TraceLeg, station: Station, sighting: TraceSighting): TraceFinding {
  const rule = sighting.droppedBy;
  if (rule !== null && isOwnRule(rule)) return ownDrop(leg, station, sighting, rule);
  const { hostname } = station.side;
  const workload = workloadAt(leg.plan, station);
  const where = workload === null ? `on ${hostname}` : `in ${workload}`;
  const dropped = leg.packet === "answer" ? "the answer is dropped" : "dropped";
  const owner = workload === null ? "the host's firewall" : "its own firewall";
  const what = packetWords(leg, sighting);
  const cause = workload === null ? "host-firewall" : "workload-firewall";
  const subject = workload ?? hostname;
  if (rule === null) {
    const isIpv6 = !sighting.isWrapped && leg.plan.to.address.family === 6;
    return {
      cause,
      step: bad(subject, `${dropped} at the ${sighting.hook} hook, but not by an nftables rule`),
      summary: `A filter ${where} drops ${what}. It is not an nftables rule, so the cause is ` +
        "iptables-legacy, a program that takes packets from a queue, or a full conntrack table.",
      remedy: { where, command: `${isIpv6 ? "ip6" : "ip"}tables-legacy-save -c` },
    };
  }
  const program = rule.program === null ? "" : ` (${rule.program})`;
  const source = sourceOf(leg, station, sighting);
  const opening = openingOf(rule, sighting, source?.address);
  return {
    cause,
    step: bad(subject, `${dropped} by ${owner}${program}: ${ruleWords(rule)}`),
    summary: `The firewall ${
      workload === null ? `of ${hostname}` : where
    }${program} drops ${what}.${opening !== null && source !== null ? ` ${source.advice}` : ""}`,
    remedy: { where, command: opening ?? listingOf(rule) },
  };
}

function ownDrop(
  leg: TraceLeg,
  station: Station,
  sighting: TraceSighting,
  rule: DroppingRule,
): TraceFinding {
  const { plan } = leg;
  const { hostname, sight } = station.side;
  const limit = rule.table === `${OWN_TABLES}limits` &&
    Object.values(CONNECTION_LIMITS).find(({ chain }) => chain === rule.chain);
  if (limit) {
    return {
      cause: "egress",
      step: bad("limit", `refused on ${hostname}: too many ${limit.unit}`),
      summary: `A network of ${plan.from.label} has reached its ${limit.option} on ${hostname}. ` +
        "Find out what uses the limit, or raise it.",
      remedy: onManager("agent doctor"),
    };
  }
  const isAtBorder = rule.table === `${OWN_TABLES}border` && rule.chain === "egress_deny";
  const refusal = station.place === "network" || isAtBorder ? judgeRules(plan).refusal : null;
  if (refusal !== null) return refusal;
  const isAtHost = station.place === "host" && !station.isWrapped && sighting.hook === "input";
  if (isAtHost && plan.to.kind === "host" && leg.packet === "probe" && !isOpen(plan, station)) {
    const { protocol, port } = plan.service;
    const added = protocol === "icmp" ? [] : [{ protocol, first: port, last: port }];
    return {
      cause: "open",
      step: bad("open", `${hostname} has not opened ${serviceWords(plan)} to ${plan.network.name}`),
      summary: "A network can reach only the host ports listed in --open, regardless of its rules.",
      remedy: onHost(
        hostname,
        `agent host attach ${plan.network.name} ${
          formatOpenOptions([...sight.openPorts, ...added])
        }`,
      ),
    };
  }
  const step = bad(hostname, `dropped by the agent: ${ruleWords(rule)}`);
  if (rule.table === `${OWN_TABLES}vxlan` && SENDER_CHAINS.includes(rule.chain)) {
    return falseSender(leg, station, rule);
  }
  if (rule.chain === "ingress_deny") {
    const summary =
      `The workload behind that published port denies ingress, and no rule allows ${plan.from.label}. ` +
      "A client on the same host needs a rule from outside:any.";
    return { cause: "rule", step, summary, remedy: onManager("agent rule ls NETWORK") };
  }
  if (plan.to.kind === "outside" && leg.packet === "probe") {
    const { routedBy, label } = plan.to;
    if (routedBy === undefined || station.place !== "host") return noWayOut(plan, step);
    const summary = `${routedBy} routes ${label}. ${hostname} blocks a routed prefix for ` +
      `containers that it cannot verify to be outside ${routedBy}, and for all egress if it is ` +
      `attached to ${routedBy} itself.`;
    return { cause: "egress", step, summary, remedy: onManager(`agent route ls ${routedBy}`) };
  }
  const reason = station.place === "network"
    ? "A rule allows this traffic, so the host's rules may be out of date."
    : "Either this path is not allowed, or the host is out of sync with the cluster.";
  return {
    cause: "guard",
    step,
    summary: `The agent on ${hostname} drops ${packetWords(leg, sighting)}. ${reason}`,
    remedy: onHost(hostname, "agent status"),
  };
}

/** For a frame that the receiving host does not take from the sending one. */
function falseSender(
  { plan: { network, from, to }, packet, sides }: TraceLeg,
  { side }: Station,
  { chain }: DroppingRule,
): TraceFinding {
  const sender = sides.find((one) => one !== side)?.hostname ?? "the other host";
  const [what, owner] = packet === "probe" ? ["probe", from.label] : ["answer", to.label];
  const reason = chain === "refuse"
    ? `the source address of the ${what} does not belong to ${sender}`
    : `the ${what} comes from an underlay address that is not on ${network.name}`;
  const change = chain === "refuse"
    ? `a rule on ${sender} rewrites the address of ${owner}`
    : `a NAT between the hosts rewrites the address of ${sender}`;
  return {
    cause: "guard",
    step: bad(side.hostname, `refused by the source address check: ${reason}`),
    summary: `${side.hostname} accepts a source address on ${network.name} only from the host ` +
      `that owns it. Either one of the two hosts has missed an update, or ${change}.`,
    remedy: onManager("agent doctor"),
  };
}

function isOpen({ service: { protocol, port } }: TracePlan, { side }: Station): boolean {
  return protocol === "icmp" ||
    side.sight.openPorts.some((one) =>
      one.protocol === protocol && one.first <= port && port <= one.last
    );
}

/** For a probe to the outside that has no route, or that the agent drops. */
export function noWayOut(plan: TracePlan, step: TraceFinding["step"]): TraceFinding {
  const { world, network, from, to } = plan;
  if (network.internal) {
    const summary =
      `${network.name} is internal, so ${from.label} has no egress. Start it on a second ` +
      "network that is not internal.";
    return { cause: "egress", step, summary };
  }
  // Several sites may have this address, so the summary names no mapped one.
  if (network.routes?.some((one) => one.to && Cidr.parse(one.to).contains(to.address))) {
    const summary = `${to.label} is a real address of a mapped route. Within the router's site, ` +
      `${network.name} reaches that machine only by its mapped address.`;
    return { cause: "egress", step, summary, remedy: onManager(`agent route ls ${network.name}`) };
  }
  return {
    cause: "egress",
    step,
    summary:
      `Egress from ${from.label} does not reach ${to.label}. Egress never reaches the hosts' ` +
      "own blocked ports, or the addresses of other networks.",
    remedy: onHost(world.hostnameOf(from.endpoint.nodeId), "agent status"),
  };
}

export function ruleWords({ family, table, chain, position }: DroppingRule): string {
  const rule = position === null
    ? "its policy"
    : position === 0
    ? "a former rule"
    : `rule ${position}`;
  return `table ${family} ${table}, chain ${chain}, ${rule}`;
}

function packetWords({ plan, packet }: TraceLeg, sighting: TraceSighting): string {
  const { network, from, to } = plan;
  const { isWrapped, protocol, port } = sighting;
  if (protocol === PROTOCOLS.esp) return `ESP (IP protocol 50), which carries ${network.name}`;
  if (isWrapped || sighting.packet === "sealed") {
    return `UDP port ${port}, which carries ${network.name}`;
  }
  const probe = `${serviceWords(plan)} from ${from.label} to ${to.label}`;
  return packet === "probe" ? probe : `the answer to ${probe}`;
}

/**
 * The source to admit, if the packet carries an overlay network; otherwise null. Whoever can send VXLAN to a host can claim to be
 * its peer, so no command opens such a port to everyone.
 */
function sourceOf(
  { sides }: TraceLeg,
  { side }: Station,
  { packet, isWrapped }: TraceSighting,
): { readonly address: string; readonly advice: string } | null {
  if (!isWrapped && packet !== "sealed") return null;
  const { hostname, sight } = sides.find((one) => one !== side) ?? side;
  // From another site, the packet may come through a NAT or a relay.
  const address = sight.path === null ? sight.detail?.underlay?.address : undefined;
  if (address === undefined) {
    const advice = `Replace SOURCE with the address from which ${hostname} reaches it.`;
    return { address: "SOURCE", advice };
  }
  const advice = `The command admits only ${hostname}. To admit a whole site, use its prefix.`;
  return { address: `${IpAddress.parse(address)}`, advice };
}

/** Only for what the default of an incoming chain drops. Any other rule was written on purpose, and an opening would come after it. */
function openingOf(
  rule: DroppingRule,
  { hook, protocol, port, packet }: TraceSighting,
  source: string | undefined,
): TraceRemedy["command"] | null {
  if (hook !== "input" || (source === undefined && packet !== "probe")) return null;
  const name = protocol === PROTOCOLS.tcp ? "tcp" : protocol === PROTOCOLS.udp ? "udp" : null;
  const isEsp = protocol === PROTOCOLS.esp && source !== undefined;
  if (!isEsp && (name === null || port === null)) return null;
  if (rule.program === "ufw" && !rule.chain.includes("-user-")) {
    if (source === undefined) return `ufw allow ${port}/${name}`;
    return `ufw allow from ${source} to any ${isEsp ? "proto esp" : `port ${port} proto ${name}`}`;
  }
  if (rule.program !== "firewalld" || rule.chain.endsWith("_deny")) return null;
  const what = isEsp ? "protocol value=esp" : `port port=${port} protocol=${name}`;
  const option = source === undefined
    ? `--add-port=${port}/${name}`
    : `--add-rich-rule='rule family=ipv${
      source.includes(":") ? 6 : 4
    } source address=${source} ${what} accept'`;
  return `firewall-cmd ${option} && firewall-cmd --permanent ${option}`;
}

export function listingOf({ family, table, chain, program }: DroppingRule): TraceRemedy["command"] {
  if (program === "ufw") return "ufw status numbered";
  if (program === "firewalld") return "firewall-cmd --list-all-zones";
  // Tables of nft may have these names, too. Only those of iptables have chains with capital letters.
  if (["ip", "ip6"].includes(family) && IPTABLES.includes(table) && /[A-Z]/.test(chain)) {
    return `${family}tables -t ${table} -L ${shellWord(chain)} -nv --line-numbers`;
  }
  return `nft list chain ${[family, table, chain].map(shellWord).join(" ")}`;
}
