/**
 * Maps from addresses to groups. A group is what one end of a rule stands for, such as the workloads with an alias.
 *
 * An address can be in several groups, and a map has one value for it. So groups lie in layers, within which none share an
 * address, and each layer has a map. Subnets of one length are a layer, whose map is asked with the masked address. Names
 * and hosts go to the first layer in which their addresses are free. Most networks need one or two layers.
 */
import { Cidr, type Id, IpAddress, type IpFamily } from "../../base/mod.ts";
import { netmask } from "../../lib/netlink/mod.ts";
import type { ProjectedEndpoint, RuleEnd } from "../../model/mod.ts";
import { ipv6AddressOf, linkLocalOf, ruleNamesOf } from "../../protocol/mod.ts";
import type { Memo } from "../access/mod.ts";
import type { DesiredRules } from "../round/mod.ts";
import { Numbers } from "./numbers.ts";

/** An address, and the number of its group. */
export type AddressElement = readonly [IpAddress, number];

/** Groups that share no address. */
export interface Layer {
  /** Part of the names of its maps. */
  readonly name: string;
  /** Only of subnets: the bits of an address that count. */
  readonly mask?: IpAddress;
  /** For each family that the layer has. */
  readonly elements: ReadonlyMap<IpFamily, AddressElement[]>;
}

/** Where to find the addresses of one end of a rule. */
export interface AddressGroup {
  /** Null: it has every address. */
  readonly layer: Layer | null;
  readonly number: number;
  /** The endpoints in it, if it is a name or a host. */
  readonly members: readonly ProjectedEndpoint[];
}

const EVERY_ADDRESS: AddressGroup = { layer: null, number: 0, members: [] };

/** The addresses with which an endpoint sends. Those behind it are not among them. */
export function addressesOf(
  network: Pick<DesiredRules, "subnet" | "subnet6">,
  { ip, mac }: ProjectedEndpoint,
): readonly IpAddress[] {
  const ip6 = ipv6AddressOf(network, ip);
  return (ip6 === undefined ? [ip] : [ip, ip6, linkLocalOf(mac)]).map((one) =>
    IpAddress.parse(one)
  );
}

/** The names by which rules know an endpoint. */
export function namesOf(endpoint: ProjectedEndpoint): readonly string[] {
  return endpoint.isHost ? [hostName(endpoint.nodeId)] : ruleNamesOf(endpoint);
}

/** No workload can have a name with a colon. */
function hostName(nodeId: Id): string {
  return `host:${nodeId}`;
}

/** The groups on one side of a network's rules: the sources, or the destinations. */
export class AddressGroups {
  readonly #network: DesiredRules;
  readonly #memo: Memo<readonly AddressElement[]>;
  readonly #byName = new Map<string, ProjectedEndpoint[]>();
  readonly #groups = new Map<string, AddressGroup>();
  readonly #numbers = new Numbers();
  readonly #layers = new Map<string, Layer>();
  /** The endpoints in each layer of names. */
  readonly #placed: Set<Id>[] = [];

  constructor(network: DesiredRules, memo: Memo<readonly AddressElement[]>) {
    this.#memo = memo;
    this.#network = network;
    for (const endpoint of network.endpoints) {
      for (const name of namesOf(endpoint)) {
        const others = this.#byName.get(name);
        if (others === undefined) this.#byName.set(name, [endpoint]);
        else others.push(endpoint);
      }
    }
  }

  /** Those that the groups so far have needed. */
  get layers(): readonly Layer[] {
    return [...this.#layers.values()];
  }

  /** The groups so far. */
  get all(): readonly AddressGroup[] {
    return [...this.#groups.values()];
  }

  /** The group of one end of a rule. With `nodeIds`, a name counts only on these hosts. */
  of(end: RuleEnd, nodeIds: readonly Id[] | undefined): AddressGroup {
    switch (end.kind) {
      case "any":
        return EVERY_ADDRESS;
      case "subnet":
        return this.#groups.get(end.prefix) ?? this.#addSubnet(end.prefix);
      case "outside":
        throw new TypeError("A rule of the border is among those of the inside");
      case "host":
        return this.#named(hostName(end.nodeId), undefined);
      case "name":
        return this.#named(end.name, nodeIds);
    }
  }

  #addSubnet(text: string): AddressGroup {
    const prefix = Cidr.parse(text);
    const { family, address, prefixLength } = prefix;
    const name = `subnets${family}_${prefixLength}`;
    const layer = this.#layers.get(name) ??
      this.#addLayer({ name, mask: netmask(prefix) }, [family]);
    const group = this.#add(text, layer, []);
    layer.elements.get(family)?.push([address, group.number]);
    return group;
  }

  #named(name: string, nodeIds: readonly Id[] | undefined): AddressGroup {
    const key = nodeIds === undefined ? name : `${name} on ${nodeIds}`;
    const known = this.#groups.get(key);
    if (known !== undefined) return known;
    const trusted = nodeIds && new Set(nodeIds);
    const members = (this.#byName.get(name) ?? []).filter(({ nodeId }) =>
      trusted?.has(nodeId) ?? true
    );
    let level = 0;
    while (members.some(({ id }) => this.#placed[level]?.has(id))) level++;
    const placed = this.#placed[level] ??= new Set();
    for (const { id } of members) placed.add(id);
    const layer = this.#layers.get(`names${level}`) ??
      this.#addLayer({ name: `names${level}` }, familiesOf(this.#network));
    const group = this.#add(key, layer, members);
    for (const element of members.flatMap((member) => this.#elementsOf(member, group))) {
      layer.elements.get(element[0].family)?.push(element);
    }
    return group;
  }

  #elementsOf(member: ProjectedEndpoint, { number }: AddressGroup): readonly AddressElement[] {
    const { subnet, subnet6 } = this.#network;
    return this.#memo.of(
      `${number} ${member.ip} ${member.mac} ${subnet} ${subnet6}`,
      () => addressesOf(this.#network, member).map((address) => [address, number]),
    );
  }

  #addLayer(which: Omit<Layer, "elements">, families: readonly IpFamily[]): Layer {
    const layer = { ...which, elements: new Map(families.map((family) => [family, []])) };
    this.#layers.set(layer.name, layer);
    return layer;
  }

  #add(key: string, layer: Layer, members: readonly ProjectedEndpoint[]): AddressGroup {
    const group = { layer, members, number: this.#numbers.add(key) };
    this.#groups.set(key, group);
    return group;
  }
}

function familiesOf({ subnet6 }: DesiredRules): readonly IpFamily[] {
  return subnet6 === undefined ? [4] : [4, 6];
}
