/** The elements that one network's grants give to the sets of `sender_sets.ts`. A host can have tens of thousands. */
import { grouping, IpAddress, type Table, TableView, walk } from "../../base/mod.ts";
import type { NftKey } from "../../lib/netlink/mod.ts";
import { ipv6AddressOf, linkLocalOf, type Reach } from "../../protocol/mod.ts";
import type { DesiredGrants, GrantedAddress, GrantedHost } from "../round/mod.ts";

/** A network whose frames are checked. */
export interface GrantingNetwork {
  readonly vni: number;
  readonly grants: DesiredGrants;
  readonly answersEchoes?: true | undefined;
}

/** The outer address of a host; null: its packets do not come to this table. */
export type OuterOf = (host: Reach | null) => IpAddress | null;

/** The sets that have elements for each address. */
type AddressSet = "senders4" | "senders6" | "macs" | "owned4" | "owned6" | "owned_macs";

/** The elements of one network, by their set. */
export type PlannedElements = Readonly<Record<AddressSet | "members", readonly NftKey[]>>;

/** No elements. */
export const NONE: readonly NftKey[] = [];

const BY_SENDER = grouping<GrantedAddress>(({ sender }) => sender === null ? [] : [sender.nodeId]);

/** The other hosts that may send on a network. */
export function sendersOf({ addresses }: DesiredGrants): readonly GrantedHost[] {
  return walk(BY_SENDER.all(addresses)).flatMap(({ items }) => items[0]?.sender ?? []);
}

/** Plans for a network of which only the granted addresses change. An element that stays is the same object in the next plan. */
export class NetworkElements {
  readonly #views = new Map<AddressSet, TableView<GrantedAddress, NftKey, OuterOf>>();
  #last: { readonly grants: DesiredGrants; readonly planned: PlannedElements } | null = null;
  #members = new Map<string, NftKey>();

  plan(network: GrantingNetwork, outerOf: OuterOf): PlannedElements {
    const { vni, grants, answersEchoes } = network;
    if (this.#last?.grants === grants) return this.#last.planned;
    const members = new Map<string, NftKey>();
    for (const sender of sendersOf(grants)) {
      const outer = outerOf(sender);
      if (outer === null) continue;
      members.set(sender.address, this.#members.get(sender.address) ?? [outer, vni]);
    }
    const collect = (name: AddressSet): readonly NftKey[] =>
      walk(this.#viewOf(name, network, grants.addresses, outerOf));
    const hasIpv6 = grants.subnet6 !== undefined;
    const planned = {
      members: [...members.values()],
      senders4: collect("senders4"),
      senders6: hasIpv6 ? collect("senders6") : NONE,
      macs: answersEchoes ? collect("macs") : NONE,
      owned4: collect("owned4"),
      owned6: hasIpv6 ? collect("owned6") : NONE,
      owned_macs: answersEchoes ? collect("owned_macs") : NONE,
    };
    this.#last = { grants, planned };
    this.#members = members;
    return planned;
  }

  #viewOf(
    name: AddressSet,
    { vni, grants: { subnet, subnet6 } }: GrantingNetwork,
    addresses: Table<GrantedAddress>,
    outerOf: OuterOf,
  ): Table<NftKey> {
    const view = this.#views.get(name) ?? elementsView(name, vni, { subnet, subnet6 });
    this.#views.set(name, view);
    return view.of(addresses, outerOf);
  }
}

type Subnets = Pick<DesiredGrants, "subnet" | "subnet6">;

const ipv4Of = ({ ip }: GrantedAddress): NftKey => [Number(IpAddress.parse(ip).value)];

function ipv6Of({ ip, mac }: GrantedAddress, subnets: Subnets): NftKey {
  const ip6 = ipv6AddressOf(subnets, ip);
  return ip6 === undefined ? [] : [ip6, linkLocalOf(mac)].map((one) => IpAddress.parse(one));
}

/** A stopped endpoint has no forwarding entry. With multicast, the reply to its request would go to all hosts. */
const echoedMacOf = ({ mac, isStopped }: GrantedAddress): NftKey => isStopped ? [] : [mac];

/** The sources that each set has of an address, and whether it binds them to the outer address of their sender. */
const SETS: Readonly<
  Record<AddressSet, readonly [(one: GrantedAddress, subnets: Subnets) => NftKey, isBound: boolean]>
> = {
  senders4: [ipv4Of, true],
  senders6: [ipv6Of, true],
  macs: [echoedMacOf, true],
  owned4: [ipv4Of, false],
  owned6: [ipv6Of, false],
  owned_macs: [echoedMacOf, false],
};

function elementsView(
  name: AddressSet,
  vni: number,
  subnets: Subnets,
): TableView<GrantedAddress, NftKey, OuterOf> {
  const [sourcesOf, isBound] = SETS[name];
  return new TableView<GrantedAddress, NftKey, OuterOf>({
    show(granted, outerOf) {
      if (!isBound) return sourcesOf(granted, subnets).map((source) => [vni, source]);
      const outer = outerOf(granted.sender);
      return outer === null ? NONE : sourcesOf(granted, subnets).map((one) => [outer, vni, one]);
    },
    // Each plan has a function of its own, and all give the same results.
    staleIn: () => [],
  });
}
