import { type Clock, type Id, type Logger, RepeatingTask } from "../../base/mod.ts";
import type { BootKeyPair } from "../../lib/esp/mod.ts";
import { type FoundPath, PACKET_PROTOCOL } from "../../lib/paths/mod.ts";
import type { ByteStream } from "../../lib/tls/mod.ts";
import type {
  KnownFault,
  LineMeasurement,
  PeerPath,
  Projection,
  SiteHost,
} from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";
import type { FarPaths, PathFacts, RunFiles } from "../mod.ts";
import { CarrierDatagrams } from "./carrier_datagrams.ts";
import { FloorsFile } from "./floors_file.ts";
import { LineMeter } from "./line_meter.ts";
import { pathMembersOf } from "./members.ts";
import { lineFaults, pathFaults, PATIENCE_MS } from "./path_faults.ts";
import { ipsAmong, PublicNames } from "./public_names.ts";
import { RunningPaths, type RunningPathsOptions } from "./running_paths.ts";

/** How often to see whether a host may have a different address. */
const DOUBT_MS = 1_000;
/** How long {@linkcode HostPaths.wake} waits for a direct path of a pair that has a relay. */
const TRY_MS = 1_000;
/** How long it waits for a pair that has no path. */
const WAKE_MS = 2_000;
const WAKE_STEP_MS = 25;
/** Minimum time between two reconnections. A relay that lies about this host's address must not keep it from the leader. */
const RECONNECT_MS = 5_000;

/** What the paths need of the host's agent. */
export interface PathsAgent {
  /** The projection and the boot key to go by. */
  readonly pathFacts: PathFacts;
  /** Whether the stream from the leader is up. */
  readonly connected: boolean;
  /** The IP address at which each manager has last answered. */
  readonly reachedManagers: ReadonlyMap<Id, string>;
  /** Makes all connections to managers anew. */
  reconnect(): void;
  /** Makes a connection to a manager for a different protocol than HTTP; null: the node is no known manager. */
  openUpgrade(manager: Id, protocol: string): Promise<ByteStream> | null;
}

/** Ports of {@linkcode HostPaths}. */
export interface HostPathsOptions extends Pick<RunningPathsOptions, "host" | "watcher" | "random"> {
  /** The agent, which is made later. */
  readonly agent: () => PathsAgent;
  /** Files that a reboot removes. */
  readonly files: RunFiles;
  /** The IP addresses of a name; none if it has none. Never rejects. */
  readonly lookUp: (name: string) => Promise<readonly string[]>;
  /** Time. */
  readonly clock: Clock;
  /** Where log lines go. */
  readonly logger: Logger;
}

/** This host's paths to other sites. It has no socket and no timer unless the host has a far peer or is a relay. */
export class HostPaths implements FarPaths {
  /** For what hosts tell each other without a leader. */
  readonly datagrams: CarrierDatagrams = new CarrierDatagrams(() => this.#running);
  readonly #options: HostPathsOptions;
  readonly #floors: FloorsFile;
  readonly #names: PublicNames;
  readonly #doubts: RepeatingTask;
  readonly #meter = new LineMeter();
  /** Node indexes of the relays in other sites. */
  #farRelays: readonly number[] = [];
  #running: RunningPaths | null = null;
  /** What the members were last made of. */
  #taken: { readonly projection: Projection; readonly pair: BootKeyPair | null } | null = null;
  /** A manager behind a NAT may have no public address but the one that this host has joined by. */
  #reached: ReadonlyMap<Id, string> = new Map();
  #reconnectedAtMs = -Infinity;

  /** Nothing happens before {@linkcode HostPaths.update}. */
  constructor(options: HostPathsOptions) {
    const { clock, lookUp, files } = this.#options = options;
    this.#floors = new FloorsFile(files);
    this.#names = new PublicNames({ clock, lookUp, onChange: () => this.#takeMembers() });
    this.#doubts = new RepeatingTask(clock, () => this.#doubtAddresses());
  }

  /** The projection, the boot key or the kernel may have changed. */
  update(): void {
    const { projection, pair } = this.#options.agent().pathFacts;
    if (projection === null) return;
    if (projection === this.#taken?.projection && pair === this.#taken.pair) {
      return this.#running?.lookNow();
    }
    this.#taken = { projection, pair };
    this.#takeMembers();
  }

  /** As {@linkcode FarPaths.list}. */
  list(): readonly PeerPath[] | null {
    const sites = this.#taken?.projection.sites;
    if (sites === undefined) return null;
    if (this.#running === null) return [];
    const far = sites.hosts.filter(({ site }) => site !== sites.own);
    return this.#running.paths(far.map(({ index }) => index)).map((
      { nodeId, way, relayId, roundTripMs, isIdle, isByTcp },
    ) => {
      const path = { nodeId, way, relayId, roundTripMs, isIdle };
      return isByTcp ? { ...path, isByTcp } : path;
    });
  }

  /** The paths to the relays of all sites. */
  relays(): readonly FoundPath[] {
    return this.#running?.relayPaths() ?? [];
  }

