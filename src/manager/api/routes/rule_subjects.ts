import { Cidr, closestTo, type Id, IpAddress, walk } from "../../../base/mod.ts";
import type {
  BorderDirection,
  Endpoint,
  Network,
  OutsideEnd,
  Rule,
  RuleEnd,
  RuleTerms,
} from "../../../model/mod.ts";
import {
  deviceSelectorOf,
  directionOf,
  findStackService,
  formatRuleEnd,
  formatRulePorts,
  hostRuleNamesOf,
  ipv6AddressOf,
  knowEachOther,
  Level,
  namesSpokeHosts,
  PUBLIC,
  ruleNamesOf,
  spellRule,
  subnetAt,
} from "../../../protocol/mod.ts";
import type { RuleView } from "../../../protocol/schema/mod.ts";
import { devicesNotEnabled, isAllowed } from "../../state/mod.ts";
import type { View } from "../control.ts";

/** Maximum number of unknown names for which one answer looks for a similar one. */
const MAX_GUESSES = 8;
/** Multicast groups, and the limited broadcast. */
const GROUPS = ["224.0.0.0/4", "255.255.255.255/32", "ff00::/8"].map(Cidr.parse);
/** Loopback, groups and links. */
const NEVER_OUTSIDE = [...GROUPS, ...["127.0.0.0/8", "::1/128", "fe80::/10"].map(Cidr.parse)];
/** What people write for `any`. */
const EVERYBODY = ["all", "anywhere", "everyone", "everything"];

/** What the ends of a network's rules stand for at one moment. */
export class RuleSubjects {
  readonly #state: View["state"];
  /** Undefined: a repeated request is answered after the network has gone. */
  readonly #network: Network | undefined;
  readonly #workloads = new Map<string, Endpoint[]>();
  readonly #attachedHosts = new Set<Id>();
  /** What people take for the rule names of the spokes' host interfaces. */
  readonly #hostNames = new Set<string>();
  /** All that packets of the network come from or go to, but groups. */
  readonly #prefixes: readonly Cidr[];
  readonly #ruleKeys: ReadonlySet<string>;
  #guessesLeft = MAX_GUESSES;

  /** The rules, the routes and the network are those of now, or those after a change. */
  constructor(
    state: View["state"],
    networkId: Id,
    rules: readonly RuleTerms[],
    routes: readonly { readonly prefix: string }[] = state.routes(networkId),
    network: Network | undefined = state.networks.get(networkId),
  ) {
    this.#ruleKeys = new Set(rules.map(keyOf));
    this.#state = state;
    this.#network = network;
    for (const endpoint of walk(state.endpointsOf(networkId))) {
      if (endpoint.isHost === true) this.#attachedHosts.add(endpoint.nodeId);
      for (const name of endpoint.isHost && endpoint.spoke ? ruleNamesOf(endpoint) : []) {
        this.#hostNames.add(name);
      }
      for (const name of endpoint.isHost ? hostRuleNamesOf(endpoint) : namesOf(endpoint)) {
        const others = this.#workloads.get(name);
        if (others === undefined) this.#workloads.set(name, [endpoint]);
        else others.push(endpoint);
      }
    }
    const { subnet, subnet6, addedSubnets = [] } = this.#network ?? {};
    this.#prefixes = [subnet, ...addedSubnets, subnet6, ...routes.map(({ prefix }) => prefix)]
      .flatMap((prefix) => prefix === undefined ? [] : [Cidr.parse(prefix)]);
  }

  /** A node that was removed meanwhile has only its id. */
  readonly hostnameOf = (nodeId: Id): string =>
    this.#state.nodes.get(nodeId)?.facts.hostname ?? nodeId;

  viewOf(rule: Rule): RuleView {
    return { id: rule.id, ...spellRule(rule, this.hostnameOf), warnings: this.warningsOf(rule) };
  }

