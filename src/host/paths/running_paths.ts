import {
  type Clock,
  type IpFamily,
  type Logger,
  messageOf,
  parseSocketAddress,
  RepeatingTask,
} from "../../base/mod.ts";
import { CARRIER_FAMILIES, type CarrierLinks, CarrierTables } from "../../kernel/far/mod.ts";
import type { Host } from "../../kernel/mod.ts";
import {
  type CarrierEntry,
  DATAGRAM_MAGIC,
  familyOfPlace,
  type FoundPath,
  PathFinder,
  type PathMembers,
} from "../../lib/paths/mod.ts";
import { type DatagramChannel, uptimeMs, type Watcher } from "../../lib/sys/mod.ts";
import { CARRIER_PORT } from "../../protocol/mod.ts";
import type { FloorsFile } from "./floors_file.ts";
import { PeerTraffic } from "./traffic.ts";
import { watchUnderlay } from "./underlay_watch.ts";

/** How often to look at the carrier and its counters. */
const LOOK_MS = 500;
/** How long to wait for more changes in the kernel, and for more datagrams before the next tick. */
const SETTLE_MS = 20;
/** How often the accepted counters are stored. After a kill, recordings of that time can get one answer each. */
const STORE_MS = 1_000;

/** Ports of {@linkcode RunningPaths}. */
export interface RunningPathsOptions {
  readonly host: Host;
  readonly watcher: Pick<Watcher, "subscribe" | "openSharedPort">;
  readonly floors: FloorsFile;
  readonly clock: Clock;
  readonly logger: Logger;
  /** This node's index. */
  readonly index: number;
  /** A relay sees this host at a new public address. */
  readonly onNewAddress: (address: string) => void;
}

const NO_CARRIERS: CarrierLinks = new Map();

/** The search for paths while a host needs it: connects a `PathFinder` with the socket, the kernel and the clock. */
export class RunningPaths {
  readonly #options: RunningPathsOptions;
  readonly #bootAtMs: number;
  readonly #traffic: PeerTraffic;
  readonly #ticks: RepeatingTask;
  readonly #looks: RepeatingTask;
  #members: PathMembers;
  #tables: CarrierTables | null = null;
  #carriers = NO_CARRIERS;
  /** Made when the carrier is first seen, whose entries it takes over. It outlives carriers. */
  #finder: PathFinder | null = null;
  /** Each is open only while the carrier's device of its family is up: an answer promises that packets pass. */
  readonly #sockets = new Map<IpFamily, DatagramChannel>();
  /** Whether the kernel's entries have to be read. */
  #isStale = true;
  #storedAtMs = -Infinity;
  #failure: string | null = null;

  /** Begins at once. */
  constructor(options: RunningPathsOptions, members: PathMembers) {
    const { clock } = this.#options = options;
    this.#members = members;
    this.#bootAtMs = clock.monotonicMs() - uptimeMs();
    this.#traffic = new PeerTraffic(clock);
    this.#ticks = new RepeatingTask(clock, () => this.#tick());
    this.#looks = new RepeatingTask(clock, () => this.#look());
    this.lookNow();
  }

  get members(): PathMembers {
    return this.#members;
  }

  /** Why the last look has failed, or null. */
  get failure(): string | null {
    return this.#failure;
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs() - this.#bootAtMs;
  }

  paths(): readonly FoundPath[] {
    return this.#finder?.paths(this.#nowMs) ?? [];
  }

  setMembers(members: PathMembers): void {
    this.#members = members;
    this.#finder?.setMembers(members, this.#nowMs);
    this.#isStale = true;
    this.lookNow();
    void this.#ticks.want();
  }

  wake(indexes: Iterable<number>): void {
    for (const index of indexes) this.#finder?.wake(index, this.#nowMs);
    void this.#ticks.want();
  }

  /** The carrier may have been made. */
  lookNow(): void {
    void this.#looks.want();
  }

  /** Takes all paths out of the kernel, and closes. */
  end(): void {
    this.setMembers({ isRelay: false, hosts: [] });
    this.close();
  }

