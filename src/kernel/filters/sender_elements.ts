/** The elements that one network's grants give to the sets of `sender_sets.ts`. A host can have tens of thousands. */
import { IpAddress } from "../../base/mod.ts";
import type { NftKey } from "../../lib/netlink/mod.ts";
import { ipv6AddressOf, linkLocalOf, type Reach } from "../../protocol/mod.ts";
import type { DesiredGrants, GrantedAddress } from "../round/mod.ts";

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

/** The elements of one address, and what they were made from. */
interface AddressElements extends Readonly<Record<AddressSet, readonly NftKey[]>> {
  readonly granted: GrantedAddress;
  readonly outer: IpAddress | null;
}

/** No elements. */
export const NONE: readonly NftKey[] = [];

/** Plans for a network of which only the granted addresses change. An element that stays is the same object in the next plan. */
export class NetworkElements {
  #last: { readonly grants: DesiredGrants; readonly planned: PlannedElements } | null = null;
  #byIp = new Map<string, AddressElements>();
  #members = new Map<string, NftKey>();

  plan(network: GrantingNetwork, outerOf: OuterOf): PlannedElements {
    const { vni, grants, answersEchoes } = network;
    if (this.#last?.grants === grants) return this.#last.planned;
    const byIp = new Map<string, AddressElements>();
    const members = new Map<string, NftKey>();
    const all = grants.addresses.map((one) => {
      const before = this.#byIp.get(one.ip);
      const elements = before !== undefined && isSameGrant(before.granted, one)
        ? before
        : elementsOf(network, one, outerOf(one.sender));
      byIp.set(one.ip, elements);
      return elements;
    });
    for (const { granted: { sender }, outer } of all) {
      if (outer === null || sender === null || members.has(sender.address)) continue;
      members.set(sender.address, this.#members.get(sender.address) ?? [outer, vni]);
    }
    const collect = (name: AddressSet): readonly NftKey[] => {
      const keys: NftKey[] = [];
      for (const elements of all) for (const key of elements[name]) keys.push(key);
      return keys;
    };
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
    this.#byIp = byIp;
    this.#members = members;
    return planned;
  }
}

function isSameGrant(one: GrantedAddress, other: GrantedAddress): boolean {
  return one.mac === other.mac && one.isStopped === other.isStopped &&
    one.sender?.address === other.sender?.address && one.sender?.side === other.sender?.side;
}

function elementsOf(
  { vni, grants, answersEchoes }: GrantingNetwork,
  granted: GrantedAddress,
  outer: IpAddress | null,
): AddressElements {
  const { ip, mac, isStopped } = granted;
  const ip4 = Number(IpAddress.parse(ip).value);
  const ip6 = ipv6AddressOf(grants, ip);
  const all6 = ip6 === undefined
    ? null
    : [ip6, linkLocalOf(mac)].map((one) => IpAddress.parse(one));
  // A stopped endpoint has no forwarding entry. With multicast, the reply to its request would go to all hosts.
  const isEchoed = answersEchoes && !isStopped;
  return {
    granted,
    outer,
    senders4: outer === null ? NONE : [[outer, vni, ip4]],
    senders6: outer === null || all6 === null ? NONE : all6.map((one) => [outer, vni, one]),
    macs: outer === null || !isEchoed ? NONE : [[outer, vni, mac]],
    owned4: [[vni, ip4]],
    owned6: all6?.map((one) => [vni, one]) ?? NONE,
    owned_macs: isEchoed ? [[vni, mac]] : NONE,
  };
}
