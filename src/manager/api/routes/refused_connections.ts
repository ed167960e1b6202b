/** Hosts count refused connections by address. Here they get names, and the rule that would allow them. */
import { addressBits, Cidr, type Id, IpAddress } from "../../../base/mod.ts";
import type {
  Endpoint,
  Network,
  NetworkCounts,
  RefusedConnections,
  Rule,
  RuleEnd,
} from "../../../model/mod.ts";
import { formatRuleCommand, formatRuleEnd, linkLocalOf, spellRule } from "../../../protocol/mod.ts";
import type { RefusedView, RuleCountsView } from "../../../protocol/schema/mod.ts";
import type { View } from "../control.ts";
import { isLinkLocal, namesOf, RuleSubjects } from "./rule_subjects.ts";

/** Maximum number of kinds that are compared with all rules, and of those in an answer. */
const MAX_KINDS = { compared: 2048, shown: 100 };

const PROTOCOLS: ReadonlyMap<number, Rule["protocol"]> = new Map([
  [1, "icmp"],
  [6, "tcp"],
  [17, "udp"],
  [58, "icmp"],
]);

/** One end of a connection. */
interface Party {
  readonly address: IpAddress;
  readonly names: readonly string[];
  /** Absent: the address has no endpoint now. */
  readonly endpoint?: Endpoint | undefined;
  /** How a rule would name it. Null: only by an address that may pass to a different workload. */
  readonly end: RuleEnd | null;
}

/** The counts of a network for people. Connections that a rule allows by now are left out. */
export function viewOfCounts(
  state: View["state"],
  network: Network,
  counts: NetworkCounts,
): RuleCountsView {
  const subjects = new RuleSubjects(state, network.id);
  const partyOf = partyFinder(state, network);
  const rules = state.rules(network.id).map((rule) => ({ rule, fits: matcherOf(rule) }));
  const refused = new Map<string, RefusedView>();
  let { refusedCount } = counts;
  for (const kind of counts.refused.slice(0, MAX_KINDS.compared)) {
    const [from, to] = [partyOf(kind.source), partyOf(kind.destination)];
    const fitting = rules.filter(({ fits }) => fits(kind, from, to)).map(({ rule }) => rule);
    const trusts = (rule: Rule) =>
      (rule.from.kind !== "name" || subjects.isTrusted(rule, from.endpoint?.nodeId)) &&
      (rule.to.kind !== "name" || subjects.isTrusted(rule, to.endpoint?.nodeId));
    if (fitting.some(trusts)) {
      refusedCount -= kind.count;
      continue;
    }
    const named = {
      from: labelOf(from, subjects.hostnameOf),
      to: labelOf(to, subjects.hostnameOf),
      protocol: PROTOCOLS.get(kind.protocol) ?? `${kind.protocol}`,
      port: kind.port,
      ...remedyOf(network, { kind, from, to, distrusting: fitting[0] }, subjects.hostnameOf),
    };
    // Both families of a pair are one line.
    const key = JSON.stringify(named);
    const count = Math.min((refused.get(key)?.count ?? 0) + kind.count, Number.MAX_SAFE_INTEGER);
    refused.set(key, { ...named, count });
  }
  return {
    networkId: network.id,
    allowed: counts.allowed,
    refused: [...refused.values()].sort((one, other) => other.count - one.count)
      .slice(0, MAX_KINDS.shown),
    refusedCount: Math.max(0, refusedCount),
    uncountedNodes: counts.uncounted.map(subjects.hostnameOf).sort(),
  };
}

function labelOf({ end, address }: Party, hostnameOf: (nodeId: Id) => string): string {
  return end === null || end.kind === "subnet" ? `${address}` : formatRuleEnd(end, hostnameOf);
}