  /** Why a rule allows nothing at present. @param isJudged whether to look at an end */
  warningsOf(rule: RuleTerms, isJudged: (end: RuleEnd) => boolean = () => true): string[] {
    const warnings = (["from", "to"] as const).filter((side) => isJudged(rule[side]))
      .map((side) => this.#warningOf(rule, side));
    return [
      ...new Set(
        [
          ...warnings,
          this.#spokesWarning(rule),
          this.#familyWarning(rule),
          this.#growthWarning(rule),
        ].flatMap((one) => one ?? []),
      ),
    ];
  }

  /** Number of workloads that have a name now. */
  countOf(name: string): number {
    return this.#workloads.get(name)?.length ?? 0;
  }

  /** Whether the names of a rule count on a node. */
  isTrusted({ trusted }: RuleTerms, nodeId: Id | undefined): boolean {
    const node = this.#state.nodes.get(nodeId ?? "");
    return trusted === undefined || (node !== undefined && isAllowed(trusted, node));
  }

  #warningOf(rule: RuleTerms, side: "from" | "to"): string | null {
    const end: RuleEnd = rule[side];
    const network = this.#network?.name;
    if (network === undefined || end.kind === "any") return null;
    if (end.kind === "outside") {
      return this.#outsideWarning(end, side === "to" ? "egress" : "ingress");
    }
    if (end.kind === "subnet" && side === "to" && this.#isInDeviceRange(end.prefix)) {
      return `${end.prefix} is in the device range, and devices accept no connections.`;
    }
    if (end.kind === "subnet") return this.#subnetWarning(end.prefix, side, rule.protocol);
    if (end.kind === "host") {
      if (this.#attachedHosts.has(end.nodeId)) return null;
      const hostname = this.hostnameOf(end.nodeId);
      return `${hostname} has no interface on ${network}. On that host, run: agent host attach ${network}`;
    }
    const selector = deviceSelectorOf(end);
    if (selector !== null) return this.#deviceWarning(selector);
    const holders = this.#workloads.get(end.name);
    if (namesSpokeHosts(end)) {
      return holders === undefined
        ? `No matching spoke host has an interface on ${network}. ` +
          `On those hosts, run: agent host attach ${network}`
        : this.#olderHostsWarning();
    }
    if (holders === undefined) {
      return `No workload on ${network} is currently named ${end.name}.${this.#guess(end.name)}`;
    }
    if (holders.some(({ nodeId }) => this.isTrusted(rule, nodeId))) return null;
    return `No workload named ${end.name} is on a host that the rule trusts.`;
  }

  #isInDeviceRange(prefix: string): boolean {
    const gateway = this.#state.devices.get(this.#network?.id ?? "")?.gateway;
    if (gateway === undefined) return false;
    const [range, { address, prefixLength }] = [Cidr.parse(gateway.range), Cidr.parse(prefix)];
    return range.contains(address) && prefixLength >= range.prefixLength;
  }

  #deviceWarning(selector: string): string | null {
    if (this.#network === undefined) return null;
    const devices = this.#state.devices.get(this.#network.id);
    if (devices === undefined) return devicesNotEnabled(this.#network);
    if (devices.prefixOf(selector) !== undefined) return null;
    return `No device or group on ${this.#network.name} is currently named ${selector}.`;
  }

  #spokesWarning({ from, to }: RuleTerms): string | null {
    const [one, other] = [this.#state.spokeOfEnd(from), this.#state.spokeOfEnd(to)];
    if (knowEachOther(one, other)) return null;
    return `Traffic cannot pass between two spokes (${one} and ${other}).`;
  }

  #olderHostsWarning(): string | null {
    const older = this.#state.nodesOfNetwork(this.#network?.id ?? "")
      .filter((id) => (this.#state.nodes.get(id)?.facts.featureLevel ?? 0) < Level.fleets);
    const [first] = older.map(this.hostnameOf).sort();
    if (first === undefined) return null;
    return `Agents before 0.6.0 ignore this rule. Upgrade ${first}${
      older.length > 1 ? ` and ${older.length - 1} more` : ""
    }.`;
  }

  #outsideWarning(
    { prefix, name: pattern }: OutsideEnd,
    direction: BorderDirection,
  ): string | null {
    const { name, internal } = this.#network ?? {};
    if (internal && direction === "egress") {
      return `${name} is internal, so no rule gives it egress.`;
    }
    if (pattern === PUBLIC) return this.#olderHostsWarning();
    const range = prefix === undefined ? null : Cidr.parse(prefix);
    const covers = (one: Cidr): boolean => range !== null && isWithin(range, one);
    if (NEVER_OUTSIDE.some(covers)) {
      return direction === "ingress"
        ? `Clients never appear to come from ${prefix}. ` +
          "Local clients appear with one of the host's addresses, so only outside:any allows them."
        : `Egress traffic never goes to ${prefix}, so this rule allows nothing.`;
    }
    const isInside = this.#prefixes.some(covers);
    return isInside
      ? `${prefix} is in ${name} or behind one of its routes. Omit the outside: prefix.`
      : null;
  }

  #subnetWarning(text: string, side: "from" | "to", protocol: Rule["protocol"]): string | null {
    const prefix = Cidr.parse(text);
    const network = this.#network?.name;
    if (this.#prefixes.some((one) => one.overlaps(prefix)) || isLinkLocal(prefix.address)) {
      return null;
    }
    if (side === "from" || !GROUPS.some((one) => one.overlaps(prefix))) {
      return `${text} is neither in ${network} nor behind one of its routes. ` +
        `For egress, or for clients of published ports, write outside:${text}.`;
    }
    if (this.#network?.multicast === undefined) {
      return `Multicast is disabled on ${network}. To enable it, run: agent network update ${network} --multicast`;
    }
    return protocol === "tcp"
      ? "Multicast groups do not support TCP. Add /udp after the port."
      : null;
  }

