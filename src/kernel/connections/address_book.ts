/** Who has which address of one network. */
import { changesBetween, Cidr, IpAddress, isContainerId, type Table } from "../../base/mod.ts";
import type { ConnectionEnd, NamedDevice, ProjectedEndpoint } from "../../model/mod.ts";
import {
  ipv4AddressOf,
  namesOf,
  ruleNamesOf,
  spokeRuleName,
  subnetsOf,
} from "../../protocol/mod.ts";
import type { DesiredLog } from "../round/mod.ts";
import type { Holder } from "./sink.ts";

/** The prefixes of a network. */
export type Prefixes = DesiredLog["prefixes"];

/** What differs between two versions of a network, by IPv4 address. Null: the address is free. */
export type HolderChanges = ReadonlyMap<string, Holder | null>;

/** Follows the endpoints, devices and services of a network. Only the first call visits all of them. */
export class HolderWatch {
  #last: DesiredLog | null = null;

  /** @param known the holders so far */
  changesTo(log: DesiredLog, known: ReadonlyMap<string, Holder>): HolderChanges {
    const last = this.#last;
    this.#last = log;
    const changes = new Map<string, Holder | null>();
    if (last === log) return changes;
    for (const ip of last === null ? known.keys() : []) changes.set(ip, null);
    const follow = <Item extends { readonly id: string; readonly ip: string }>(
      before: Table<Item> | undefined,
      after: Table<Item>,
      holderOf: (item: Item) => Holder | null,
    ): void => {
      const { removed, added } = changesBetween(before ?? null, after);
      for (const { id, ip } of removed) {
        if (known.get(ip)?.id === id && !changes.has(ip)) changes.set(ip, null);
      }
      for (const item of added) {
        const holder = holderOf(item);
        if (holder !== null) changes.set(item.ip, holder);
      }
    };
    follow(last?.endpoints, log.endpoints, holderOfEndpoint);
    follow(last?.devices, log.devices, holderOfDevice);
    follow(last?.services, log.services, ({ id }) => ({ id, kind: "workload", names: [id] }));
    return changes;
  }
}

/** Whether counts that were made under `before` would get a wrong name under `after`. A container gets its names after its start. */
export function isEndOf(before: Holder, after: Holder | null): boolean {
  return after?.id !== before.id || after.nodeId !== before.nodeId ||
    !before.names.every((name) => after.names.includes(name));
}

/** Gives the addresses of one network their names. */
export class AddressBook {
  readonly #prefixes: Prefixes;
  readonly #subnets: readonly Cidr[];
  readonly #routed: readonly Cidr[];
  readonly #holderAt: (ip: string) => Holder | undefined;

  constructor(prefixes: Prefixes, holderAt: (ip: string) => Holder | undefined) {
    const parse = (texts: readonly string[]): Cidr[] => texts.map((text) => Cidr.parse(text));
    const { subnet6, routed } = prefixes;
    this.#prefixes = prefixes;
    this.#subnets = parse([...subnetsOf(prefixes), ...subnet6 === undefined ? [] : [subnet6]]);
    this.#routed = parse(routed);
    this.#holderAt = holderAt;
  }

  /** The IPv4 address that stands for an address of either family. An outside address stands for itself. */
  ipv4Of(text: string): string {
    if (!text.includes(":")) return text;
    return ipv4AddressOf(this.#prefixes, IpAddress.parse(text))?.toString() ?? text;
  }

  partyAt(ip: string, holder = this.#holderAt(this.ipv4Of(ip))): ConnectionEnd {
    if (holder !== undefined) {
      const [name, ...aliases] = holder.names;
      const { kind, nodeId } = holder;
      return { kind, ip, name, aliases: aliases.length > 0 ? aliases : undefined, nodeId };
    }
    const address = IpAddress.parse(ip);
    const isIn = (prefixes: readonly Cidr[]): boolean =>
      prefixes.some((one) => one.contains(address));
    const isLinkLocal = ip.startsWith("fe80:");
    return {
      kind: isLinkLocal || isIn(this.#subnets)
        ? "workload"
        : isIn(this.#routed)
        ? "lan"
        : "outside",
      ip,
    };
  }
}

function holderOfEndpoint(endpoint: ProjectedEndpoint): Holder | null {
  const { id, nodeId, isKept, isHost, spoke, givenNames = endpoint } = endpoint;
  if (isKept) return null;
  const given = namesOf(givenNames);
  const first = given.find((name) => !isContainerId(name)) ?? given[0];
  const kind = isHost ? "host" : "workload";
  if (first === undefined) return { id, kind, names: [], nodeId };
  const shown = isHost ? `host:${first}` : spoke ? spokeRuleName(first, spoke) : first;
  return { id, kind, names: [...new Set([shown, ...given, ...ruleNamesOf(endpoint)])], nodeId };
}

function holderOfDevice({ id, name, group }: NamedDevice): Holder {
  return { id, kind: "device", names: [...new Set([`device:${name}`, `device:${group}`])] };
}
