/** Hosts count refused connections by address. Here they get names, and the rule that would allow them. */
import { addressBits, Cidr, type Id, IpAddress, walk } from "../../../base/mod.ts";
import type { Network, NetworkCounts, PortRange, Rule, RuleEnd } from "../../../model/mod.ts";
import {
  CLIENT_PORTS,
  DEVICE_PREFIX,
  formatRuleCommand,
  formatRuleEnd,
  ipv4AddressOf,
  lastingNameOf,
  linkLocalOf,
  matcherOf,
  type RuleMatcher,
  type RuleParty,
  spellRule,
  subnetAt,
  trustsEnds,
  UNKNOWN_ADDRESS,
} from "../../../protocol/mod.ts";
import type { RefusedView, RuleCountsView } from "../../../protocol/schema/mod.ts";
import { formatTime } from "../../../protocol/schema/parts.ts";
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
interface Party extends RuleParty {
  /** Its address is in the device range. */
  readonly isDevice?: true;
  /** How a rule would name it. Null: only by an address that may pass to a different workload. */
  readonly end: RuleEnd | null;
}

/** Connections of one kind that no rule allows. */
interface Try {
  readonly kind: NetworkCounts["refused"][number];
  readonly from: Party;
  readonly to: Party;
  /** A rule that fits, but for its trusted hosts. */
  readonly distrusting: Rule | undefined;
}

/** The counts of a network for people. Connections that a rule allows by now are left out. */
export function viewOfCounts(
  state: View["state"],
  network: Network,
  counts: NetworkCounts,
): RuleCountsView {
  const subjects = new RuleSubjects(state, network.id, state.rules(network.id));
  const partyOf = partyFinder(state, network, subjects);
  const rules = state.resolvedRules(network.id).map((rule) => ({ rule, fits: matcherOf(rule) }));
  const tries: Try[] = [];
  let { refusedCount } = counts;
  for (const kind of counts.refused.slice(0, MAX_KINDS.compared)) {
    const from = kind.direction === "ingress"
      ? outsider(kind.source)
      : asCounted(partyOf(kind.source), kind);
    const to = kind.direction === "egress"
      ? { ...outsider(kind.destination, kind.name), isOnLan: kind.isOnLan ?? false }
      : asCounted(partyOf(kind.destination), kind);
    const service = { protocol: PROTOCOLS.get(kind.protocol), port: kind.port };
    const fitting = rules.filter(({ rule, fits }) =>
      fits(isQuery(kind) ? anyServiceOf(rule) : service, from, to)
    ).map(({ rule }) => rule);
    const trusts = (rule: Rule) =>
      trustsEnds(rule, [from, to], (nodeId) => subjects.isTrusted(rule, nodeId));
    if (fitting.some(trusts)) refusedCount -= kind.count;
    else tries.push({ kind, from, to, distrusting: fitting[0] });
  }
  const answers = answersAmong(tries);
  const refused = new Map<string, RefusedView>();
  const askerOf = ({ from, kind }: Try): string => JSON.stringify([from.end, kind.name]);
  const connected = new Set(tries.filter(({ kind }) => !isQuery(kind)).map(askerOf));
  for (const one of tries) {
    // The rule for the connection allows its query, too.
    if (isQuery(one.kind) && connected.has(askerOf(one))) {
      refusedCount -= one.kind.count;
      continue;
    }
    const line = lineOf(network, one, answers.has(one) ? CLIENT_PORTS : null, subjects.hostnameOf);
    // Both families of a pair are one line, and so are the replicas of a service.
    const key = JSON.stringify(line);
    const before = refused.get(key);
    const count = Math.min((before?.count ?? 0) + one.kind.count, Number.MAX_SAFE_INTEGER);
    const isOld = one.kind.isOld && (before === undefined || before.isOld);
    refused.set(key, { ...line, count, ...(isOld && { isOld }) });
  }
  return {
    networkId: network.id,
    allowed: counts.allowed,
    refused: [...refused.values()].sort((one, other) => other.count - one.count)
      .slice(0, MAX_KINDS.shown),
    refusedCount: Math.max(0, refusedCount),
    uncountedNodes: counts.uncounted.map(subjects.hostnameOf).sort(),
    ...(network.banned && { banned: network.banned }),
    ...(counts.sinceMs && {
      countedSince: Object.entries(counts.sinceMs).sort(([, one], [, other]) =>
        (other ?? 0) - (one ?? 0)
      )
        .map(([id, ms]) => ({
          node: subjects.hostnameOf(id),
          since: ms === null ? null : formatTime(ms),
        })),
    }),
  };
}

/** The workload that the host has counted, if a different one or none has its address by now. */
function asCounted(party: Party, { workload: name }: Try["kind"]): Party {
  if (name === undefined || (party.endpoint !== undefined && party.names.includes(name))) {
    return party;
  }
  const names = party.names.includes(name) ? party.names : [name];
  return { address: party.address, names, end: { kind: "name", name } };
}

/** A rule would name it as the workload does, because the addresses of a name change. */
function outsider(text: string, name?: string): Party {
  const address = IpAddress.parse(text);
  const prefix = `${address}/${addressBits(address.family)}`;
  const which = name !== undefined ? { name } : text === UNKNOWN_ADDRESS ? {} : { prefix };
  return {
    address,
    isOutside: true,
    names: name === undefined ? [] : [name],
    end: { kind: "outside", ...which },
  };
}

/** Whether a DNS query was refused, so that no connection has shown its port. */
function isQuery({ name, destination }: Try["kind"]): boolean {
  return name !== undefined && destination === UNKNOWN_ADDRESS;
}

function anyServiceOf({ protocol, ports }: Rule): Parameters<RuleMatcher>[0] {
  return { protocol, port: ports[0]?.first ?? null };
}