/** No command is offered that would undo a limit to trusted hosts, or give rights to an address of the pool. */
function remedyOf(
  { name }: Network,
  { kind, from, to, distrusting }: {
    readonly kind: RefusedConnections;
    readonly from: Party;
    readonly to: Party;
    /** A rule that fits, but for its trusted hosts. */
    readonly distrusting: Rule | undefined;
  },
  hostnameOf: (nodeId: Id) => string,
): Pick<RefusedView, "command" | "advice"> {
  const advise = (advice: string) => ({ command: null, advice });
  if (distrusting !== undefined) {
    return advise(`The rule ${distrusting.id} allows it, but only on the hosts that it trusts`);
  }
  if (from.end === null || to.end === null) {
    const { address } = from.end === null ? from : to;
    return advise(`No workload with a name has ${address}, and a rule needs the name`);
  }
  if (kind.port === 0) return advise("No rule can name the port 0");
  const protocol = PROTOCOLS.get(kind.protocol) ?? "any";
  const hasPort = kind.port !== null && (protocol === "tcp" || protocol === "udp");
  const ports = hasPort ? [{ first: kind.port, last: kind.port }] : [];
  const rule = spellRule({ from: from.end, to: to.end, protocol, ports }, hostnameOf);
  return { command: formatRuleCommand(name, rule), advice: null };
}

/** Whether a rule fits a connection, on whichever hosts. */
function matcherOf(rule: Rule): (kind: RefusedConnections, from: Party, to: Party) => boolean {
  const [isFrom, isTo] = [endMatcherOf(rule.from), endMatcherOf(rule.to)];
  const hasPort = (port: number | null) =>
    rule.ports.length === 0 ||
    (port !== null && rule.ports.some(({ first, last }) => first <= port && port <= last));
  return ({ protocol, port }, from, to) =>
    isFrom(from) && isTo(to) && hasPort(port) &&
    (rule.protocol === "any" || rule.protocol === PROTOCOLS.get(protocol));
}

function endMatcherOf(end: RuleEnd): (party: Party) => boolean {
  switch (end.kind) {
    case "any":
      return () => true;
    case "name":
      return ({ names }) => names.includes(end.name);
    case "host":
      return ({ endpoint }) => endpoint?.isHost === true && endpoint.nodeId === end.nodeId;
    case "subnet": {
      const prefix = Cidr.parse(end.prefix);
      return ({ address }) => prefix.contains(address);
    }
  }
}

/** An address without an endpoint has the name of its last one, so a job that has ended is still known. */
function partyFinder(state: View["state"], network: Network): (address: string) => Party {
  const subnet = Cidr.parse(network.subnet);
  const subnet6 = network.subnet6 === undefined ? null : Cidr.parse(network.subnet6);
  const endpoints = state.endpointsOf(network.id);
  const byAddress = new Map(endpoints.map((one) => [one.ip, one]));
  if (subnet6 !== null) { for (const one of endpoints) byAddress.set(linkLocalOf(one.mac), one); }
  const ipv4Of = (address: IpAddress) => {
    const offset = subnet6?.contains(address) ? address.value - subnet6.address.value : subnet.size;
    return offset < subnet.size ? subnet.at(offset) : address;
  };
  return (text) => {
    const address = IpAddress.parse(text);
    const own = ipv4Of(address);
    const endpoint = byAddress.get(`${own}`);
    if (endpoint?.isHost === true) {
      return { address, endpoint, names: [], end: { kind: "host", nodeId: endpoint.nodeId } };
    }
    const former = subnet.contains(own) ? state.formerNameAt(network.id, `${own}`) : undefined;
    const names = endpoint === undefined ? former === undefined ? [] : [former] : namesOf(endpoint);
    const [name] = names;
    if (name !== undefined) return { address, endpoint, names, end: { kind: "name", name } };
    const isOfPool = isLinkLocal(address) || (subnet.contains(own) && !own.equals(subnet.last));
    const prefix = `${address}/${addressBits(address.family)}`;
    return { address, endpoint, names, end: isOfPool ? null : { kind: "subnet", prefix } };
  };
}
