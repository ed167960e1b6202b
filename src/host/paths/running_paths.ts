import {
  type Cancel,
  type Clock,
  hostOf,
  type Id,
  IpAddress,
  type IpFamily,
  type Logger,
  messageOf,
  type Random,
  RepeatingTask,
} from "../../base/mod.ts";
import { CARRIER_FAMILIES, type CarrierLinks, CarrierTables } from "../../kernel/far/mod.ts";
import type { Host } from "../../kernel/mod.ts";
import {
  type CarrierEntry,
  type FoundPath,
  isTcp,
  PathFinder,
  type PathMembers,
  type UdpFlow,
} from "../../lib/paths/mod.ts";
import { uptimeMs, usualAddressTo, type Watcher } from "../../lib/sys/mod.ts";
import { CARRIER_PORT } from "../../protocol/mod.ts";
import type { CarrierDatagrams } from "./carrier_datagrams.ts";
import { DivertedFrames } from "./diverted_frames.ts";
import type { FloorsFile } from "./floors_file.ts";
import { PathSockets } from "./path_sockets.ts";
import { type CarrierConnection, TcpCarrier, type TcpCarrierOptions } from "./tcp_carrier.ts";
import { PeerTraffic } from "./traffic.ts";
import { watchUnderlay } from "./underlay_watch.ts";

/** How often to look at the carrier and its counters. */
const LOOK_MS = 500;
/** How long to wait for more changes in the kernel, and for more datagrams before the next tick. */
const SETTLE_MS = 20;
/** How often the accepted counters are stored. After a kill, recordings of that time can get one answer each. */
const STORE_MS = 1_000;
/** Where spare ports are drawn from: the kernel's usual range for clients. */
const SPARE_PORTS = { first: 32_768, count: 28_232 };

/** Ports of {@linkcode RunningPaths}. */
export interface RunningPathsOptions extends Pick<TcpCarrierOptions, "dial"> {
  readonly host: Host;
  readonly watcher: Pick<Watcher, "subscribe" | "openSharedPort" | "copySentFrames">;
  readonly datagrams: Pick<CarrierDatagrams, "take">;
  readonly floors: FloorsFile;
  readonly clock: Clock;
  readonly random: Random;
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
  readonly #tcp: TcpCarrier;
  readonly #ticks: RepeatingTask;
  readonly #looks: RepeatingTask;
  #members: PathMembers;
  #tables: CarrierTables | null = null;
  #carriers = NO_CARRIERS;
  /** Made when the carrier is first seen, whose entries it takes over. It outlives carriers. */
  #finder: PathFinder | null = null;
  /** Each is open only while the carrier's device of its family is up: an answer promises that packets pass. */
  readonly #families = new Map<
    IpFamily,
    { readonly sockets: PathSockets; readonly close: Cancel }
  >();
  /** The spare ports at which the carrier takes packets. */
  readonly #admitted = new Set<number>();
  /** Whether the kernel's entries have to be read. */
  #isStale = true;
  #storedAtMs = -Infinity;
  #failure: string | null = null;
  /** Resolves at the next tick. Null: nothing waits for one. */
  #ticked: PromiseWithResolvers<void> | null = null;

  /** Begins at once. */
  constructor(options: RunningPathsOptions, members: PathMembers) {
    const { clock } = this.#options = options;
    this.#members = members;
    this.#bootAtMs = clock.monotonicMs() - uptimeMs();
    this.#traffic = new PeerTraffic(clock);
    this.#ticks = new RepeatingTask(clock, () => this.#tick());
    this.#looks = new RepeatingTask(clock, () => this.#look());
    this.#tcp = new TcpCarrier({
      ...options,
      divert: (listener) => new DivertedFrames(options.watcher, listener),
      onDatagram: (datagram, index) => {
        if (this.#finder?.receiveByTcp(datagram, index, this.#nowMs)) this.#ticks.later(SETTLE_MS);
      },
      onChange: (index, state) => {
        this.#finder?.setTcp(index, state);
        this.#ticks.later(SETTLE_MS);
      },
    });
    this.#tcp.setMembers(members.hosts);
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

