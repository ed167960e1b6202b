/**
 * Maps from addresses to groups. A group is what one end of a rule stands for, such as the workloads with an alias.
 *
 * An address can be in several groups, and a map has one value for it. So groups lie in layers, within which none share an
 * address, and each layer has a map. Subnets of one length are a layer, whose map is asked with the masked address. Names
 * and hosts go to the first layer in which their addresses are free. Most networks need one or two layers.
 */
import {
  Cidr,
  differingKeys,
  grouping,
  type Id,
  IpAddress,
  type IpFamily,
  type Table,
  type ViewRule,
  walk,
} from "../../base/mod.ts";
import { netmask } from "../../lib/netlink/mod.ts";
import type { ProjectedEndpoint, RuleEnd } from "../../model/mod.ts";
import { hostRuleNamesOf, ipv6AddressOf, linkLocalOf, ruleNamesOf } from "../../protocol/mod.ts";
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
  readonly members: readonly GroupMember[];
}

/** An endpoint that some rule names. */
export interface GroupMember extends Pick<ProjectedEndpoint, "id" | "ip" | "mac"> {
  readonly addresses: readonly IpAddress[];
  /** The keys of its groups. */
  readonly groups: readonly string[];
}

/** What decides the groups of an endpoint. */
export interface GroupTerms extends Pick<DesiredRules, "subnet" | "subnet6"> {
  /** The groups of each name. Null: the name counts on all hosts. */
  readonly byName: ReadonlyMap<string, Readonly<Record<string, readonly Id[] | null>>>;
}

/** The view of the endpoints that rules name. */
export const GROUP_MEMBERS: ViewRule<ProjectedEndpoint, GroupMember, GroupTerms> = {
  show(endpoint, terms) {
    const { id, ip, mac, nodeId } = endpoint;
    const groups = namesOf(endpoint).flatMap((name) =>
      Object.entries(terms.byName.get(name) ?? {}).flatMap(([key, nodeIds]) =>
        nodeIds?.includes(nodeId) ?? true ? key : []
      )
    );
    if (groups.length === 0) return [];
    return [{ id, ip, mac, addresses: addressesOf(terms, endpoint), groups }];
  },
  staleIn: (_, before, now) =>
    before.subnet === now.subnet && before.subnet6 === now.subnet6 &&
      differingKeys(before.byName, now.byName).length === 0
      ? []
      : null,
};

const BY_GROUP = grouping<GroupMember>(({ groups }) => groups);
const BY_OVERLAP = grouping<GroupMember>(({ groups }) =>
  groups.length > 1 ? [groups.join("\n")] : []
);

/** The elements of a member, or of all members of a group, by the number of the group. So they stay the same objects. */
const madeElements = new WeakMap<object, Map<number, readonly AddressElement[]>>();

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
  return endpoint.isHost
    ? [hostName(endpoint.nodeId), ...hostRuleNamesOf(endpoint)]
    : ruleNamesOf(endpoint);
}

/** No workload can have a name with a colon. */
function hostName(nodeId: Id): string {
  return `host:${nodeId}`;
}

function groupKey(name: string, nodeIds: readonly Id[] | undefined): string {
  return nodeIds === undefined ? name : `${name} on ${nodeIds}`;
}

/** The names and hosts that the rules of a network have as ends. */
export function groupTermsOf({ rules, subnet, subnet6 }: DesiredRules): GroupTerms {
  const byName = new Map<string, Record<string, readonly Id[] | null>>();
  const add = (name: string, nodeIds: readonly Id[] | undefined): void => {
    byName.set(name, { ...byName.get(name), [groupKey(name, nodeIds)]: nodeIds ?? null });
  };
  for (const { from, to, nodeIds } of rules) {
    for (const end of [from, to]) {
      if (end.kind === "name") add(end.name, nodeIds);
      if (end.kind === "host") add(hostName(end.nodeId), undefined);
    }
  }
  return { subnet, subnet6, byName };
}

/** The groups on one side of a network's rules: the sources, or the destinations. */
export class AddressGroups {
  readonly #network: DesiredRules;
  readonly #members: Table<GroupMember>;
  /** The groups with which each shares an endpoint. */
  readonly #overlaps = new Map<string, Set<string>>();
  readonly #groups = new Map<string, AddressGroup>();
  readonly #numbers = new Numbers();
  readonly #layers = new Map<string, Layer>();
  /** The place of each group of names among their layers. */
  readonly #levels = new Map<string, number>();

  constructor(network: DesiredRules, members: Table<GroupMember>) {
    this.#network = network;
    this.#members = members;
    for (const { id } of walk(BY_OVERLAP.all(members))) {
      const keys = id.split("\n");
      for (const key of keys) {
        const others = this.#overlaps.getOrInsertComputed(key, () => new Set());
        for (const other of keys) others.add(other);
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
    const key = groupKey(name, nodeIds);
    const known = this.#groups.get(key);
    if (known !== undefined) return known;
    const members = BY_GROUP.of(this.#members, key);
    const taken = new Set(this.#overlaps.get(key)?.values().map((one) => this.#levels.get(one)));
    let level = 0;
    while (taken.has(level)) level++;
    this.#levels.set(key, level);
    const layer = this.#layers.get(`names${level}`) ??
      this.#addLayer({ name: `names${level}` }, familiesOf(this.#network));
    const group = this.#add(key, layer, members);
    for (const element of elementsOf(group)) {
      layer.elements.get(element[0].family)?.push(element);
    }
    return group;
  }

  #addLayer(which: Omit<Layer, "elements">, families: readonly IpFamily[]): Layer {
    const layer = { ...which, elements: new Map(families.map((family) => [family, []])) };
    this.#layers.set(layer.name, layer);
    return layer;
  }

  #add(key: string, layer: Layer, members: readonly GroupMember[]): AddressGroup {
    const group = { layer, members, number: this.#numbers.add(key) };
    this.#groups.set(key, group);
    return group;
  }
}

function elementsOf({ members, number }: AddressGroup): readonly AddressElement[] {
  const once = (of: object, make: () => readonly AddressElement[]): readonly AddressElement[] =>
    madeElements.getOrInsertComputed(of, () => new Map()).getOrInsertComputed(number, make);
  return members.length === 0
    ? []
    : once(members, () =>
      members.flatMap((one) =>
        once(one, () =>
          one.addresses.map((address) => [address, number]))
      ));
}

function familiesOf({ subnet6 }: DesiredRules): readonly IpFamily[] {
  return subnet6 === undefined ? [4] : [4, 6];
}