  /** Clients try IPv6 first, and many wait for their whole timeout before they try IPv4. */
  #familyWarning(rule: RuleTerms): string | null {
    // At the border, a part of the subnet stands for its workloads in both families.
    if (directionOf(rule) !== null) return null;
    const [from, to] = [this.#inIpv6(rule.from), this.#inIpv6(rule.to)];
    if (from === null || to === null || (from === rule.from && to === rule.to)) return null;
    if (this.#ruleKeys.has(keyOf({ ...rule, from, to }))) return null;
    const [before, after] = [rule, { from, to }].map((ends) =>
      `from ${formatRuleEnd(ends.from, this.hostnameOf)} to ${
        formatRuleEnd(ends.to, this.hostnameOf)
      }`
    );
    return `The rule ${before} covers only IPv4, and clients try IPv6 first. Add the same rule ${after}.`;
  }

  /** A rule for the whole first subnet was meant for all workloads. Only a person may widen a rule. */
  #growthWarning(rule: RuleTerms): string | null {
    if (this.#network?.addedSubnets === undefined) return null;
    const { name, subnet, addedSubnets } = this.#network;
    for (const side of ["from", "to"] as const) {
      const end = rule[side];
      if (end.kind !== "subnet") continue;
      const named = Cidr.parse(end.prefix);
      if (!isWithin(Cidr.parse(subnet), named)) continue;
      const missing = addedSubnets.find((prefix) =>
        !isWithin(Cidr.parse(prefix), named) &&
        !this.#ruleKeys.has(keyOf({ ...rule, [side]: { kind: "subnet", prefix } }))
      );
      if (missing !== undefined) {
        return `${name} has grown beyond ${end.prefix}. Add the same rule ${side} ${missing}, or write any.`;
      }
    }
    return null;
  }

  /** The end that stands for the same workloads in IPv6; null: there is none. */
  #inIpv6(end: RuleEnd): RuleEnd | null {
    if (deviceSelectorOf(end) !== null) return null;
    if (end.kind !== "subnet") return end;
    if (this.#network?.subnet6 === undefined) return null;
    const prefix = Cidr.parse(end.prefix);
    const subnet = Cidr.parse(subnetAt(this.#network, `${prefix.address}`));
    // The last address is that of broadcasts.
    if (!subnet.overlaps(prefix) || prefix.address.equals(subnet.last)) return null;
    if (prefix.prefixLength <= subnet.prefixLength && !this.#network.addedSubnets) {
      return { kind: "subnet", prefix: this.#network.subnet6 };
    }
    const inner = prefix.prefixLength > subnet.prefixLength ? prefix : subnet;
    const first = ipv6AddressOf(this.#network, `${inner.address}`);
    return { kind: "subnet", prefix: `${first}/${96 + inner.prefixLength}` };
  }

  #guess(name: string): string {
    if (this.#state.devices.get(this.#network?.id ?? "")?.prefixOf(name)) {
      return ` For devices, write device:${name}.`;
    }
    if (this.#state.nodeByName(name) !== undefined) return ` The host itself is host:${name}.`;
    if (this.#hostNames.has(name)) {
      return " For the spoke hosts themselves, write spoke:host:any.";
    }
    if (name === "outside") return " For everything outside the network, write outside:any.";
    if (EVERYBODY.includes(name)) return " For every address, write any.";
    // In DNS, the network's name follows that of the workload.
    const [short = name] = `${name}.`.split(`.${this.#network?.name}.`);
    if (this.#workloads.has(short)) return ` Did you mean ${short}?`;
    const inStack = findStackService(short, {
      name: this.#network?.name ?? "",
      knows: (one) => this.#workloads.has(one),
      holdersOf: (one) => this.#workloads.get(one) ?? [],
    });
    if (inStack !== null) {
      return ` Write ${inStack.service}, which covers all projects on the network, or give the containers the alias ${short}.`;
    }
    const meant = this.#guessesLeft-- > 0
      ? closestTo(name, [...this.#workloads.keys()])
      : undefined;
    return meant === undefined ? "" : ` Did you mean ${meant}?`;
  }
}

/** The names by which rules know an endpoint, its own one first. A host's interface has none. */
export function namesOf(endpoint: Endpoint): string[] {
  return endpoint.isHost === true ? [] : ruleNamesOf(endpoint);
}

/** Equal for rules that differ at most in their trusted hosts. */
function keyOf({ from, to, protocol, ports }: RuleTerms): string {
  const ends = [from, to].map((end) => formatRuleEnd(end, String));
  return [...ends, formatRulePorts({ protocol, ports })].join(" ");
}

/** Whether an address is in fe80::/10. */
export function isLinkLocal({ family, value }: IpAddress): boolean {
  return family === 6 && value >> 118n === 0x3fan;
}

function isWithin(inner: Cidr, outer: Cidr): boolean {
  return outer.overlaps(inner) && outer.prefixLength <= inner.prefixLength;
}
