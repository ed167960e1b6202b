import {
  type Cancel,
  Cidr,
  IpAddress,
  type IpFamily,
  type MacText,
  parseSocketAddress,
  socketAddress,
} from "../../base/mod.ts";
import {
  Connection,
  deleteFdbEntry,
  deleteNeighbour,
  deleteRoute,
  dumpFdb,
  dumpNeighbours,
  dumpRoutes,
  dumpSaCounts,
  findLinkAt,
  type Link,
  replaceFdbEntry,
  replaceNeighbour,
  replaceRoute,
  type Request,
  RT_TABLE_MAIN,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_LINK,
  RTNLGRP_NEIGH,
} from "../../lib/netlink/mod.ts";
import type { CarrierEntry, FlowSource } from "../../lib/paths/mod.ts";
import { CARRIER_PORT, farAddressOf } from "../../protocol/mod.ts";
import { hasName, type Host, KeptTables, type Namespace } from "../access/mod.ts";
import { CARRIER_FAMILIES, carrierMacOf, CARRIERS, FAR_NAMESPACE } from "./names.ts";
import { readSources, SOURCE_TABLE, sourceTable } from "./source_table.ts";

/** The carrier's entries by node index. */
export type CarrierEntries = ReadonlyMap<number, CarrierEntry>;

/** The carrier's devices, by the family in which they send. */
export type CarrierLinks = ReadonlyMap<IpFamily, Link>;

/** The packets of one SA. */
export interface SaPackets {
  /** Node index of its other end. */
  readonly index: number;
  /** Whether this host sends with it. */
  readonly isOutbound: boolean;
  /** Sent or received so far. */
  readonly packets: bigint;
}

/** The part of an entry that a device has. */
type DeviceEntry = Omit<CarrierEntry, "source">;

const NO_ENTRY: CarrierEntry = { place: null, source: null, hop: null };

/** Stands for a hop that has only its neighbour or only its route. No node has this index. */
const HALF = -1;

/** What the kernel says to the deletion of an entry, and of a route, that it does not have. */
const GONE: readonly string[] = ["ENOENT", "ESRCH"];

/**
 * The paths in the kernel. A host's place is the carrier's forwarding entry for its MAC address. Its hop is the neighbour
 * of its far address, which has its own MAC address or that of a relay. Nothing else writes these two tables.
 * Its source, if it is not the usual one, is in `source_table.ts`.
 *
 * A place is on the device of its family, and a hop on the device of the place that it leads to. All far addresses have a
 * route by the device for IPv4, so a hop on the other one has a route of its own.
 */
export class CarrierTables {
  readonly #host: Host;
  readonly #namespace: Namespace;
  readonly #connection: Connection;
  readonly #ownIndex: number;
  readonly #unwatch: Cancel;
  readonly #hostNamespace: Namespace;
  readonly #sourceTable: KeptTables;
  #wanted = new Map<number, CarrierEntry>();
  #ports: ReadonlySet<number> = new Set();
  /** What each device had when it was read, with the writes since. */
  #live: ReadonlyMap<IpFamily, Map<number, DeviceEntry>> = new Map();

