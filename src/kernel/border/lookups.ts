/**
 * The sets that find the rule for a connection across the border. All are hash tables, so the number of rules costs a packet
 * nothing. Only the packet's priority holds a group meanwhile: the marks belong to the gateway's tunnels, and on the host to
 * other programs.
 *
 * | name                  | key                                    | gives                                   |
 * |-----------------------|----------------------------------------|-----------------------------------------|
 * | `egress_groups0_ip4`  | workload                               | its first group; the next map, the next |
 * | `resolved0_ip4`       | workload, address                      | the group of a name, in the same way    |
 * | `egress_any_ports`    | group, protocol, port                  | the verdict                             |
 * | `egress_ip4_24_ports` | group, masked address, protocol, port  | the verdict                             |
 * | `…_ports_counted`     | the same, asked only for first packets | the counts of rules                     |
 *
 * The table also stands on the host, where a saved ruleset has to load again. `nft` reads no mask in the key of a map, and a
 * port of conntrack only behind the packet's protocol. That is why no map leads to a rule, as it does within a network.
 */
import { Cidr, type Id, type IpAddress, type IpFamily } from "../../base/mod.ts";
import {
  conntrackStatus,
  conntrackTuple,
  IPPROTO,
  netmask,
  type NftChain,
  type NftElement,
  type NftField,
  type NftKey,
  type NftRule,
  type NftSet,
  type NftSetId,
  type NftValue,
  packetField,
} from "../../lib/netlink/mod.ts";
import type { BorderDirection } from "../../model/mod.ts";
import {
  BORDER_DIRECTIONS,
  coversName,
  notPublic,
  notPublicPorts,
  PUBLIC,
} from "../../protocol/mod.ts";
import { Numbers, serviceFieldsOf, type ServiceMap, servicesOf } from "../rules/mod.ts";
import type { BorderPolicy, DesiredBorder, GuardedWorkload, Permit } from "../round/mod.ts";

const IS_CONFIRMED = { field: packetField.ctStatus, hasAnyOf: conntrackStatus.confirmed };
/** A packet that does not open its connection matches one of these: it is neither `IS_FIRST` nor `IS_REOPENING`. */
const IS_LATER: readonly NftRule[] = [
  [IS_CONFIRMED, { field: packetField.l4proto, is: IPPROTO.tcp }, {
    field: { ...packetField.tcpFlags, mask: 0x12 },
    isNot: 0x02,
  }],
  [IS_CONFIRMED, { field: packetField.l4proto, isNot: IPPROTO.tcp }],
  [IS_CONFIRMED, { field: { ...packetField.ctStatus, mask: conntrackStatus.assured }, is: 0 }],
];

/** An address by which a table knows a workload. No other workload that is denied anything can send with it. */
export interface Subject extends Readonly<Record<BorderDirection, BorderPolicy | null>> {
  readonly workload: GuardedWorkload;
  readonly address: IpAddress;
  /** The networks whose bans hold for it. */
  readonly bannedBy?: readonly Id[] | undefined;
}

/** An element, and the map that it belongs into. */
export interface MapElement {
  readonly map: NftSetId;
  readonly element: NftKey;
}

const { metaPriority } = packetField;
const [ORIGINAL, REPLY] = [conntrackTuple("original"), conntrackTuple("reply")];
const ANSWERING_PORT: NftField = {
  type: "inet_service",
  from: "ct",
  key: "PROTO_SRC",
  direction: "reply",
};

/** Where conntrack has the two ends and the server's port. A published port is judged as the workload has it. */
export const ENDS = {
  egress: { inner: ORIGINAL.source, outer: ORIGINAL.destination, port: ORIGINAL.port },
  ingress: { inner: REPLY.source, outer: ORIGINAL.source, port: ANSWERING_PORT },
} as const;

/** Gives the priority back, which would choose a queue. */
export const CLEAR = { set: metaPriority, to: 0 } as const;

interface GroupMap extends NftSetId {
  readonly direction: BorderDirection;
  readonly rule: NftRule;
  /** By their keys as text. */
  readonly elements: Map<string, NftKey>;
}

interface PermitSet extends NftSetId {
  readonly direction: BorderDirection;
  /** The outside addresses for which it is asked. */
  readonly reach: "any" | "prefix" | "public";
  readonly fields: readonly NftField[];
  /** Those of its ports. */
  readonly protocols: Set<NftValue>;
  /** By their keys as text. Of two rules that allow the same, the first counts it. */
  readonly elements: Map<string, { readonly key: NftKey; readonly permit: Permit }>;
}

