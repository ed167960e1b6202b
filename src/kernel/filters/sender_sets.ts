/** The sets that the chains of `senders.ts` look up, from the grants of a host's networks. */
import { Cidr, IpAddress, type IpFamily, joinLists } from "../../base/mod.ts";
import {
  type NftChain,
  type NftKey,
  type NftSet,
  type NftStatement,
  packetField,
} from "../../lib/netlink/mod.ts";
import { type Reach, subnetsOf } from "../../protocol/mod.ts";
import { Memo } from "../access/mod.ts";
import { TUNNEL_VNI } from "../gateway/mod.ts";
import {
  type GrantingNetwork,
  NetworkElements,
  type OuterOf,
  type PlannedElements,
} from "./sender_elements.ts";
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
  readonly #networks = new Memo<NetworkElements>();
  readonly #outers = new Memo<IpAddress>();
  readonly #chains = new Memo<readonly NftChain[]>();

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
    const tunnel = tunnelPeers.flatMap((address): NftKey[] => {
      const outer = outerOf({ side: "near", address });
      return outer === null ? [] : [[outer, TUNNEL_VNI]];
    });
    this.#networks.begin();
    const planned = networks.map((network) => {
      const { vni, grants: { subnet, subnet6 }, answersEchoes } = network;
      const key = `${family} ${vni} ${subnet} ${subnet6} ${answersEchoes}`;
      return this.#networks.of(key, () => new NetworkElements()).plan(network, outerOf);
    });
    const all = (name: keyof PlannedElements): readonly NftKey[] =>
      joinLists(planned.map((one) => one[name]));
    // No two endpoints of a network share an address.
    const ofAddresses = (name: keyof PlannedElements, fields: readonly RawField[]): NftSet => (
      { ...setOfFields(name, fields, all(name)), isDistinct: true }
    );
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
      networks.flatMap(({ vni, grants }) =>
        subnetsOf(grants).map((prefix) => ({ key: [vni], prefix }))
      ),
    );
    const lookups = { routes: routes.map(lookupOf), subnets: subnets.map(lookupOf), untracked };
    this.#chains.begin();
    return {
      sets: [
        setOfFields(MEMBERS, member, tunnel.concat(all("members"))),
        ofAddresses("senders4", [...member, SOURCE4]),
        ofAddresses("senders6", [...member, SOURCE6]),
        ofAddresses("macs", [...member, SOURCE_MAC]),
        ofAddresses("owned4", [VNI, SOURCE4]),
        ofAddresses("owned6", [VNI, SOURCE6]),
        ofAddresses("owned_macs", [VNI, SOURCE_MAC]),
        setOfFields(
          "with_echoes",
          [VNI],
          networks.flatMap((one) => one.answersEchoes ? [[one.vni]] : []),
        ),
        ...ipv6Sets(networks),
        refusedSet(family),
        ...[...routes, ...subnets].map(({ set }) => set),
      ],
      chains: this.#chains.of(
        JSON.stringify([family, lookups]),
        () => senderChains(family, lookups),
      ),
    };
  }

  /** Parses each address once. Null: it is on the other side, or its family would make the whole table fail. */
  #outerAddresses(family: IpFamily): OuterOf {
    this.#outers.begin();
    return (host) => {
      if (host?.side !== this.#side) return null;
      const outer = this.#outers.of(host.address, () => IpAddress.parse(host.address));
      return outer.family === family ? outer : null;
    };
  }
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
