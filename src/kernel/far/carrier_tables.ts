import { type Cancel, IpAddress, type MacText } from "../../base/mod.ts";
import {
  Connection,
  deleteFdbEntry,
  deleteNeighbour,
  dumpFdb,
  dumpNeighbours,
  dumpSas,
  findLinkAt,
  type Link,
  replaceFdbEntry,
  replaceNeighbour,
  type Request,
  RTNLGRP_LINK,
  RTNLGRP_NEIGH,
} from "../../lib/netlink/mod.ts";
import type { CarrierEntry } from "../../lib/paths/mod.ts";
import { CARRIER_PORT, farAddressOf } from "../../protocol/mod.ts";
import { hasName, type Host, type Namespace } from "../access/mod.ts";
import { CARRIER, carrierMacOf, FAR_NAMESPACE } from "./names.ts";

/** The carrier's entries by node index. */
export type CarrierEntries = ReadonlyMap<number, CarrierEntry>;

/** The packets of one SA. */
export interface SaPackets {
  /** Node index of its other end. */
  readonly index: number;
  /** Sent or received so far. */
  readonly packets: bigint;
}

const NO_ENTRY: CarrierEntry = { place: null, hop: null };

/**
 * The paths in the kernel. A host's place is the carrier's forwarding entry for its MAC address. Its hop is the neighbour
 * of its far address, which has its own MAC address or that of a relay. Nothing else writes these two tables.
 */
export class CarrierTables {
  readonly #host: Host;
  readonly #namespace: Namespace;
  readonly #connection: Connection;
  readonly #ownIndex: number;
  readonly #unwatch: Cancel;

  private constructor(host: Host, namespace: Namespace, index: number, onChange: () => void) {
    this.#host = host;
    this.#namespace = namespace;
    this.#ownIndex = index;
    using opened = new DisposableStack();
    opened.defer(() => namespace.close());
    this.#connection = new Connection(host.openTransport(namespace));
    opened.defer(() => this.#connection.close());
    this.#unwatch = host.watch(namespace, [RTNLGRP_LINK, RTNLGRP_NEIGH], {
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

  /** Null unless the carrier is up, and is this node's. */
  carrier(): Link | null {
    const link = findLinkAt(this.#connection, CARRIER);
    return link?.up && link.address === carrierMacOf(this.#ownIndex) ? link : null;
  }

  /** What the kernel has. */
  read({ index: link }: Pick<Link, "index">): CarrierEntries {
    const entries = new Map<number, CarrierEntry>();
    for (const { mac, destination, port } of this.#connection.dump(dumpFdb({ index: link }))) {
      const index = indexOfMac(mac);
      if (index === null || destination?.family !== 4) continue;
      entries.set(index, { place: `${destination}:${port ?? CARRIER_PORT}`, hop: null });
    }
    const neighbours = this.#connection.dump(dumpNeighbours({ family: 4, index: link }));
    for (const { address, mac, state } of neighbours) {
      const index = indexOfAddress(address);
      // For a packet to a host without a path, the kernel makes a neighbour by itself.
      if (index === null || mac === null || state !== "permanent") continue;
      entries.set(index, { place: entries.get(index)?.place ?? null, hop: indexOfMac(mac) });
    }
    return entries;
  }

  /** Makes the kernel's entries the wanted ones, and touches none that is right. @throws {NetlinkError} */
  write({ index: link }: Pick<Link, "index">, wanted: CarrierEntries, live: CarrierEntries): void {
    // No packet may find a hop without a place.
    const [places, hops, removals]: [Request[], Request[], Request[]] = [[], [], []];
    for (const index of new Set([...wanted.keys(), ...live.keys()])) {
      const { place, hop } = wanted.get(index) ?? NO_ENTRY;
      const before = live.get(index) ?? NO_ENTRY;
      if (place !== before.place) {
        const key = { index: link, table: "self", mac: carrierMacOf(index) } as const;
        if (place === null) removals.push(deleteFdbEntry(key));
        else places.push(replaceFdbEntry({ ...key, ...targetOf(place), state: "permanent" }));
      }
      if (hop !== before.hop) {
        const key = { index: link, address: IpAddress.parse(farAddressOf(index)) };
        if (hop === null) hops.push(deleteNeighbour(key));
        else hops.push(replaceNeighbour({ ...key, mac: carrierMacOf(hop), state: "permanent" }));
      }
    }
    const requests = [...places, ...hops, ...removals];
    const results = requests.length === 0 ? [] : this.#connection.batch(requests);
    for (const error of results) if (error !== null && error.code !== "ENOENT") throw error;
  }

  /** The counters of all far SAs, each under a key of its own. */
  async countPackets(pause: () => Promise<void>): Promise<ReadonlyMap<string, SaPackets>> {
    const connection = new Connection(this.#host.openXfrmTransport(this.#namespace));
    try {
      const counted = new Map<string, SaPackets>();
      for (const sa of await connection.dumpInParts(dumpSas(), pause)) {
        const to = indexOfAddress(sa.destination);
        const index = to === this.#ownIndex ? indexOfAddress(sa.source) : to;
        if (index !== null) counted.set(`${to} ${sa.spi}`, { index, packets: sa.use.packets });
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
  }
}

function targetOf(place: string): { readonly destination: IpAddress; readonly port: number } {
  const [address = "", port] = place.split(":");
  return { destination: IpAddress.parse(address), port: Number(port) };
}

function indexOfMac(mac: MacText): number | null {
  const index = parseInt(mac.slice(-5).replace(":", ""), 16);
  return carrierMacOf(index) === mac ? index : null;
}

function indexOfAddress(address: IpAddress): number | null {
  const [, , high = 0, low = 0] = address.toBytes();
  const index = high << 8 | low;
  return farAddressOf(index) === `${address}` ? index : null;
}
