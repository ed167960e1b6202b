/**
 * The maps that find the rule for a connection across the border. All are hash tables, so the number of rules costs a packet
 * nothing. Only the packet's priority holds a result meanwhile: the marks belong to the gateway's tunnels, and on the host to
 * other programs.
 *
 * | map                    | key                                     | leads to |
 * |------------------------|-----------------------------------------|----------|
 * | `egress_groups0_ip4`   | the workload; the next map has its next | a group  |
 * | `egress_any_ports`     | group, protocol, port                   | a rule   |
 * | `egress_ip4_24_ports`  | group, masked address, protocol, port   | a rule   |
 * | `named_ip4_ports`      | workload, address, protocol, port       | a rule   |
 */
import { Cidr, type IpAddress, type IpFamily } from "../../base/mod.ts";
import {
  conntrackTuple,
  netmask,
  type NftChain,
  type NftField,
  type NftKey,
  type NftRule,
  type NftSet,
  type NftSetId,
  packetField,
} from "../../lib/netlink/mod.ts";
import type { BorderDirection } from "../../model/mod.ts";
import { BORDER_DIRECTIONS, coversName } from "../../protocol/mod.ts";
import { Numbers } from "../rules/numbers.ts";
import { serviceFieldsOf, type ServiceMap, servicesOf } from "../rules/services.ts";
import type { BorderPolicy, DesiredBorder, GuardedWorkload } from "./desired.ts";
import type { Permit } from "./permits.ts";

/** An address by which a table knows a workload. No other workload that is denied anything can send with it. */
export interface Subject extends Readonly<Record<BorderDirection, BorderPolicy | null>> {
  readonly workload: GuardedWorkload;
  readonly address: IpAddress;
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

interface PlannedMap extends NftSetId {
  /** The chain that looks it up, and how. */
  readonly chain: string;
  readonly rule: NftRule;
  /** By their keys as text. Of two rules that allow the same, the first counts it. */
  readonly elements: Map<string, NftKey>;
}

/** The maps for some subjects. `find_DIRECTION` jumps to `allowed` with the rule's number as the priority, or returns. */
export class BorderLookups {
  /** One permit of each rule, by the rule's number. */
  readonly permits = new Map<number, Permit>();
  readonly #groups: DesiredBorder["groups"];
  readonly #maps = new Map<string, PlannedMap>();
  readonly #numbers = new Numbers();
  readonly #numbered = new Map<string, number>();

  constructor(groups: DesiredBorder["groups"], subjects: readonly Subject[]) {
    this.#groups = groups;
    for (const direction of BORDER_DIRECTIONS) {
      for (const { address, [direction]: policy } of subjects) {
        policy?.groups.forEach((key, place) => {
          const map = this.#mapOf(
            `${direction}_groups${place}_ip${address.family}`,
            [ENDS[direction].inner[address.family]],
            [`find_${direction}`, `${direction}_to_any`],
          );
          put(map, [address, this.#numbered.get(key) ?? this.#addGroup(direction, key)]);
        });
      }
    }
  }

  get sets(): readonly NftSet[] {
    return [...this.#maps.values()].map(({ name, key, elements }) => (
      { name, key, data: [metaPriority.type], counting: false, elements: [...elements.values()] }
    ));
  }

  /** The maps that answers of DNS fill. */
  get namedMaps(): readonly NftSetId[] {
    return [...this.#maps.values()].filter(({ name }) => name.startsWith("named_"));
  }

  /** @param proxies sources that stand in for a client. No prefix covers them, because it would cover every such client. */
  chains(proxies: readonly Cidr[]): readonly NftChain[] {
    const chain = (name: string, ...last: readonly NftRule[]): NftChain => {
      const maps = [...this.#maps.values()].filter((map) => map.chain === name);
      return { name, rules: [...maps.map(({ rule }) => rule), ...last] };
    };
    const skips = proxies.map((is): NftRule => [
      { field: ENDS.ingress.outer[is.family], is },
      "return",
    ]);
    return BORDER_DIRECTIONS.flatMap((direction) => [
      chain(`find_${direction}`),
      chain(`${direction}_to_any`, ...direction === "ingress" ? skips : [], [{
        jump: `${direction}_to_prefixes`,
      }]),
      chain(`${direction}_to_prefixes`),
    ]);
  }

  /** Opens an address of a name, as far as the subject's rules allow that name. @returns what is new */
  open(subject: Subject, name: string, address: IpAddress): readonly MapElement[] {
    if (subject.address.family !== address.family) return [];
    return permitsOfName(this.#groups, subject.egress, name).flatMap((permit) =>
      servicesOf(permit).flatMap(({ map: service, values }) => {
        const map = this.#namedMap(address.family, service);
        const element = [subject.address, address, ...values, this.#numberOf(permit)];
        return put(map, element) ? [{ map, element }] : [];
      })
    );
  }

  #addGroup(direction: BorderDirection, key: string): number {
    const group = this.#number(key);
    const { outer, port } = ENDS[direction];
    for (const permit of this.#groups[key] ?? []) {
      const number = this.#numberOf(permit);
      const prefix = permit.end.prefix === undefined ? null : Cidr.parse(permit.end.prefix);
      for (const { map: service, values } of servicesOf(permit)) {
        const fields = serviceFieldsOf(service, port);
        if (permit.end.name !== undefined) {
          for (const family of [4, 6] as const) this.#namedMap(family, service);
        } else if (prefix === null) {
          const map = this.#mapOf(
            `${direction}_any_${service.name}`,
            [metaPriority, ...fields],
            [`${direction}_to_any`, "allowed"],
          );
          put(map, [group, ...values, number]);
        } else {
          const map = this.#mapOf(
            `${direction}_ip${prefix.family}_${prefix.prefixLength}_${service.name}`,
            [metaPriority, { ...outer[prefix.family], mask: netmask(prefix) }, ...fields],
            [`${direction}_to_prefixes`, "allowed"],
          );
          put(map, [group, prefix.address, ...values, number]);
        }
      }
    }
    return group;
  }

  #namedMap(family: IpFamily, service: ServiceMap): PlannedMap {
    const { inner, outer, port } = ENDS.egress;
    const fields = [inner[family], outer[family], ...serviceFieldsOf(service, port)];
    return this.#mapOf(`named_ip${family}_${service.name}`, fields, ["find_egress", "allowed"]);
  }

  #mapOf(
    name: string,
    fields: readonly NftField[],
    [chain, next]: readonly [chain: string, next: string],
  ): PlannedMap {
    const map = this.#maps.get(name) ?? {
      name,
      key: fields.map(({ type }) => type),
      data: [metaPriority.type],
      chain,
      rule: [{ set: metaPriority, to: { fields, map: name } }, { jump: next }],
      elements: new Map(),
    };
    this.#maps.set(name, map);
    return map;
  }

  #numberOf(permit: Permit): number {
    const number = this.#number(`${permit.networkId} ${permit.ruleId}`);
    this.permits.set(number, permit);
    return number;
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

/** False: the map has that key. */
function put({ elements }: PlannedMap, element: NftKey): boolean {
  const key = element.slice(0, -1).join(" ");
  if (elements.has(key)) return false;
  elements.set(key, element);
  return true;
}