  /** As {@linkcode PathFinder.paths}. */
  paths(indexes?: readonly number[]): readonly FoundPath[] {
    return this.#finder?.paths(this.#nowMs, indexes) ?? [];
  }

  /** As {@linkcode PathFinder.relayPaths}. */
  relayPaths(): readonly FoundPath[] {
    return this.#finder?.relayPaths(this.#nowMs) ?? [];
  }

  /** As {@linkcode PathFinder.unanswered}. */
  unanswered(forMs: number): readonly Id[] {
    return this.#finder?.unanswered(forMs, this.#nowMs) ?? [];
  }

  /** As {@linkcode PathFinder.relaysByTcp}. */
  relaysByTcp(): readonly Id[] {
    return this.#finder?.relaysByTcp(this.#nowMs) ?? [];
  }

  /** Takes a connection that a member has made for its packets. Only a relay keeps it. */
  accept(nodeId: Id, connection: CarrierConnection): void {
    if (this.#members.isRelay && this.#finder !== null) this.#tcp.accept(nodeId, connection);
    else connection.close();
  }

  setMembers(members: PathMembers): void {
    this.#members = members;
    this.#tcp.setMembers(members.hosts);
    // A new host has no entry yet.
    if (this.#finder?.setMembers(members, this.#nowMs) !== false) this.#isStale = true;
    this.lookNow();
    void this.#ticks.want();
  }

  /** The datagram is lost while the carrier is down. */
  send(datagram: Uint8Array, flow: UdpFlow): void {
    for (const { sockets } of this.#families.values()) sockets.send(datagram, flow);
  }

  wake(indexes: Iterable<number>): void {
    for (const index of indexes) this.#finder?.wake(index, this.#nowMs);
    void this.#ticks.want();
  }

  /** Resolves when those of the present {@linkcode PathFinder.pendingPeers} that are wanted are no longer pending. */
  async awaitNewPaths(isWanted: (nodeId: Id) => boolean): Promise<void> {
    const awaited = new Set(this.#finder?.pendingPeers.filter(isWanted));
    // Without a socket, no further tick comes.
    while (this.#families.size > 0 && this.#finder?.pendingPeers.some((id) => awaited.has(id))) {
      await (this.#ticked ??= Promise.withResolvers()).promise;
    }
  }

  /** The carrier may have been made. */
  lookNow(): void {
    void this.#looks.want();
  }

  /** Takes all paths out of the kernel, and closes. */
  end(): void {
    this.#admitted.clear();
    this.#isStale = true;
    this.setMembers({ isRelay: false, hosts: [] });
    this.close();
  }

  /** The kernel goes on with the paths that it has. */
  close(): void {
    this.#ticks.close();
    this.#looks.close();
    this.#tcp.close();
    for (const { close } of this.#families.values()) close();
    this.#families.clear();
    this.#ticked?.resolve();
    this.#tables?.close();
    this.#tables = null;
    if (this.#finder !== null) this.#options.floors.write(this.#finder.floors);
  }

  #tick(): void {
    this.#ticked?.resolve();
    this.#ticked = null;
    if (this.#finder === null || this.#families.size === 0) return;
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
        this.#families.get(family)?.close();
        this.#families.delete(family);
      }
      this.#carriers = carriers;
      if (tables !== null && carriers.size > 0) this.#useCarriers(tables, carriers);
      if (carriers.has(4)) this.#tcp.check();
      else this.#tcp.disconnectAll();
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
      const { entries } = this.#finder ??= this.#newFinder(tables.adopt(live));
      tables.write(new Map([...entries].map(([at, one]) => [at, inKernel(one)])), this.#admitted);
      for (const [at, one] of entries) this.#tcp.carry(at, { isByTcp: isTcp(one) });
      this.#isStale = false;
    }
    const finder = this.#finder;
    for (const family of carriers.keys()) {
      if (!this.#families.has(family)) this.#openFamily(family, finder);
    }
    const readAtMs = this.#nowMs;
    this.#traffic.read(tables, [...carriers.values()]).then((reading) => {
      if (reading === null) return;
      finder.count(reading, readAtMs);
      if (reading.sent.size + reading.received.size > 0) void this.#ticks.want();
    }, (error: unknown) => void (this.#tables === tables && this.#fail(error)));
  }

  #newFinder({ entries, ports }: ReturnType<CarrierTables["adopt"]>): PathFinder {
    const { index, floors, onNewAddress } = this.#options;
    const finder = new PathFinder({
      index,
      adopted: entries,
      floors: floors.read(),
      send: (datagram, flow) => this.send(datagram, flow),
      usualAddressTo: (place) =>
        usualAddressTo(IpAddress.parse(hostOf(place)), CARRIER_PORT)?.toString() ?? null,
      ports: {
        open: () => this.#openSparePort(),
        admit: (port) => {
          this.#admitted.add(port);
          this.#write((tables) => tables.admit(this.#admitted));
        },
        close: (port) => this.#closeSparePort(port),
      },
      tcp: this.#tcp,
      onMove: (moved, entry) => this.#move(moved, entry),
      onNewAddress,
    });
    for (const port of ports) {
      this.#admitted.add(port);
      finder.adoptPort(port, this.#nowMs);
    }
    finder.setMembers(this.#members, this.#nowMs);
    return finder;
  }

  #move(index: number, entry: CarrierEntry): void {
    this.#options.logger.debug("A path has moved", { index, ...entry });
    this.#write((tables) => {
      // The old way ends first: a frame that took both would count as a replay.
      if (!isTcp(entry)) this.#tcp.carry(index, { isByTcp: false });
      tables.move(index, inKernel(entry));
      if (isTcp(entry)) this.#tcp.carry(index, { isByTcp: true });
    });
  }

  /** Writes at once: the datagrams that follow tell other hosts that packets pass. */
  #write(change: (tables: CarrierTables) => void): void {
    try {
      if (this.#tables !== null) change(this.#tables);
    } catch {
      // The next look writes again, and reports what still fails.
      this.#isStale = true;
    }
  }

  /** Null if the drawn port is taken. The next try draws again. */
  #openSparePort(): number | null {
    const port = SPARE_PORTS.first + this.#options.random.below(SPARE_PORTS.count);
    if (this.#admitted.has(port)) return null;
    try {
      if ([...this.#families.values()].every(({ sockets }) => sockets.open(port))) return port;
    } catch (error) {
      this.#fail(error);
    }
    this.#closeSparePort(port);
    return null;
  }

  #closeSparePort(port: number): void {
    for (const { sockets } of this.#families.values()) sockets.closePort(port);
    if (this.#admitted.delete(port)) this.#write((tables) => tables.admit(this.#admitted));
  }

  #openFamily(family: IpFamily, finder: PathFinder): void {
    using opened = new DisposableStack();
    opened.defer(watchUnderlay(this.#options.watcher, family, () => {
      finder.underlayChanged();
      this.#ticks.later(SETTLE_MS);
    }));
    const sockets = new PathSockets(family, {
      ...this.#options,
      onDatagram: (datagram, flow) => {
        if (this.#options.datagrams.take(datagram, flow)) return;
        if (finder.receive(datagram, flow, this.#nowMs)) this.#ticks.later(SETTLE_MS);
      },
    });
    opened.defer(() => sockets.close());
    for (const port of this.#admitted) sockets.open(port);
    const kept = opened.move();
    this.#families.set(family, { sockets, close: () => kept.dispose() });
    finder.underlayChanged();
    void this.#ticks.want();
  }

  #fail(error: unknown): void {
    const reason = messageOf(error);
    if (reason !== this.#failure) {
      this.#options.logger.warn("Cannot maintain the paths to other sites", { reason });
    }
    this.#failure = reason;
  }
}

/** The kernel has no place for a host that is reached by TCP. */
function inKernel(entry: CarrierEntry): CarrierEntry {
  return isTcp(entry) ? { ...entry, place: null } : entry;
}
