/**
 * The part of the table that finds the rule for a connection. The chain `ends_…` maps both addresses to groups. The chain
 * `services_…` maps two groups and a port to a rule.
 *
 * Each pair of layers that a rule joins has a line in the first chain. The packet's mark and priority only hold the two
 * groups meanwhile. A rule has the same elements however many workloads its ends stand for.
 */
import type { ProjectedEndpoint } from "../../model/mod.ts";
import {
  encodeUtf8,
  type IpFamily,
  isSameJson,
  sha256,
  type Table,
  TableView,
} from "../../base/mod.ts";
import {
  conntrackTuple,
  type NftChain,
  type NftKey,
  type NftRule,
  type NftSet,
  type NftStatement,
  packetField,
} from "../../lib/netlink/mod.ts";
import type { DesiredRules } from "../round/mod.ts";
import {
  AddressGroups,
  GROUP_MEMBERS,
  type GroupMember,
  type GroupTerms,
  groupTermsOf,
  type Layer,
} from "./groups.ts";
import { Memo } from "../access/mod.ts";
import { Numbers } from "./numbers.ts";
import { SERVICE_MAPS, serviceFieldsOf, type ServiceMap, servicesOf } from "./services.ts";

/** The direction whose packets are taken for those of the client. */
export type Direction = "original" | "reply";

/** Maps and chains for one state of a network. */
export interface Lookups {
  readonly sets: readonly NftSet[];
  /** `ends_DIRECTION` jumps to `allowed_DIRECTION` with the rule's number in the packet's mark, or returns. */
  readonly chains: readonly NftChain[];
  /** The id of each rule, by its number. */
  readonly ruleIds: ReadonlyMap<number, string>;
  /** A digest of the rules and of the endpoints that they name, in 32 bits. */
  readonly digest: number;
}

const { metaMark, metaPriority } = packetField;

const SIDES = {
  from: { holder: metaMark, address: "source" },
  to: { holder: metaPriority, address: "destination" },
} as const;
type Side = keyof typeof SIDES;
type LayerPair = Readonly<Record<Side, Layer | null>>;

const FAMILIES: readonly IpFamily[] = [4, 6];

/** An element of one of the maps that lead to rules. */
interface ServiceElement {
  readonly map: ServiceMap;
  /** Its key as a text. Two rules can have the same. */
  readonly name: string;
  readonly element: NftKey;
}

/** What the plans of one network keep for the next. It changes no result. */
export class ElementMemos {
  readonly members: TableView<ProjectedEndpoint, GroupMember, GroupTerms> = new TableView(
    GROUP_MEMBERS,
  );
  readonly services = new Memo<readonly ServiceElement[]>();
  last: {
    /** All that the lookups follow from, beside the members. */
    readonly inputs: readonly unknown[];
    readonly terms: GroupTerms;
    readonly members: Table<GroupMember>;
    readonly lookups: Lookups;
  } | null = null;
}

/** The members of a group as they go into the digest. */
const memberTexts = new WeakMap<readonly GroupMember[], string>();

/** Plans them. It does not look at the kernel. */
export function planLookups(network: DesiredRules, memos = new ElementMemos()): Lookups {
  const inputs = [network.rules, network.subnet, network.subnet6];
  const last = isSameJson(inputs, memos.last?.inputs) ? memos.last : null;
  const terms = last?.terms ?? groupTermsOf(network);
  const members = memos.members.of(network.endpoints, terms);
  const lookups = last?.members === members ? last.lookups : planAll(network, members, memos);
  memos.last = { inputs, terms, members, lookups };
  return lookups;
}