/**
 * Datagrams of one pair to several of the ports that clients choose. They answer a question to a group, which conntrack
 * cannot pair them with. The next question comes from a different port.
 */
function answersAmong(tries: readonly Try[]): ReadonlySet<Try> {
  const high = tries.filter(({ kind, distrusting }) =>
    PROTOCOLS.get(kind.protocol) === "udp" && (kind.port ?? 0) >= CLIENT_PORTS.first &&
    distrusting === undefined && kind.direction === undefined
  );
  const pairs = Map.groupBy(
    high,
    ({ from, to }) => JSON.stringify([from, to].map(({ end, address }) => end ?? `${address}`)),
  );
  return new Set(
    [...pairs.values()].filter((some) => new Set(some.map(({ kind }) => kind.port)).size > 1)
      .flat(),
  );
}

/** A line with a command names the ends as the command does. Any other names the workloads themselves. */
function lineOf(
  network: Network,
  one: Try,
  range: PortRange | null,
  hostnameOf: (nodeId: Id) => string,
): Omit<RefusedView, "count"> {
  const { kind: { protocol, port }, from, to } = one;
  const ports = range ?? (port === null ? null : { first: port, last: port });
  const remedy = remedyOf(network, one, ports, hostnameOf);
  const labelOf = ({ end, address, names: [own] }: Party) => {
    if (end === null || end.kind === "subnet") return `${address}`;
    const isOwn = remedy.command === null && own !== undefined;
    return formatRuleEnd(isOwn ? { kind: "name", name: own } : end, hostnameOf);
  };
  return {
    from: labelOf(from),
    to: labelOf(to),
    protocol: isQuery(one.kind) ? "dns" : PROTOCOLS.get(protocol) ?? `${protocol}`,
    port: ports?.first ?? null,
    ...(range !== null && { lastPort: range.last }),
    ...remedy,
    ...(one.kind.direction && { direction: one.kind.direction }),
  };
}

/** No command is offered that would undo a limit to trusted hosts, give rights to an address of the pool, or allow everything. */
function remedyOf(
  { name }: Network,
  { kind, from, to, distrusting }: Try,
  range: PortRange | null,
  hostnameOf: (nodeId: Id) => string,
): Pick<RefusedView, "command" | "advice"> {
  const advise = (advice: string) => ({ command: null, advice });
  if (to.isDevice) return advise("No rule can allow a connection to a device");
  if (from.isDevice && from.end === null) return advise("The device has been removed");
  if (distrusting !== undefined) {
    return advise(`The rule ${distrusting.id} allows it, but only on the hosts that it trusts`);
  }
  if (from.end === null || to.end === null) {
    const { address } = from.end === null ? from : to;
    return advise(`A rule needs a workload name, but no named workload has the address ${address}`);
  }
  if (kind.port === 0) return advise("Rules cannot match port 0");
  if (kind.direction === "ingress" && kind.source === UNKNOWN_ADDRESS) {
    return advise(
      "The host or a proxy on it hid the client's address, so only outside:any can allow this connection",
    );
  }
  const protocol = isQuery(kind) ? "any" : PROTOCOLS.get(kind.protocol);
  if (protocol === undefined) {
    return advise("This protocol can be allowed only by a rule for all protocols and ports");
  }
  const ports = range === null || protocol === "icmp" ? [] : [range];
  const rule = spellRule({ from: from.end, to: to.end, protocol, ports }, hostnameOf);
  return { command: formatRuleCommand(name, rule), advice: null };
}

/** An address without an endpoint has the name of its last one, so a job that has ended is still known. */
function partyFinder(
  state: View["state"],
  network: Network,
  subjects: RuleSubjects,
): (address: string) => Party {
  const subnet6 = network.subnet6 === undefined ? null : Cidr.parse(network.subnet6);
  const endpoints = walk(state.endpointsOf(network.id));
  const byAddress = new Map(endpoints.map((one) => [one.ip, one]));
  if (subnet6 !== null) { for (const one of endpoints) byAddress.set(linkLocalOf(one.mac), one); }
  const devices = state.devices.get(network.id);
  const deviceRange = devices && Cidr.parse(devices.gateway.range);
  return (text) => {
    const address = IpAddress.parse(text);
    if (deviceRange?.contains(address)) {
      const device = devices?.at(text);
      const end = device && { kind: "name", name: DEVICE_PREFIX + device.name } as const;
      return { address, names: [], isDevice: true, end: end ?? null };
    }
    const own = ipv4AddressOf(network, address) ?? address;
    const subnet = Cidr.parse(subnetAt(network, `${own}`));
    const endpoint = byAddress.get(`${own}`);
    if (endpoint?.isHost === true) {
      return { address, endpoint, names: [], end: { kind: "host", nodeId: endpoint.nodeId } };
    }
    const service = state.services(network.id).find(({ ip }) => ip === text)?.name;
    if (service !== undefined) {
      return { address, names: [service], end: { kind: "name", name: service } };
    }
    const former = subnet.contains(own) ? state.formerNameAt(network.id, `${own}`) : undefined;
    const names = endpoint === undefined ? former === undefined ? [] : [former] : namesOf(endpoint);
    const name = endpoint === undefined
      ? former
      : lastingNameOf(endpoint, (one) => subjects.countOf(one));
    if (name !== undefined) return { address, endpoint, names, end: { kind: "name", name } };
    const isOfPool = isLinkLocal(address) || (subnet.contains(own) && !own.equals(subnet.last));
    const prefix = `${address}/${addressBits(address.family)}`;
    return { address, endpoint, names, end: isOfPool ? null : { kind: "subnet", prefix } };
  };
}
