/**
 * The table by which the carrier's packets to some hosts leave from a different address or port than the usual one. A
 * VXLAN device has one source for all its entries. The table exists only while a path needs it.
 *
 * It keeps no state. It changes a packet before conntrack sees it on the way out, and after all filters on the way in.
 * So a firewall of the host sees the flow that is on the wire.
 */
import { IpAddress } from "../../base/mod.ts";
import {
  Connection,
  deleteNftTable,
  dumpNftElements,
  hasNftTable,
  isOfFamily,
  NetlinkError,
  type NftKey,
  type NftRule,
  type NftSet,
  type NftTable,
  packetField,
} from "../../lib/netlink/mod.ts";
import type { FlowSource } from "../../lib/paths/mod.ts";
import { CARRIER_PORT, CARRIER_VNI } from "../../protocol/mod.ts";
import { HOOKS, type Host } from "../access/mod.ts";
import { IPPROTO_UDP } from "../ipsec/mod.ts";

/** Its family and name. It is in the host's namespace. */
export const SOURCE_TABLE = { family: "inet", name: "agent_carrier" } as const;

/** What the table has. */
export interface CarrierSources {
  /** By the node index of the host that gets the frames. None is null. */
  readonly sources: ReadonlyMap<number, FlowSource>;
  /** The spare ports at which the carrier takes packets. */
  readonly ports: ReadonlySet<number>;
}

const { l4proto, udpSport, thDport, vxlanVni, ipSaddr, ip6Saddr } = packetField;

/** The end of the frame's destination MAC address, behind the headers of UDP and VXLAN: see `carrierMacOf`. */
const HOP = { type: "integer16", from: "transport", offset: 20 } as const;
/** The flags of VXLAN: RFC 7348, section 5. */
const VXLAN_FLAGS = { type: "integer16", from: "transport", offset: 8 } as const;

const MAPS = [
  { name: "from4", field: ipSaddr, only: [isOfFamily(4)] },
  { name: "from6", field: ip6Saddr, only: [isOfFamily(6)] },
  { name: "from_port", field: udpSport, only: [] },
] as const;

const SPARE: NftSet = { name: "spare", key: ["inet_service"], counting: false, elements: [] };

/** Null if nothing needs it. Pure. */
export function sourceTable({ sources, ports }: CarrierSources): NftTable | null {
  if (sources.size + ports.size === 0) return null;
  const elements = Map.groupBy(
    [...sources].flatMap(([index, source]): NftKey[] =>
      source === null
        ? []
        : [[index, typeof source === "string" ? IpAddress.parse(source) : source]]
    ),
    ([, source]) => source instanceof IpAddress ? `from${source.family}` : "from_port",
  );
  const isUdp = { field: l4proto, is: IPPROTO_UDP };
  const isFrame: NftRule = [{ field: VXLAN_FLAGS, is: 0x0800 }, {
    field: vxlanVni,
    is: CARRIER_VNI,
  }];
  const outward = MAPS.map(({ name, field, only }): NftRule => [
    ...only,
    isUdp,
    { field: udpSport, is: CARRIER_PORT },
    ...isFrame,
    { rewrite: field, to: { fields: [HOP], map: name } },
  ]);
  const inward: NftRule = [
    isUdp,
    { fields: [thDport], in: SPARE.name },
    ...isFrame,
    { rewrite: thDport, to: CARRIER_PORT },
  ];
  return {
    ...SOURCE_TABLE,
    sets: [
      ...MAPS.map((map) => ({ ...mapOf(map), elements: elements.get(map.name) ?? [] })),
      { ...SPARE, elements: [...ports].map((port) => [port]) },
    ],
    chains: [
      { ...HOOKS.host.carrierOut, rules: outward },
      { ...HOOKS.host.carrierIn, rules: [inward] },
    ],
  };
}

/** What the kernel has. @throws {NetlinkError} */
export function readSources(connection: Connection): CarrierSources {
  const isThere = hasNftTable(connection, SOURCE_TABLE);
  const keysOf = (set: NftSet): readonly NftKey[] => {
    try {
      return isThere
        ? connection.dump(dumpNftElements(SOURCE_TABLE, set)).flat().map(({ key }) => key)
        : [];
    } catch (error) {
      if (error instanceof NetlinkError && error.code === "ENOENT") return [];
      throw error;
    }
  };
  const sources = MAPS.flatMap((map) => keysOf(mapOf(map))).map(([index, source]) =>
    [Number(index), typeof source === "number" ? source : `${source}`] as const
  );
  return { sources: new Map(sources), ports: new Set(keysOf(SPARE).map(([port]) => Number(port))) };
}

/** Deletes it, if it is there. @throws {NetlinkError} */
export function deleteSourceTable(host: Host): void {
  using opened = new DisposableStack();
  const namespace = opened.adopt(host.openHostNamespace(), (one) => one.close());
  const nft = opened.adopt(new Connection(host.openNftTransport(namespace)), (one) => one.close());
  if (hasNftTable(nft, SOURCE_TABLE)) nft.transact([deleteNftTable(SOURCE_TABLE)]);
}

function mapOf({ name, field }: (typeof MAPS)[number]): NftSet {
  const types = { key: [HOP.type], typeOf: [HOP], data: [field.type], dataTypeOf: field };
  return { name, ...types, counting: false, elements: [] };
}
