import {
  type Cancel,
  type Clock,
  type Frame,
  type Id,
  type Logger,
  newId,
  parseSocketAddress,
  type Random,
} from "../../../base/mod.ts";
import type { PeerIdentity } from "../../ca/mod.ts";
import type { Dialer } from "../dialing/dialer.ts";
import type { ByteStream, Upgrade } from "../listening/upgrade.ts";
import { IncomingStream } from "./incoming_stream.ts";
import { OutgoingStream, type StreamStats } from "./outgoing_stream.ts";
import { DEFAULT_STREAM_LIMITS, type StreamLimits } from "./stream_limits.ts";

/** Options of {@linkcode ManagerStreams}. */
export interface ManagerStreamsOptions {
  /** This manager. */
  readonly selfId: Id;
  /** Connects to the other managers. */
  readonly dialer: Dialer;
  /** For dates, silence and retries. */
  readonly clock: Clock;
  /** Spreads retries over time. */
  readonly random: Random;
  /** Logs managers that cannot be reached. */
  readonly logger: Logger;
  /** The address on which a manager listens, according to the state. */
  readonly addressOf: (id: Id) => string | null;
  /** The names and addresses at which other sites reach a manager; by default it has none. */
  readonly publicAddressesOf?: (id: Id) => readonly string[];
  /** The address on which this manager listens. The others are told it, because their state may lack it. */
  readonly ownAddress: () => string | null;
  /** Whether the state has this manager's key on record; by default it has none. */
  readonly isOnRecord?: (peer: PeerIdentity) => boolean;
  /** Limits that differ from the defaults. */
  readonly limits?: Partial<StreamLimits>;
}

/** Frames of one lane do not wait behind those of the other. */
export type Lane = "log" | "snapshot";
const LANES: readonly string[] = ["log", "snapshot"] satisfies Lane[];

const PROTOCOL = "agent-raft/1";
const PATH = "/v1/raft";
const LANE_HEADER = "agent-lane";
const ADDRESS_HEADER = "agent-control-address";
/** A random id of the sending process. A copy of a manager has the same certificate, but a different id. */
const INSTANCE_HEADER = "agent-instance";
/** Maximum number of incoming streams per manager and lane: the current one and its replacement. */
const MAX_INCOMING_PER_LANE = 2;

/** The outgoing streams to one manager. */
interface Peer {
  readonly log: OutgoingStream;
  readonly snapshot: OutgoingStream;
}

/**
 * Streams of frames between managers, on the cluster's one port: one per pair, direction and lane. The caller
 * gives the frames a meaning; the connection has proved their sender.
 *
 * TLS here reads everything that arrives, and gives the sender no back-pressure. So each stream has a window,
 * which the receiver opens by acknowledging. Frames beyond the window are dropped, because they would only
 * get older: the protocol above repeats itself. A cut network is detected by silence.
 */
export class ManagerStreams {
  readonly #options: ManagerStreamsOptions;
  readonly #limits: StreamLimits;
  readonly #instance: Id;
  readonly #peers = new Map<Id, Peer>();
  readonly #incoming = new Set<IncomingStream>();
  /** Addresses on which managers say they listen. Each manager reports only its own. */
  readonly #told = new Map<Id, string>();
  readonly #refusedOld = new Set<Id>();
  #kept: ReadonlySet<Id> = new Set();
  #receiver: ((from: Id, frame: Frame) => void) | null = null;
  #cancelCheck: Cancel | null = null;
  #checkedAtMs = 0;
  #isClosed = false;

  /** Makes no connection yet. */
  constructor(options: ManagerStreamsOptions) {
    this.#options = options;
    this.#instance = newId(options.random);
    this.#limits = { ...DEFAULT_STREAM_LIMITS, ...options.limits };
  }