  /** This host's line to other sites; null while no relay there answers. */
  line(): LineMeasurement | null {
    const paths = this.#running?.paths(this.#farRelays) ?? [];
    return this.#meter.measure(paths, this.#options.clock.monotonicMs());
  }

  /** Takes a connection that a member has made to this manager for its packets. */
  accept(stream: ByteStream): void {
    if (this.#running === null) stream.close();
    else this.#running.accept(stream.peer.id, stream);
  }

  /** As {@linkcode FarPaths.wake}. */
  async wake(nodeIds: readonly Id[]): Promise<void> {
    const { clock } = this.#options;
    this.update();
    const running = this.#running;
    const wanted = new Set(nodeIds);
    const peers = running?.members.hosts.filter((one) => one.isPeer && wanted.has(one.nodeId));
    if (running === null || peers === undefined) return;
    const indexes = peers.map(({ index }) => index);
    running.wake(indexes);
    const beganAtMs = clock.monotonicMs();
    while (this.#running === running) {
      const waitedMs = clock.monotonicMs() - beganAtMs;
      const settled = running.paths(indexes).filter(({ way }) =>
        way === "direct" || (way === "relayed" && waitedMs >= TRY_MS)
      );
      if (settled.length === indexes.length || waitedMs >= WAKE_MS) return;
      await new Promise<void>((resolve) => clock.schedule(WAKE_STEP_MS, resolve));
    }
  }

  /** As {@linkcode RunningPaths.awaitNewPaths}. */
  async awaitNewPaths(isWanted: (nodeId: Id) => boolean): Promise<void> {
    await this.#running?.awaitNewPaths(isWanted);
  }

  /** What is wrong now. */
  faults(): readonly KnownFault[] {
    const [running, sites] = [this.#running, this.#taken?.projection.sites];
    if (running === null || sites === undefined) return [];
    const { failure, members } = running;
    if (failure !== null) {
      return faultIf("host-incomplete", `Cannot maintain the paths to other sites: ${failure}`);
    }
    const hasLeader = this.#options.agent().connected;
    const unanswered = running.unanswered(PATIENCE_MS);
    const byTcp = running.relaysByTcp();
    return [
      ...pathFaults({ sites, members, paths: running.paths(), unanswered, byTcp, hasLeader }),
      ...lineFaults(this.line()),
    ];
  }

  /** Stops; the kernel goes on with the paths that it has. */
  close(): void {
    this.#doubts.close();
    this.#running?.close();
    this.#running = null;
  }

  #takeMembers(): void {
    if (this.#taken === null || this.#doubts.isClosed) return;
    const { projection, pair } = this.#taken;
    this.#names.keep(new Set(projection.sites?.hosts.flatMap(({ publicHosts }) => publicHosts)));
    this.#reached = this.#options.agent().reachedManagers;
    const addressesOf = ({ nodeId, publicHosts }: SiteHost): readonly string[] => {
      const named = publicHosts.flatMap((name) => this.#names.addressesOf(name));
      const reached = this.#reached.get(nodeId);
      return reached === undefined ? named : [...ipsAmong([reached]).map(String), ...named];
    };
    const members = pathMembersOf(projection, pair, addressesOf);
    const { sites } = projection;
    this.#farRelays = sites?.hosts.filter(({ isRelay, site }) => isRelay && site !== sites.own)
      .map(({ index }) => index) ?? [];
    if (members === null) {
      this.#running?.end();
      this.#running = null;
    } else if (this.#running !== null) this.#running.setMembers(members);
    else {
      this.#running = new RunningPaths({
        ...this.#options,
        datagrams: this.datagrams,
        floors: this.#floors,
        index: projection.node.index,
        dial: (relay) => this.#options.agent().openUpgrade(relay, PACKET_PROTOCOL),
        onNewAddress: (address) => this.#onNewAddress(address),
      }, members);
      this.#doubts.later(DOUBT_MS);
    }
  }

  #doubtAddresses(): void {
    if (this.#running === null) return;
    this.#doubts.later(DOUBT_MS);
    const named =
      this.#taken?.projection.sites?.hosts.filter((one) => one.publicHosts.length > 0) ?? [];
    const unreached = new Set(
      this.#running.paths(named.map(({ index }) => index)).filter(({ way, isIdle }) =>
        way === "none" || (way === "relayed" && !isIdle)
      ).map(({ nodeId }) => nodeId),
    );
    for (const { nodeId, publicHosts } of named) {
      if (unreached.has(nodeId)) { for (const name of publicHosts) this.#names.doubt(name); }
    }
    const reached = [...this.#options.agent().reachedManagers];
    if (reached.some(([id, address]) => address !== this.#reached.get(id))) this.#takeMembers();
  }

  #onNewAddress(address: string): void {
    const { clock, logger, agent } = this.#options;
    if (clock.monotonicMs() - this.#reconnectedAtMs < RECONNECT_MS) return;
    this.#reconnectedAtMs = clock.monotonicMs();
    logger.info("This host has a new public address", { address });
    agent().reconnect();
  }
}
