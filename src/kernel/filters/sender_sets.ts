/** The sets that the chains of `senders.ts` look up, from the grants of a host's networks. */
import { Cidr, IpAddress, type IpFamily } from "../../base/mod.ts";
import {
  type NftChain,
  type NftKey,
  type NftSet,
  type NftStatement,
  packetField,
} from "../../lib/netlink/mod.ts";
import { ipv6AddressOf, linkLocalOf, type Reach } from "../../protocol/mod.ts";
import { Memo } from "../access/mod.ts";
import { TUNNEL_VNI } from "../gateway/mod.ts";
import type { DesiredGrants, GrantedAddress } from "../round/mod.ts";
import {
  memberFields,
  MEMBERS,
  type RawField,
  REFUSED,
  senderChains,
  type SenderLookups,
  SOURCE4,
  SOURCE6,
  SOURCE_MAC,
} from "./senders.ts";

/** Maximum number of pairs of a member and a network whose refused frames are counted. Frames of further ones are dropped, too. */
const MAX_COUNTED = 4096;

const VNI = packetField.vxlanVni;
const LINK_LOCAL = IpAddress.parse("fe80::");

/** A network whose frames are checked. */
export interface GrantingNetwork {
  readonly vni: number;
  readonly grants: DesiredGrants;
  readonly answersEchoes?: true | undefined;
}

/** What only the host's own namespace has. */
export interface PlainPackets extends Pick<SenderLookups, "untracked"> {
  /** The outer addresses of the gateways that may use the plain tunnel. */
  readonly tunnelPeers: readonly string[];
}

/** What the check adds to the table. */
export interface SenderRules {
  readonly sets: readonly NftSet[];
  readonly chains: readonly NftChain[];
}

/** The sets that have elements for each address. */
const ADDRESS_SETS = ["senders4", "senders6", "macs", "owned4", "owned6", "owned_macs"] as const;
type AddressElements = Readonly<Record<typeof ADDRESS_SETS[number], readonly NftKey[]>>;

/** Counts the refused frames of each member on each network. The kernel adds the elements. */
export function refusedSet(family: IpFamily): NftSet {
  return { ...setOfFields(REFUSED, memberFields(family), []), maxElements: MAX_COUNTED };
}

/** A set that does not count, for the values of these fields. */
export function setOfFields(
  name: string,
  fields: readonly RawField[],
  elements: readonly NftKey[],
): NftSet {
  return { name, key: fields.map(({ type }) => type), typeOf: fields, counting: false, elements };
}

/** Plans the check for the hosts of one side. An element that stays is the same object in the next plan. */
export class SenderPlanner {
  readonly #side: Reach["side"];
  readonly #elements = new Memo<AddressElements>();
  readonly #members = new Memo<NftKey>();

  constructor(side: Reach["side"]) {
    this.#side = side;
  }

  /** @param family of the outer packets */
  plan(
    family: IpFamily,
    networks: readonly GrantingNetwork[],
    { tunnelPeers, untracked }: PlainPackets = { tunnelPeers: [], untracked: [] },
  ): SenderRules {
    const outerOf = this.#outerAddresses(family);
    const ofAddress: Record<keyof AddressElements, NftKey[]> = {
      senders4: [],
      senders6: [],
      macs: [],
      owned4: [],
      owned6: [],
      owned_macs: [],
    };
    const members = tunnelPeers.flatMap((address): NftKey[] => {
      const outer = outerOf({ side: "near", address });
      return outer === null ? [] : [[outer, TUNNEL_VNI]];
    });
    this.#elements.begin();
    this.#members.begin();
    for (const network of networks) {
      const { vni, grants: { subnet, subnet6, addresses }, answersEchoes } = network;
      const ofNetwork = `${vni} ${subnet} ${subnet6} ${answersEchoes}`;
      const hosts = new Map<string, IpAddress>();
      for (const one of addresses) {
        const outer = outerOf(one.sender);
        const from = outer && one.sender?.address;
        if (outer && from) hosts.set(from, outer);
        const elements = this.#elements.of(
          `${one.ip} ${one.mac} ${from} ${one.isStopped} ${ofNetwork}`,
          () => elementsOf(network, one, outer),
        );
        for (const name of ADDRESS_SETS) ofAddress[name].push(...elements[name]);
      }
      for (const [address, outer] of hosts) {
        members.push(this.#members.of(`${address} ${vni}`, () => [outer, vni]));
      }
    }
    const member = memberFields(family);
    const routes = prefixSets(
      "routes",
      member,
      networks.flatMap(({ vni, grants }) =>
        grants.prefixes.flatMap(({ prefix, sender }) => {
          const outer = outerOf(sender);
          return outer === null ? [] : [{ key: [outer, vni], prefix }];
        })
      ),
    );
    const subnets = prefixSets(
      "subnets",
      [VNI],
      networks.map(({ vni, grants }) => ({ key: [vni], prefix: grants.subnet })),
    );
    return {
      sets: [
        setOfFields(MEMBERS, member, members),
        setOfFields("senders4", [...member, SOURCE4], ofAddress.senders4),
        setOfFields("senders6", [...member, SOURCE6], ofAddress.senders6),
        setOfFields("macs", [...member, SOURCE_MAC], ofAddress.macs),
        setOfFields("owned4", [VNI, SOURCE4], ofAddress.owned4),
        setOfFields("owned6", [VNI, SOURCE6], ofAddress.owned6),
        setOfFields("owned_macs", [VNI, SOURCE_MAC], ofAddress.owned_macs),
        setOfFields(
          "with_echoes",
          [VNI],
          networks.flatMap((one) => one.answersEchoes ? [[one.vni]] : []),
        ),
        ...ipv6Sets(networks),
        refusedSet(family),
        ...[...routes, ...subnets].map(({ set }) => set),
      ],
      chains: senderChains(family, {
        routes: routes.map(lookupOf),
        subnets: subnets.map(lookupOf),
        untracked,
      }),
    };
  }