/** The map from a workload and an address to one of the names that have led there. */
export function resolvedMap(family: IpFamily, place: number): NftSetId {
  const address = `ipv${family}_addr` as const;
  return {
    name: `resolved${place}_ip${family}`,
    key: [address, address],
    data: [metaPriority.type],
  };
}

/** The sets for some subjects. The chain `find_DIRECTION` accepts a packet, or returns. */
export class BorderLookups {
  /** The pattern of each group of a name, by its number. */
  readonly patterns = new Map<number, string>();
  readonly #groups: DesiredBorder["groups"];
  readonly #maps = new Map<string, GroupMap>();
  readonly #sets = new Map<string, PermitSet>();
  readonly #numbers = new Numbers();
  readonly #numbered = new Map<string, number>();

  constructor(groups: DesiredBorder["groups"], subjects: readonly Subject[]) {
    this.#groups = groups;
    for (const direction of BORDER_DIRECTIONS) {
      for (const { address, [direction]: policy } of subjects) {
        policy?.groups.forEach((key, place) => {
          const name = `${direction}_groups${place}_ip${address.family}`;
          const group = this.#numbered.get(key) ?? this.#addGroup(direction, key);
          this.#mapOf(name, direction, [ENDS[direction].inner[address.family]]).elements.set(
            `${address}`,
            [address, group],
          );
        });
      }
    }
  }

  get sets(): readonly NftSet[] {
    const maps = [...this.#maps.values()].map(({ name, key, elements }): NftSet => (
      { name, key, data: [metaPriority.type], counting: false, elements: [...elements.values()] }
    ));
    return maps.concat([...this.#sets.values()].flatMap((set) => {
      const elements = [...set.elements.values()].map(({ key }) => key);
      return [{ name: set.name, key: set.key, counting: false, elements }, {
        ...counterOf(set),
        counting: true,
        elements,
      }];
    }));
  }

  /** It rises when an address gets more names than any before. The table then needs a new map, and a rule for it. */
  get mapCount(): number {
    return this.#maps.size;
  }

  /**
   * `proxies` are sources that stand in for a client. No prefix covers them, because it would cover every such client.
   * `lans` are the prefixes of the host's links. They are not public, whatever their addresses.
   *
   * @param onAllowed for each packet that a rule allows
   */
  chains(
    direction: BorderDirection,
    { proxies, lans = [] }: { readonly proxies: readonly Cidr[]; readonly lans?: readonly Cidr[] },
    onAllowed: readonly NftRule[],
  ): readonly NftChain[] {
    const own = [...this.#sets.values()].filter((set) => set.direction === direction);
    const { any: anywhere = [], prefix: prefixes = [], public: internet = [] } = Object.groupBy(
      own,
      ({ reach }) => reach,
    );
    const allow = (set: PermitSet) => lookUp(set, set, [{ jump: `${direction}_allowed` }]);
    const skip = (is: Cidr): NftRule => [{ field: ENDS[direction].outer[is.family], is }, "return"];
    return [{
      name: `find_${direction}`,
      rules: [...this.#maps.values()].filter((map) => map.direction === direction).map(({ rule }) =>
        rule
      ),
    }, {
      name: `${direction}_of_group`,
      rules: [
        ...anywhere.flatMap(allow),
        ...direction === "ingress" ? proxies.map(skip) : [],
        ...prefixes.flatMap(allow),
        ...internet.length === 0 ? [] : [...notPublic().map(Cidr.parse), ...lans].map(skip),
        ...(internet.length === 0 ? [] : notPublicPorts()).flatMap(({ address, tcpPorts = [] }) =>
          tcpPorts.map((is): NftRule => [
            { field: packetField.l4proto, is: IPPROTO.tcp },
            { field: ENDS[direction].port, is },
            ...skip(Cidr.parse(`${address}/${address.includes(":") ? 128 : 32}`)),
          ])
        ),
        ...internet.flatMap(allow),
      ],
    }, {
      name: `${direction}_allowed`,
      rules: [
        ...onAllowed,
        ...IS_LATER.map((isLater): NftRule => [...isLater, CLEAR, "accept"]),
        ...[...anywhere, ...prefixes, ...internet].flatMap((set) =>
          lookUp(set, counterOf(set), [CLEAR, "accept"])
        ),
      ],
    }];
  }

  /** Opens an address of a name, as far as the subject's rules allow that name. @returns what is new */
  open(subject: Subject, name: string, address: IpAddress): readonly MapElement[] {
    const { family } = address;
    if (subject.address.family !== family) return [];
    const fields = [ENDS.egress.inner[family], ENDS.egress.outer[family]];
    const pair = `${subject.address} ${address}`;
    const keys = (subject.egress?.groups ?? []).flatMap((key) =>
      patternsOf(name).map((pattern) => `${key} ${pattern}`)
    );
    return keys.flatMap((key) => this.#numbered.get(key) ?? []).flatMap((group) => {
      for (let place = 0;; place++) {
        const map = this.#mapOf(resolvedMap(family, place).name, "egress", fields);
        const taken = map.elements.get(pair)?.at(-1);
        if (taken === group) return [];
        if (taken !== undefined) continue;
        const element = [subject.address, address, group];
        map.elements.set(pair, element);
        return [{ map, element }];
      }
    });
  }

  /** The connections that each rule of a network has allowed, by its id. */
  countAllowed(
    networkId: Id,
    read: (set: NftSetId) => readonly NftElement[],
  ): Record<string, number> {
    const counts: Record<string, number> = {};
    for (const set of this.#sets.values()) {
      for (const { key, packets } of read(counterOf(set))) {
        const permit = set.elements.get(key.join(" "))?.permit;
        if (permit?.networkId !== networkId) continue;
        counts[permit.ruleId] = (counts[permit.ruleId] ?? 0) + Number(packets);
      }
    }
    return counts;
  }

  /** The rules for one name are a group of their own, which may go to any address. Only `resolved…` leads to it. */
  #addGroup(direction: BorderDirection, key: string): number {
    for (const permit of this.#groups[key] ?? []) {
      const [isPublic, text] = [permit.end.name === PUBLIC, permit.end.prefix];
      const name = isPublic ? undefined : permit.end.name;
      const group = this.#number(name === undefined ? key : `${key} ${name}`);
      if (name !== undefined) this.patterns.set(group, name);
      const prefix = text === undefined ? null : Cidr.parse(text);
      for (const { map: service, values } of servicesOf(permit)) {
        const { elements, protocols } = this.#setOf(
          direction,
          prefix ?? (isPublic ? "public" : "any"),
          service,
        );
        const element = [group, ...prefix === null ? [] : [prefix.address], ...values];
        if (!elements.has(element.join(" "))) {
          elements.set(element.join(" "), { key: element, permit });
        }
        if (service.blockSize !== undefined) protocols.add(values[0] ?? 0);
      }
    }
    return this.#number(key);
  }

  #setOf(
    direction: BorderDirection,
    prefix: Cidr | "any" | "public",
    service: ServiceMap,
  ): PermitSet {
    const name = `${direction}_${
      typeof prefix === "string" ? prefix : `ip${prefix.family}_${prefix.prefixLength}`
    }_${service.name}`;
    const known = this.#sets.get(name);
    if (known !== undefined) return known;
    const { outer, port } = ENDS[direction];
    const address = typeof prefix === "string"
      ? []
      : [{ ...outer[prefix.family], mask: netmask(prefix) }];
    const fields = [metaPriority, ...address, ...serviceFieldsOf(service, port)];
    const set: PermitSet = {
      name,
      key: fields.map(({ type }) => type),
      direction,
      reach: typeof prefix === "string" ? prefix : "prefix",
      fields,
      protocols: new Set(),
      elements: new Map(),
    };
    this.#sets.set(name, set);
    return set;
  }

  #mapOf(name: string, direction: BorderDirection, fields: readonly NftField[]): GroupMap {
    const map = this.#maps.get(name) ?? {
      name,
      key: fields.map(({ type }) => type),
      data: [metaPriority.type],
      direction,
      rule: [{ set: metaPriority, to: { fields, map: name } }, { jump: `${direction}_of_group` }],
      elements: new Map(),
    };
    this.#maps.set(name, map);
    return map;
  }

  #number(key: string): number {
    const number = this.#numbered.get(key) ?? this.#numbers.add(key);
    this.#numbered.set(key, number);
    return number;
  }
}

/** The permits of a policy whose pattern covers a name. */
export function permitsOfName(
  groups: DesiredBorder["groups"],
  policy: BorderPolicy | null,
  name: string,
): readonly Permit[] {
  return (policy?.groups ?? []).flatMap((key) =>
    groups[key]?.filter(({ end }) => end.name !== undefined && coversName(end.name, name)) ?? []
  );
}

/** All patterns that cover a name. */
function patternsOf(name: string): readonly string[] {
  const labels = name.split(".");
  return labels.map((_, at) => at === 0 ? name : `*.${labels.slice(at).join(".")}`);
}

function counterOf({ name, key }: NftSetId): NftSetId {
  return { name: `${name}_counted`, key };
}

function lookUp(
  { fields, protocols }: PermitSet,
  { name }: NftSetId,
  then: NftRule,
): readonly NftRule[] {
  const rule = [{ fields, in: name }, ...then];
  return protocols.size === 0
    ? [rule]
    : [...protocols].map((is) => [{ field: packetField.l4proto, is }, ...rule]);
}
