import { Cidr, closestTo, type Id, IpAddress } from "../../../base/mod.ts";
import type { Endpoint, Network, Rule, RuleEnd } from "../../../model/mod.ts";
import { spellRule } from "../../../protocol/mod.ts";
import type { RuleView } from "../../../protocol/schema/mod.ts";
import { isAllowed } from "../../state/mod.ts";
import type { View } from "../control.ts";

/** Maximum number of unknown names for which one answer looks for a similar one. */
const MAX_GUESSES = 8;
/** Multicast groups, and the limited broadcast. */
const GROUPS = ["224.0.0.0/4", "255.255.255.255/32", "ff00::/8"].map(Cidr.parse);
/** What people write for `any`. */
const EVERYBODY = ["all", "anywhere", "everyone", "everything"];

/** What the ends of a network's rules stand for at one moment. */
export class RuleSubjects {
  readonly #state: View["state"];
  /** Undefined: a repeated request is answered after the network has gone. */
  readonly #network: Network | undefined;
  readonly #workloads = new Map<string, Endpoint[]>();
  readonly #attachedHosts = new Set<Id>();
  /** All that packets of the network come from or go to, but groups. */
  readonly #prefixes: readonly Cidr[];
  #guessesLeft = MAX_GUESSES;

  constructor(state: View["state"], networkId: Id) {
    this.#state = state;
    this.#network = state.networks.get(networkId);
    for (const endpoint of state.endpointsOf(networkId)) {
      if (endpoint.isHost === true) this.#attachedHosts.add(endpoint.nodeId);
      for (const name of namesOf(endpoint)) {
        const others = this.#workloads.get(name);
        if (others === undefined) this.#workloads.set(name, [endpoint]);
        else others.push(endpoint);
      }
    }
    const { subnet, subnet6 } = this.#network ?? {};
    this.#prefixes = [subnet, subnet6, ...state.routes(networkId).map(({ prefix }) => prefix)]
      .flatMap((prefix) => prefix === undefined ? [] : [Cidr.parse(prefix)]);
  }

  /** A node that was removed meanwhile has only its id. */
  readonly hostnameOf = (nodeId: Id): string =>
    this.#state.nodes.get(nodeId)?.facts.hostname ?? nodeId;

  viewOf(rule: Rule): RuleView {
    const warnings = [this.#warningOf(rule, "from"), this.#warningOf(rule, "to")]
      .flatMap((warning) => warning ?? []);
    return { id: rule.id, ...spellRule(rule, this.hostnameOf), warnings: [...new Set(warnings)] };
  }

  /** Whether the names of a rule count on a node. */
  isTrusted({ trusted }: Rule, nodeId: Id | undefined): boolean {
    const node = this.#state.nodes.get(nodeId ?? "");
    return trusted === undefined || (node !== undefined && isAllowed(trusted, node));
  }

  #warningOf(rule: Rule, side: "from" | "to"): string | null {
    const end: RuleEnd = rule[side];
    const network = this.#network?.name;
    if (network === undefined || end.kind === "any") return null;
    if (end.kind === "subnet") return this.#subnetWarning(end.prefix, side, rule.protocol);
    if (end.kind === "host") {
      if (this.#attachedHosts.has(end.nodeId)) return null;
      const hostname = this.hostnameOf(end.nodeId);
      return `${hostname} has no interface on ${network}. Run there: agent host attach ${network}`;
    }
    const holders = this.#workloads.get(end.name);
    if (holders === undefined) {
      return `No workload of ${network} is called ${end.name} now.${this.#guess(end.name)}`;
    }
    if (holders.some(({ nodeId }) => this.isTrusted(rule, nodeId))) return null;
    return `No workload that is called ${end.name} is on a host that the rule trusts.`;
  }

  #subnetWarning(text: string, side: "from" | "to", protocol: Rule["protocol"]): string | null {
    const prefix = Cidr.parse(text);
    const network = this.#network?.name;
    if (this.#prefixes.some((one) => one.overlaps(prefix)) || isLinkLocal(prefix.address)) {
      return null;
    }
    if (side === "from" || !GROUPS.some((one) => one.overlaps(prefix))) {
      return `${text} is neither in ${network} nor behind one of its routes. ` +
        "Rules do not govern the way out, or published ports.";
    }
    if (this.#network?.multicast === undefined) {
      return `${network} carries no multicast: agent network update ${network} --multicast`;
    }
    return protocol === "tcp" ? "No TCP goes to a group: write /udp after the port." : null;
  }

  #guess(name: string): string {
    if (this.#state.nodeByName(name) !== undefined) return ` The host itself is host:${name}.`;
    if (EVERYBODY.includes(name)) return " For every address, write any.";
    // In DNS, the network's name follows that of the workload.
    const [short = name] = `${name}.`.split(`.${this.#network?.name}.`);
    if (this.#workloads.has(short)) return ` Did you mean ${short}?`;
    const meant = this.#guessesLeft-- > 0
      ? closestTo(name, [...this.#workloads.keys()])
      : undefined;
    return meant === undefined ? "" : ` Did you mean ${meant}?`;
  }
}

/** The names by which rules know an endpoint, its own one first. A host's interface has none. */
export function namesOf({ name, aliases, isHost }: Endpoint): string[] {
  return isHost === true ? [] : [...new Set([...(name === null ? [] : [name]), ...aliases])];
}

/** Whether an address is in fe80::/10. */
export function isLinkLocal({ family, value }: IpAddress): boolean {
  return family === 6 && value >> 118n === 0x3fan;
}