  /** Parses each address once. Null: it is on the other side, or its family would make the whole table fail. */
  #outerAddresses(family: IpFamily): (host: Reach | null) => IpAddress | null {
    const parsed = new Map<string, IpAddress>();
    return (host) => {
      if (host?.side !== this.#side) return null;
      const outer = parsed.get(host.address) ?? IpAddress.parse(host.address);
      parsed.set(host.address, outer);
      return outer.family === family ? outer : null;
    };
  }
}

function elementsOf(
  { vni, grants, answersEchoes }: GrantingNetwork,
  { ip, mac, isStopped }: GrantedAddress,
  outer: IpAddress | null,
): AddressElements {
  const ip4 = Number(IpAddress.parse(ip).value);
  const ip6 = ipv6AddressOf(grants, ip);
  const all6 = (ip6 === undefined ? [] : [ip6, linkLocalOf(mac)]).map((one) =>
    IpAddress.parse(one)
  );
  // A stopped endpoint has no forwarding entry. With multicast, the reply to its request would go to all hosts.
  const isEchoed = answersEchoes && !isStopped;
  return {
    senders4: outer === null ? [] : [[outer, vni, ip4]],
    senders6: outer === null ? [] : all6.map((one) => [outer, vni, one]),
    macs: outer === null || !isEchoed ? [] : [[outer, vni, mac]],
    owned4: [[vni, ip4]],
    owned6: all6.map((one) => [vni, one]),
    owned_macs: isEchoed ? [[vni, mac]] : [],
  };
}

/** The IPv4 prefixes of one length. */
interface PrefixSet {
  readonly set: NftSet;
  /** Matches if the frame's source lies in one of them. */
  readonly lookup: NftStatement;
}

const lookupOf = ({ lookup }: PrefixSet): NftStatement => lookup;

/** One hash set for each length. Unlike ranges, their elements change in place. */
function prefixSets(
  name: string,
  fields: readonly RawField[],
  entries: readonly { readonly key: NftKey; readonly prefix: string }[],
): readonly PrefixSet[] {
  const parsed = entries.map(({ key, prefix }) => ({ key, prefix: Cidr.parse(prefix) }));
  const byLength = Map.groupBy(parsed, ({ prefix }) => prefix.prefixLength);
  return [...byLength].sort(([one], [other]) => one - other).map(([length, all]) => {
    const elements = all.map(({ key, prefix }) => [...key, Number(prefix.address.value)]);
    const set = setOfFields(`${name}${length}`, [...fields, SOURCE4], elements);
    const mask = 2 ** 32 - 2 ** (32 - length);
    const source = length === 32 ? SOURCE4 : { ...SOURCE4, mask };
    return { set, lookup: { fields: [...fields, source], in: set.name } };
  });
}

function ipv6Sets(networks: readonly GrantingNetwork[]): readonly NftSet[] {
  const prefixes = networks.flatMap(({ vni, grants: { subnet6 } }) =>
    subnet6 === undefined ? [] : [{ vni, address: Cidr.parse(subnet6).address }]
  );
  const elements = prefixes.flatMap(({ vni, address }) => [[vni, address], [vni, LINK_LOCAL]]);
  return [
    setOfFields("with_ipv6", [VNI], prefixes.map(({ vni }) => [vni])),
    setOfFields("prefixes6", [VNI, SOURCE6], elements),
  ];
}