  /** The kernel goes on with the paths that it has. */
  close(): void {
    this.#ticks.close();
    this.#looks.close();
    for (const socket of this.#sockets.values()) socket.close();
    this.#sockets.clear();
    this.#tables?.close();
    this.#tables = null;
    if (this.#finder !== null) this.#options.floors.write(this.#finder.floors);
  }

  #tick(): void {
    if (this.#finder === null || this.#sockets.size === 0) return;
    const nowMs = this.#nowMs;
    this.#ticks.later(this.#finder.tick(nowMs));
    if (nowMs - this.#storedAtMs < STORE_MS) return;
    this.#storedAtMs = nowMs;
    this.#options.floors.write(this.#finder.floors);
  }

  #look(): void {
    this.#looks.later(LOOK_MS);
    try {
      const tables = this.#openTables();
      const carriers = tables?.carriers() ?? NO_CARRIERS;
      for (const family of CARRIER_FAMILIES) {
        if (carriers.has(family) !== this.#carriers.has(family)) this.#isStale = true;
        if (carriers.has(family)) continue;
        this.#sockets.get(family)?.close();
        this.#sockets.delete(family);
      }
      this.#carriers = carriers;
      if (tables !== null && carriers.size > 0) this.#useCarriers(tables, carriers);
      this.#failure = null;
    } catch (error) {
      this.#fail(error);
    }
  }

  #openTables(): CarrierTables | null {
    if (this.#tables?.isLost) {
      this.#tables.close();
      this.#tables = null;
      this.#carriers = NO_CARRIERS;
    }
    return this.#tables ??= CarrierTables.open(this.#options.host, this.#options.index, () => {
      this.#isStale = true;
      this.#looks.later(SETTLE_MS);
    });
  }

  #useCarriers(tables: CarrierTables, carriers: CarrierLinks): void {
    if (this.#isStale || this.#finder === null) {
      const live = tables.read(carriers);
      const { entries } = this.#finder ??= this.#newFinder(live);
      tables.write(entries);
      this.#isStale = false;
    }
    for (const family of carriers.keys()) {
      if (!this.#sockets.has(family)) this.#openSocket(family, this.#finder);
    }
    this.#traffic.read(tables, [...carriers.values()]).then(
      (busy) => void (busy.size > 0 && this.wake(busy)),
      (error: unknown) => void (this.#tables === tables && this.#fail(error)),
    );
  }

  #newFinder(adopted: ReadonlyMap<number, CarrierEntry>): PathFinder {
    const { index, floors, onNewAddress } = this.#options;
    const finder = new PathFinder({
      index,
      adopted,
      floors: floors.read(),
      send: (datagram, to) =>
        void this.#sockets.get(familyOfPlace(to))?.send(datagram, parseSocketAddress(to)),
      onMove: (moved, entry) => this.#move(moved, entry),
      onNewAddress,
    });
    finder.setMembers(this.#members, this.#nowMs);
    return finder;
  }

  /** Writes at once: the datagrams that follow tell other hosts that packets pass. */
  #move(index: number, entry: CarrierEntry): void {
    this.#options.logger.debug("A path has moved", { index, ...entry });
    try {
      this.#tables?.move(index, entry);
    } catch {
      // The next look writes again, and reports what still fails.
      this.#isStale = true;
    }
  }

  #openSocket(family: IpFamily, finder: PathFinder): void {
    const { watcher } = this.#options;
    using opened = new DisposableStack();
    opened.defer(watchUnderlay(watcher, family, () => {
      finder.underlayChanged();
      this.#ticks.later(SETTLE_MS);
    }));
    const port = { namespace: null, family, port: CARRIER_PORT, magic: DATAGRAM_MAGIC };
    const { send, close } = watcher.openSharedPort(port, (datagram, { address }) => {
      if (finder.receive(datagram, address, this.#nowMs)) this.#ticks.later(SETTLE_MS);
    });
    opened.defer(close);
    const kept = opened.move();
    this.#sockets.set(family, { send, close: () => kept.dispose() });
    finder.underlayChanged();
    void this.#ticks.want();
  }

  #fail(error: unknown): void {
    const reason = messageOf(error);
    if (reason !== this.#failure) {
      this.#options.logger.warn("The paths to other sites cannot be kept", { reason });
    }
    this.#failure = reason;
  }
}
