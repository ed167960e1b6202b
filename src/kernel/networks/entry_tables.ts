import type { MacText } from "../../base/mod.ts";
import type { FdbEntry, Neighbour } from "../../lib/netlink/mod.ts";
import { DETOUR_DEVICES, isDetour } from "../round/mod.ts";
import type { BridgeEntry, VxlanEntry } from "./model.ts";
import { ANY_MAC } from "./plan_copies.ts";

/** Forwarding entries and neighbours of a sandbox, as last dumped or notified. */
export class EntryTables {
  /** Ifindex of the VXLAN device; null when there is none. */
  readonly vxlanIndex: number | null;
  /** The same of the second one. */
  readonly farIndex: number | null;
  readonly #bridgeEntries = new Map<MacText, BridgeEntry>();
  readonly #vxlanEntries = new Map<MacText, VxlanEntry>();
  readonly #farEntries = new Map<MacText, VxlanEntry>();
  readonly detourEntries: Map<number, Map<MacText, VxlanEntry>> = new Map();
  readonly #copies = new Map<number, Set<string>>();
  readonly #neighbours = new Map<string, MacText>();
  readonly detourNeighbours: Map<string, MacText> = new Map();

  constructor(vxlanIndex: number | null, farIndex: number | null) {
    this.vxlanIndex = vxlanIndex;
    this.farIndex = farIndex;
  }

  /** Whether a change of this entry may concern a remote endpoint. */
  isOfRemotes({ index, mac }: FdbEntry): boolean {
    return [index, this.#bridgeEntries.get(mac)?.port].some((port) =>
      port === this.vxlanIndex || port === this.farIndex
    );
  }

  get bridgeEntries(): ReadonlyMap<MacText, BridgeEntry> {
    return this.#bridgeEntries;
  }

  get vxlanEntries(): ReadonlyMap<MacText, VxlanEntry> {
    return this.#vxlanEntries;
  }

  get farEntries(): ReadonlyMap<MacText, VxlanEntry> {
    return this.#farEntries;
  }

  get copies(): ReadonlyMap<number, ReadonlySet<string>> {
    return this.#copies;
  }

  get neighbours(): ReadonlyMap<string, MacText> {
    return this.#neighbours;
  }

  /**
   * Records that a forwarding entry is there now, or is gone.
   *
   * @returns whether that is a change
   */
  recordEntry(entry: FdbEntry, change: "set" | "removed"): boolean {
    const { mac, index, state } = entry;
    if (entry.table === "self") {
      if (index !== this.vxlanIndex && index !== this.farIndex && !isDetour(entry)) return false;
      if (mac === ANY_MAC) return this.#recordCopy(entry, change);
      const entries = isDetour(entry)
        ? this.detourEntries.getOrInsertComputed(index, () => new Map())
        : index === this.farIndex
        ? this.#farEntries
        : this.#vxlanEntries;
      if (change === "removed") return entries.delete(mac);
      // Kernels up to about 6.12 notify of each such entry a second time, without its destination. If that
      // counted as a change, its repair would cause the same notification again, without end.
      if (entry.destination === null) return false;
      const vtepAddress = entry.destination.toString();
      const before = entries.get(mac);
      entries.set(mac, { vtepAddress, state });
      return before?.vtepAddress !== vtepAddress || before.state !== state;
    }
    const before = this.#bridgeEntries.get(mac);
    if (change === "removed") return before?.port === index && this.#bridgeEntries.delete(mac);
    this.#bridgeEntries.set(mac, { port: index, state });
    return before?.port !== index || before.state !== state;
  }

  /** The kernel notifies of each VTEP on its own. A notification without one is the second of older kernels. */
  #recordCopy({ index, destination }: FdbEntry, change: "set" | "removed"): boolean {
    if (destination === null) return false;
    const vteps = this.#copies.get(index) ?? new Set();
    const before = vteps.size;
    if (change === "set") vteps.add(`${destination}`);
    else vteps.delete(`${destination}`);
    if (vteps.size > 0) this.#copies.set(index, vteps);
    else this.#copies.delete(index);
    return vteps.size !== before;
  }

  /** The same for a neighbour. */
  recordNeighbour(neighbour: Neighbour, change: "set" | "removed"): boolean {
    const isOnDetour = neighbour.index === DETOUR_DEVICES.near.index;
    if (neighbour.index !== this.vxlanIndex && !isOnDetour) return false;
    const table = isOnDetour ? this.detourNeighbours : this.#neighbours;
    const ip = neighbour.address.toString();
    const { mac, state } = neighbour;
    if (change === "removed" || state !== "permanent" || mac === null) {
      return table.delete(ip);
    }
    const before = table.get(ip);
    table.set(ip, mac);
    return before !== mac;
  }
}
