import { IpAddress } from "../../base/mod.ts";
import { dumpNftCounters, NetlinkError } from "../../lib/netlink/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { HOOKS, missingAddresses } from "../access/mod.ts";
import {
  HostTable,
  type HostTableOptions,
  plainNetworksOf,
  readRefusals,
  type RefusalCount,
  type Tracking,
  UNTRACKED_COUNTERS,
  VXLAN_TABLE,
  vxlanFilter,
} from "../filters/mod.ts";
import type { Desired, KernelPart, Round } from "../round/mod.ts";

/** Packets that were counted before and after other programs' filters. */
interface Counts {
  readonly arrived: bigint;
  readonly passed: bigint;
}

/** Decides whether conntrack follows the packets of plain networks: see `filters/untracked.ts`. */
export class TrackingPart implements KernelPart {
  /** The part that keeps the filter of other hosts' packets. It comes after this one. */
  readonly table: HostTable;
  readonly #host: HostTableOptions["host"];
  readonly #support: HostTableOptions["support"];
  /** Null before the first look. */
  #tracking: Tracking | null = null;
  readonly #counts = new Map<string, Counts>();
  /** The VTEP address at the last poll; null if the host was found without it. */
  #address: string | null = null;
  #sendsPlainByIpv6 = false;

  constructor(options: HostTableOptions) {
    this.#host = options.host;
    this.#support = options.support;
    const filter = vxlanFilter(() => ({
      tracking: this.#tracking ?? "tracked",
      checksSource: !this.#support.lacks("source"),
      seesEsp: !this.#support.lacks("cleartext"),
    }));
    this.table = new HostTable(filter, options);
  }

  look(): Promise<void> {
    try {
      this.#tracking ??= this.#support.lacks("untracked") || this.#findsTracked()
        ? "tracked"
        : "untracked";
    } catch {
      // The table's own part meets the same error, and reports it. The next round asks again.
    }
    return Promise.resolve();
  }

  apply({ desired }: Round): Promise<void> {
    this.#sendsPlainByIpv6 = plainNetworksOf(desired).some(({ vtepAddress, remotes }) =>
      remotes.length > 0 && IpAddress.parse(vtepAddress).family === 6
    );
    return Promise.resolve();
  }

  faults(): readonly KnownFault[] {
    return this.#sendsPlainByIpv6 && this.#support.lacks("source")
      ? [{ code: "source-unchecked", subject: null, arguments: {} }]
      : [];
  }

  /**
   * Has the packets tracked from now on if the host's firewall has let none of them pass since the last call. Packets for an
   * address that the host has lost do not pass either, so a time in which it has moved proves nothing.
   */
  poll(desired: Desired): readonly string[] {
    const address = plainNetworksOf(desired).at(0)?.vtepAddress;
    if (this.#tracking !== "untracked" || address === undefined) return [];
    const areDropped = UNTRACKED_COUNTERS.some((one) => this.#areDropped(one));
    const before = this.#address;
    this.#address = areDropped && this.#lacks(address) ? null : address;
    if (areDropped && before === address && this.#address === address) {
      this.#tracking = "tracked";
      this.table.rebuild();
    }
    return [];
  }

  /** @throws {NetlinkError} */
  readRefusals({ host }: Desired): readonly RefusalCount[] {
    return readRefusals(this.table.connection, { side: "near", address: host.vtepAddress });
  }

  /** Also true when that cannot be read. The next poll asks again. */
  #lacks(address: string): boolean {
    try {
      return missingAddresses(this.#host, [address]).length > 0;
    } catch {
      return true;
    }
  }

  #areDropped({ before, after }: typeof UNTRACKED_COUNTERS[number]): boolean {
    const last = this.#counts.get(before) ?? { arrived: 0n, passed: 0n };
    // In this order, a packet that comes in between counts as passed.
    const arrived = this.#count(before);
    if (arrived === last.arrived) return false;
    const passed = this.#count(...after);
    if (arrived === null || passed === null) return false;
    // Read again, or the next poll would find that packet arrived, and none passed.
    this.#counts.set(before, { arrived: this.#count(before) ?? arrived, passed });
    return arrived > last.arrived && arrived > passed && passed === last.passed;
  }

  /** Null when the chains cannot be read, as after `nft flush ruleset`. */
  #count(...chains: readonly string[]): bigint | null {
    try {
      const counters = chains.flatMap((chain) =>
        this.table.connection.dump(dumpNftCounters(VXLAN_TABLE, chain)).flat()
      );
      return counters.length === 0
        ? null
        : counters.reduce((sum, { packets }) => sum + packets, 0n);
    } catch {
      return null;
    }
  }

  /** Whether a table is there that has packets tracked: an earlier agent has decided so, or knew no other way. */
  #findsTracked(): boolean {
    const hasRules = (chain: string) =>
      this.table.connection.dump(dumpNftCounters(VXLAN_TABLE, chain)).length > 0;
    try {
      // Only with plain networks does the table have that chain.
      return hasRules(HOOKS.host.vxlanForward.name) && !hasRules(UNTRACKED_COUNTERS[0].before);
    } catch (error) {
      if (error instanceof NetlinkError) return false;
      throw error;
    }
  }
}