  /** For {@linkcode ListenerOptions.upgrades}. */
  get upgrade(): Upgrade {
    return { protocol: PROTOCOL, accept: (stream) => this.#accept(stream) };
  }

  /** Passes every incoming frame to `receiver`. Without a receiver, frames are dropped. */
  listen(receiver: ((from: Id, frame: Frame) => void) | null): void {
    this.#receiver = receiver;
  }

  /** Sends frames of kinds below 240 to a manager. Either all of them are sent, or all are dropped. */
  send(to: Id, frames: readonly Frame[], lane: Lane): void {
    if (this.#isClosed || to === this.#options.selfId) return;
    this.#peer(to)[lane].send(frames);
  }

  /** Keeps connections to these managers, even when there is nothing to send. */
  setPeers(ids: readonly Id[]): void {
    if (this.#isClosed) return;
    this.#kept = new Set(ids.filter((id) => id !== this.#options.selfId));
    for (const id of this.#kept) {
      const { log } = this.#peer(id);
      log.isKept = true;
      log.connect();
    }
    for (const [id, { log }] of this.#peers) log.isKept = this.#kept.has(id);
  }

  /** Replaces every connection, because this manager has a new certificate. The old ones end after that. */
  renew(): void {
    for (const { log, snapshot } of this.#peers.values()) {
      log.renew();
      snapshot.renew();
    }
  }

  /** A manager has answered at this address, which the state may lack. */
  relocate(id: Id, address: string): void {
    this.#remember(id, address);
    this.#peers.get(id)?.log.connectNow();
  }

  /** Ends all streams with a manager that is no longer a member. */
  closePeer(id: Id): void {
    const peer = this.#peers.get(id);
    peer?.log.close();
    peer?.snapshot.close();
    this.#peers.delete(id);
    this.#told.delete(id);
    for (const incoming of this.#incoming) {
      if (incoming.stream.peer.id === id) incoming.stream.close();
    }
  }

  /** State of the streams to a manager. */
  stats(id: Id): Readonly<Record<Lane, StreamStats>> | null {
    const peer = this.#peers.get(id);
    return peer === undefined ? null : { log: peer.log.stats, snapshot: peer.snapshot.stats };
  }

  /** Ends every stream. */
  close(): void {
    this.#isClosed = true;
    this.#receiver = null;
    this.#cancelCheck?.();
    this.#cancelCheck = null;
    for (const id of [...this.#peers.keys()]) this.closePeer(id);
    for (const { stream } of [...this.#incoming]) stream.close();
  }

  #peer(id: Id): Peer {
    let peer = this.#peers.get(id);
    if (peer === undefined) {
      peer = { log: this.#outgoing(id, "log"), snapshot: this.#outgoing(id, "snapshot") };
      this.#peers.set(id, peer);
      this.#planCheck();
    }
    return peer;
  }

  #outgoing(to: Id, lane: Lane): OutgoingStream {
    const { clock, random, logger, dialer, addressOf, ownAddress, isOnRecord } = this.#options;
    const publicAddresses = () => this.#options.publicAddressesOf?.(to) ?? [];
    const addresses = () => {
      const known = [...publicAddresses(), this.#told.get(to) ?? null, addressOf(to)];
      return [...new Set(known.filter((one) => one !== null))];
    };
    return new OutgoingStream({
      to,
      clock,
      random,
      logger,
      limits: this.#limits,
      addresses,
      dial: (address, signal) => {
        const own = ownAddress();
        return dialer.openUpgrade({
          address,
          // Its own address may be dead in this site, or be that of this manager.
          route: publicAddresses().length === 0
            ? null
            : { id: to, addresses: addresses(), isOther: () => true },
          path: PATH,
          protocol: PROTOCOL,
          headers: {
            [LANE_HEADER]: lane,
            [INSTANCE_HEADER]: this.#instance,
            ...(own !== null && { [ADDRESS_HEADER]: own }),
          },
          signal,
          timeoutMs: this.#limits.connectTimeoutMs,
          ...(isOnRecord && { acceptsOutdated: isOnRecord }),
        });
      },
    });
  }

  #accept(stream: ByteStream): void {
    const { clock, logger, selfId } = this.#options;
    const { id } = stream.peer;
    const lane = stream.headers.get(LANE_HEADER) ?? "";
    if (this.#isClosed || id === selfId || !LANES.includes(lane)) return stream.close();
    if (!stream.headers.has(INSTANCE_HEADER)) return this.#refuseOld(stream);
    if (this.#isFromCopy(stream)) return stream.close();
    this.#remember(id, stream.headers.get(ADDRESS_HEADER));
    const others = [...this.#incoming].filter((other) =>
      other.stream.peer.id === id && other.lane === lane
    );
    if (others.length >= MAX_INCOMING_PER_LANE) others[0]?.stream.close();
    const incoming = new IncomingStream({
      stream,
      lane,
      clock,
      limits: this.#limits,
      deliver: (frame) => this.#receiver?.(id, frame),
      onClose: (why) => {
        this.#incoming.delete(incoming);
        if (why === null) return;
        logger.warn("A manager's stream was ended", { manager: id, reason: why });
      },
    });
    this.#incoming.add(incoming);
    this.#planCheck();
    incoming.start();
    this.#peers.get(id)?.log.connectNow();
  }

  /** A manager of c7976cd names no instance. Its entries would have a different result here than there. */
  #refuseOld(stream: ByteStream): void {
    const { id } = stream.peer;
    stream.close();
    if (this.#refusedOld.has(id)) return;
    this.#refusedOld.add(id);
    this.#options.logger.warn(
      "A manager runs a version of agent that cannot share a log with this one: upgrade it",
      { manager: id, address: stream.address },
    );
  }

  /** Whether a different process still speaks as this manager. Two of them could vote twice in a term. */
  #isFromCopy({ peer, headers }: ByteStream): boolean {
    return [...this.#incoming].some(({ stream }) =>
      stream.peer.id === peer.id &&
      stream.headers.get(INSTANCE_HEADER) !== headers.get(INSTANCE_HEADER)
    );
  }

  #remember(id: Id, address: string | null): void {
    if (address === null) return;
    try {
      this.#told.set(id, parseSocketAddress(address).address);
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
    }
  }

  #planCheck(): void {
    if (this.#cancelCheck !== null || this.#isClosed) return;
    this.#checkedAtMs = this.#options.clock.monotonicMs();
    this.#cancelCheck = this.#options.clock.schedule(this.#limits.pingIntervalMs, () => {
      this.#cancelCheck = null;
      this.#check();
      if (this.#peers.size + this.#incoming.size > 0) this.#planCheck();
    });
  }

  #check(): void {
    const passedMs = this.#options.clock.monotonicMs() - this.#checkedAtMs;
    // While this process stood still, it has sent no pings. Afterwards it runs its timers before it reads what has arrived.
    const stalledMs = Math.max(0, passedMs - this.#limits.pingIntervalMs);
    for (const incoming of [...this.#incoming]) incoming.check({ stalledMs });
    for (const [id, { log, snapshot }] of [...this.#peers]) {
      log.check({ stalledMs });
      snapshot.check({ stalledMs });
      if (log.isIdle && snapshot.isIdle) {
        log.close();
        snapshot.close();
        this.#peers.delete(id);
      } else if (snapshot.isIdle) {
        snapshot.rest();
      }
    }
  }
}