  private constructor(host: Host, namespace: Namespace, index: number, onChange: () => void) {
    this.#host = host;
    this.#namespace = namespace;
    this.#ownIndex = index;
    using opened = new DisposableStack();
    opened.defer(() => namespace.close());
    this.#connection = new Connection(host.openTransport(namespace));
    opened.defer(() => this.#connection.close());
    this.#hostNamespace = opened.adopt(host.openHostNamespace(), (one) => one.close());
    this.#sourceTable = new KeptTables([SOURCE_TABLE], {
      host,
      namespace: this.#hostNamespace,
      onNews: onChange,
    });
    this.#unwatch = host.watch(namespace, [RTNLGRP_LINK, RTNLGRP_NEIGH, RTNLGRP_IPV4_ROUTE], {
      onDatagram: (_, nsid) => void (nsid === null && onChange()),
      onOverrun: onChange,
    });
    opened.move();
  }

  /**
   * Null while the far namespace does not exist.
   *
   * @param index of this node
   * @param onChange called when a link or an entry has changed, also by this object
   */
  static open(host: Host, index: number, onChange: () => void): CarrierTables | null {
    const namespace = host.openNamed(FAR_NAMESPACE);
    return namespace && new CarrierTables(host, namespace, index, onChange);
  }

  /** Whether the namespace has lost its name. Close this then: it keeps the namespace alive. */
  get isLost(): boolean {
    return !hasName(this.#host, this.#namespace, FAR_NAMESPACE);
  }

  /** Those of the carrier's devices that are up, and are this node's. */
  carriers(): CarrierLinks {
    return new Map(CARRIER_FAMILIES.flatMap((family) => {
      const link = findLinkAt(this.#connection, CARRIERS[family].name);
      return link?.up && link.address === carrierMacOf(this.#ownIndex) ? [[family, link]] : [];
    }));
  }

  /** What the kernel has on these devices. Later writes compare with that, and change only them. */
  read(carriers: CarrierLinks): ReadonlyMap<number, DeviceEntry> {
    this.#live = new Map([...carriers.keys()].map((family) => [family, this.#readDevice(family)]));
    const entries = new Map<number, DeviceEntry>();
    for (const [index, { place, hop }] of [...this.#live.values()].flatMap((one) => [...one])) {
      const other = entries.get(index) ?? NO_ENTRY;
      entries.set(index, {
        place: place ?? other.place,
        hop: hop === HALF ? other.hop : hop ?? other.hop,
      });
    }
    return entries;
  }

  /** What an earlier process has left: the entries of {@linkcode read} with their sources, and the spare ports. */
  adopt(
    entries: ReadonlyMap<number, DeviceEntry>,
  ): { readonly entries: CarrierEntries; readonly ports: ReadonlySet<number> } {
    const { sources, ports } = readSources(this.#sourceTable.connection);
    const sourceOf = (index: number): FlowSource => sources.get(index) ?? null;
    return {
      entries: new Map(
        [...entries].map(([index, one]) => [index, { ...one, source: sourceOf(index) }]),
      ),
      ports,
    };
  }

  /** Lets the carrier take packets at exactly these spare ports. @throws {NetlinkError} */
  admit(ports: ReadonlySet<number>): void {
    this.#ports = new Set(ports);
    this.#correctSources();
  }

  /** Makes the kernel's entries and spare ports the wanted ones, and touches none that is right. @throws {NetlinkError} */
  write(wanted: CarrierEntries, ports: ReadonlySet<number>): void {
    this.#wanted = new Map(wanted);
    this.admit(ports);
    this.#correct([
      ...wanted.keys(),
      ...[...this.#live.values()].flatMap((one) => [...one.keys()]),
    ]);
  }

  /** The same for one host. If it is a relay that changes its family, the hosts behind it follow. @throws {NetlinkError} */
  move(index: number, entry: CarrierEntry): void {
    const isAsBefore = familyOf(this.#wanted.get(index)) === familyOf(entry);
    const hasNewSource = (this.#wanted.get(index)?.source ?? null) !== entry.source;
    this.#wanted.set(index, entry);
    if (hasNewSource) this.#correctSources();
    const behind = isAsBefore ? [] : [...this.#wanted].filter(([, { hop }]) => hop === index);
    this.#correct([index, ...behind.map(([other]) => other)]);
  }

  /** The counters of the far SAs that have had packets, each under a key of its own. */
  async countPackets(pause: () => Promise<void>): Promise<ReadonlyMap<string, SaPackets>> {
    const connection = new Connection(this.#host.openXfrmTransport(this.#namespace));
    try {
      const counted = new Map<string, SaPackets>();
      for (const sa of await connection.dumpInParts(dumpSaCounts(), pause)) {
        const to = indexOfAddress(sa.destination);
        const isOutbound = to !== this.#ownIndex;
        const index = isOutbound ? to : indexOfAddress(sa.source);
        if (index === null) continue;
        counted.set(`${to} ${sa.spi}`, { index, isOutbound, packets: sa.packets });
      }
      return counted;
    } finally {
      connection.close();
    }
  }

  /** The kernel keeps its entries. */
  close(): void {
    this.#unwatch();
    this.#connection.close();
    this.#namespace.close();
    this.#sourceTable.close();
    this.#hostNamespace.close();
  }

  /** At once, because the datagrams that follow tell other hosts that packets pass. */
  #correctSources(): void {
    const sources = [...this.#wanted].flatMap(([index, { source }]) =>
      source === null ? [] : [[index, source] as const]
    );
    const table = sourceTable({ sources: new Map(sources), ports: this.#ports });
    this.#sourceTable.setAtOnce(table === null ? [] : [table]);
  }

  #readDevice(family: IpFamily): Map<number, DeviceEntry> {
    const link = CARRIERS[family].index;
    const entries = new Map<number, DeviceEntry>();
    const setHop = (index: number, hop: number | null) =>
      entries.set(index, { place: entries.get(index)?.place ?? null, hop });
    for (const { mac, destination, port } of this.#connection.dump(dumpFdb({ index: link }))) {
      const index = indexOfMac(mac);
      if (index === null || destination === null) continue;
      entries.set(index, {
        place: socketAddress(`${destination}`, port ?? CARRIER_PORT).address,
        hop: null,
      });
    }
    const neighbours = this.#connection.dump(dumpNeighbours({ family: 4, index: link }));
    for (const { address, mac, state } of neighbours) {
      const index = indexOfAddress(address);
      // For a packet to a host without a path, the kernel makes a neighbour by itself.
      if (index !== null && mac !== null && state === "permanent") setHop(index, indexOfMac(mac));
    }
    if (family === 4) return entries;
    const routed = new Set(
      this.#connection.dump(dumpRoutes({ family: 4, index: link }))
        .filter(({ table, destination }) =>
          table === RT_TABLE_MAIN && destination.prefixLength === 32
        )
        .flatMap(({ destination }) => indexOfAddress(destination.address) ?? []),
    );
    for (const index of new Set([...routed, ...entries.keys()])) {
      if (routed.has(index) !== ((entries.get(index)?.hop ?? null) !== null)) setHop(index, HALF);
    }
    return entries;
  }

  /** The part of a host's wanted entry that belongs to one device. */
  #wantedOn(family: IpFamily, index: number): DeviceEntry {
    const entry = this.#wanted.get(index) ?? NO_ENTRY;
    const { place, hop } = entry;
    return {
      place: familyOf(entry) === family ? place : null,
      hop: hop !== null && familyOf(this.#wanted.get(hop)) === family ? hop : null,
    };
  }

  #correct(indexes: readonly number[]): void {
    const changes = [];
    for (const index of new Set(indexes)) {
      for (const [family, live] of this.#live) {
        const [wanted, { place, hop }] = [
          this.#wantedOn(family, index),
          live.get(index) ?? NO_ENTRY,
        ];
        if (wanted.place !== place || wanted.hop !== hop) {
          changes.push({ index, family, live, wanted });
        }
      }
    }
    const plans = changes.map(({ index, family, live, wanted }) =>
      planEntry(family, index, wanted, live.get(index) ?? NO_ENTRY)
    );
    // No packet may find a hop without a place, and the new way stands before the old one goes.
    const requests = (["places", "hops", "oldHops", "oldPlaces"] as const)
      .flatMap((phase) => plans.flatMap((plan) => plan[phase]));
    const results = requests.length === 0 ? [] : this.#connection.batch(requests);
    for (const error of results) if (error !== null && !GONE.includes(error.code)) throw error;
    for (const { index, live, wanted } of changes) live.set(index, wanted);
  }
}

/** That of its place. A host without one counts as IPv4, where it needs no route. */
function familyOf(entry: CarrierEntry | undefined): IpFamily {
  return entry?.place?.startsWith("[") ? 6 : 4;
}

function planEntry(
  family: IpFamily,
  index: number,
  { place, hop }: DeviceEntry,
  before: DeviceEntry,
) {
  const link = CARRIERS[family].index;
  const [places, hops, oldHops, oldPlaces]: [Request[], Request[], Request[], Request[]] = [
    [],
    [],
    [],
    [],
  ];
  if (place !== before.place) {
    const key = { index: link, table: "self", mac: carrierMacOf(index) } as const;
    if (place === null) oldPlaces.push(deleteFdbEntry(key));
    else places.push(replaceFdbEntry({ ...key, ...targetOf(place), state: "permanent" }));
  }
  if (hop !== before.hop) {
    const key = { index: link, address: IpAddress.parse(farAddressOf(index)) };
    const routes = family === 4
      ? []
      : [{ index: link, destination: Cidr.containing(key.address, 32) }];
    if (hop === null) oldHops.push(...routes.map(deleteRoute), deleteNeighbour(key));
    else {
      const neighbour = replaceNeighbour({ ...key, mac: carrierMacOf(hop), state: "permanent" });
      hops.push(neighbour, ...routes.map(replaceRoute));
    }
  }
  return { places, hops, oldHops, oldPlaces };
}

function targetOf(place: string): { readonly destination: IpAddress; readonly port: number } {
  const { host, port } = parseSocketAddress(place);
  return { destination: IpAddress.parse(host), port };
}

function indexOfMac(mac: MacText): number | null {
  const index = parseInt(mac.slice(-5).replace(":", ""), 16);
  return carrierMacOf(index) === mac ? index : null;
}

function indexOfAddress(address: IpAddress): number | null {
  const index = Number(address.value & 0xffffn);
  return farAddressOf(index) === `${address}` ? index : null;
}