function planAll(
  network: DesiredRules,
  named: Table<GroupMember>,
  { services }: ElementMemos,
): Lookups {
  services.begin();
  const groups = { from: new AddressGroups(network, named), to: new AddressGroups(network, named) };
  const numbers = new Numbers();
  const ruleIds = new Map<number, string>();
  const pairs = new Map<string, LayerPair>();
  const elements = new Map(SERVICE_MAPS.map((map) => [map, new Map<string, NftKey>()]));
  for (const rule of network.rules) {
    const from = groups.from.of(rule.from, rule.nodeIds);
    const to = groups.to.of(rule.to, rule.nodeIds);
    const number = numbers.add(rule.id);
    ruleIds.set(number, rule.id);
    pairs.set(`${from.layer?.name} ${to.layer?.name}`, { from: from.layer, to: to.layer });
    const ends = [from.number, to.number];
    const own = services.of(
      `${ends} ${number} ${rule.protocol} ${JSON.stringify(rule.ports)}`,
      () =>
        servicesOf(rule).map(({ map, values }) => (
          { map, name: `${ends} ${values}`, element: [...ends, ...values, number] }
        )),
    );
    for (const { map, name, element } of own) {
      const ofMap = elements.get(map);
      if (!ofMap?.has(name)) ofMap?.set(name, element);
    }
  }
  const used = [...elements].filter(([, { size }]) => size > 0);
  const members = [...groups.from.all, ...groups.to.all].map((group) =>
    memberTexts.getOrInsertComputed(
      group.members,
      (all) => JSON.stringify(all.map(({ id, ip, mac }) => [id, ip, mac])),
    )
  );
  const head = JSON.stringify([network.rules, network.subnet6]).slice(0, -1);
  const digest = sha256(encodeUtf8(`${head},[${members.join()}]]`));
  return {
    sets: [
      ...layerMaps("from", groups.from),
      ...layerMaps("to", groups.to),
      ...used.map(([{ name, key }, ofMap]): NftSet => ({
        name,
        key: [metaMark.type, metaPriority.type, ...key],
        data: [metaMark.type],
        counting: false,
        elements: [...ofMap.values()],
      })),
    ],
    chains: (["original", "reply"] as const).flatMap((direction) => [
      {
        name: `ends_${direction}`,
        rules: [...pairs.values()].flatMap((pair) => findEnds(direction, pair)),
      },
      { name: `services_${direction}`, rules: used.map(([map]) => findRule(direction, map)) },
    ]),
    ruleIds,
    digest: new DataView(digest.buffer).getUint32(0),
  };
}

function mapName(side: Side, { name }: Layer, family: IpFamily): string {
  return `${side}_${name}_ip${family}`;
}

function layerMaps(side: Side, { layers }: AddressGroups): readonly NftSet[] {
  return layers.flatMap((layer) =>
    [...layer.elements].map(([family, elements]): NftSet => ({
      name: mapName(side, layer, family),
      key: [family === 4 ? "ipv4_addr" : "ipv6_addr"],
      data: [SIDES[side].holder.type],
      counting: false,
      elements,
      // Two subnets that are written differently may be the same.
      ...(layer.mask === undefined && { isDistinct: true }),
    }))
  );
}

function findEnds(direction: Direction, pair: LayerPair): readonly NftRule[] {
  const findGroup = (side: Side, family: IpFamily): NftStatement => {
    const [layer, { holder, address }] = [pair[side], SIDES[side]];
    if (layer === null) return { set: holder, to: 0 };
    const field = { ...conntrackTuple(direction)[address][family], mask: layer.mask };
    return { set: holder, to: { fields: [field], map: mapName(side, layer, family) } };
  };
  const layers = [pair.from, pair.to].filter((layer) => layer !== null);
  const families = FAMILIES.filter((family) => layers.every((one) => one.elements.has(family)));
  // From every address to every address, one line serves both families.
  return families.slice(0, layers.length === 0 ? 1 : undefined).map((family) => [
    findGroup("from", family),
    findGroup("to", family),
    { jump: `services_${direction}` },
  ]);
}

function findRule(direction: Direction, map: ServiceMap): NftRule {
  const { port } = conntrackTuple(direction);
  const fields = [metaMark, metaPriority, ...serviceFieldsOf(map, port)];
  return [{ set: metaMark, to: { fields, map: map.name } }, { jump: `allowed_${direction}` }];
}
