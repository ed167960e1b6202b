import timers from "node:timers";
import {
  Backoff,
  type Bytes,
  type Clock,
  type Id,
  type Logger,
  messageOf,
  TurnBudget,
} from "../../base/mod.ts";
import { PacketStream, type PathHost, type TcpEffects } from "../../lib/paths/mod.ts";
import type { ByteStream } from "../../lib/tls/mod.ts";
import type { FrameDiversion, FramesListener } from "./diverted_frames.ts";

/** Maximum number of connections that a relay accepts. */
export const MAX_TCP_HOSTS = 256;
/** Maximum number of packets of one connection that are handed on before the next one has its turn. */
const BATCH_PACKETS = 64;
/** Maximum number of such batches before timers and other sockets are served. Raft's heartbeats wait no longer. */
const BATCHES_PER_TURN = 4;
/** Maximum number of bytes that wait for the kernel. Only an end that acknowledges what it has not read exceeds it. */
const MAX_UNWRITTEN_BYTES = 2 << 20;
/** Minimum time between the beginnings of two connections to one relay. It doubles until one has lasted. */
const PAUSES = { firstMs: 500, longestMs: 4_000 };

/** What the carrier needs of a TLS connection. */
export type CarrierConnection = Pick<ByteStream, "start" | "write" | "close" | "unwrittenBytes">;

/** Ports of {@linkcode TcpCarrier}. */
export interface TcpCarrierOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Connects to a relay; null: it is no manager, and so has no TCP port. */
  readonly dial: (relay: Id) => Promise<CarrierConnection> | null;
  /** @throws when there is no carrier */
  readonly divert: (listener: FramesListener) => FrameDiversion;
  readonly onDatagram: (datagram: Uint8Array, index: number) => void;
  /** The host with this index has a new connection, or none any more. */
  readonly onChange: (index: number, state: { readonly isOpen: boolean }) => void;
}

interface Line {
  readonly host: Pick<PathHost, "index" | "nodeId">;
  /** Who has made it. Two relays may have one each. */
  readonly maker: "this host" | "the other host";
  readonly connection: CarrierConnection;
  readonly stream: PacketStream;
  readonly openedAtMs: number;
}

/** Carries frames and datagrams over TLS, between hosts whose UDP does not pass and the managers that relay. */
export class TcpCarrier implements TcpEffects {
  readonly #options: TcpCarrierOptions;
  /** By node index. The newest is first, and is the one to send on. */
  readonly #lines = new Map<number, readonly Line[]>();
  readonly #tries = new Map<Id, { readonly pauses: Backoff; againAtMs: number }>();
  /** Those with received packets, in the order of their turns. */
  readonly #waiting = new Set<Line>();
  readonly #budget = new TurnBudget(timers, BATCHES_PER_TURN, () => this.#handOn());
  /** The hosts whose frames go by TCP. */
  readonly #carried = new Set<number>();
  #members: ReadonlyMap<Id, number> = new Map();
  #frames: FrameDiversion | null = null;

  constructor(options: TcpCarrierOptions) {
    this.#options = options;
  }

  /** Ends the connections of all other hosts. */
  setMembers(hosts: readonly Pick<PathHost, "index" | "nodeId">[]): void {
    this.#members = new Map(hosts.map(({ nodeId, index }) => [nodeId, index]));
    for (const line of this.#all()) {
      if (this.#members.get(line.host.nodeId) !== line.host.index) this.#end(line);
    }
    for (const id of this.#tries.keys()) if (!this.#members.has(id)) this.#tries.delete(id);
    const indexes = new Set(this.#members.values());
    for (const index of this.#carried) if (!indexes.has(index)) this.#carried.delete(index);
  }

  connect({ nodeId }: Pick<PathHost, "nodeId">): void {
    const { clock, dial, logger } = this.#options;
    const tries = this.#tries.get(nodeId) ?? { pauses: new Backoff(PAUSES), againAtMs: -Infinity };
    const beganAtMs = clock.monotonicMs();
    const dialled = beganAtMs < tries.againAtMs ? null : dial(nodeId);
    if (dialled === null) return;
    this.#tries.set(nodeId, tries);
    tries.againAtMs = Infinity;
    dialled.then(
      (connection) => this.#add(nodeId, connection, "this host"),
      (error: unknown) =>
        logger.debug("Cannot reach a relay over TCP", { relay: nodeId, reason: messageOf(error) }),
    ).finally(() => tries.againAtMs = beganAtMs + tries.pauses.next());
  }

  /** Takes a connection that a member has made. It replaces an earlier one of that member. */
  accept(nodeId: Id, connection: CarrierConnection): void {
    const isKnown = this.#lines.has(this.#members.get(nodeId) ?? -1);
    if (!isKnown && this.#lines.size >= MAX_TCP_HOSTS) return connection.close();
    this.#add(nodeId, connection, "the other host");
  }

  disconnect(index: number): void {
    for (const line of this.#lines.get(index) ?? []) {
      if (line.maker === "this host") this.#end(line);
    }
  }

  send(datagram: Bytes, index: number): void {
    this.#lines.get(index)?.[0]?.stream.send("datagram", [datagram], this.#nowMs);
  }

  /** Says whether the frames for a host go by TCP. The kernel must have no place for it meanwhile. @throws {SyscallError} */
  carry(index: number, { isByTcp }: { readonly isByTcp: boolean }): void {
    if (isByTcp === this.#carried.has(index)) return;
    if (isByTcp) this.#carried.add(index);
    else this.#carried.delete(index);
    this.#select();
  }

  /** Ends dead connections, and follows a carrier that was made anew. Call it twice a second. @throws {SyscallError} */
  check(): void {
    for (const line of this.#all()) if (line.stream.isDead(this.#nowMs)) this.#end(line);
    // While the copies are asked for, each packet of the carrier costs more.
    if (this.#frames?.isLost || this.#lines.size === 0) this.#closeFrames();
    if (this.#lines.size > 0) this.#openFrames();
  }

  /** There is no carrier, so no ping may get an answer. */
  disconnectAll(): void {
    for (const line of this.#all()) this.#end(line);
    this.#closeFrames();
  }

  /** Ends all connections, also those that are being made. */
  close(): void {
    this.#members = new Map();
    this.disconnectAll();
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  #all(): readonly Line[] {
    return [...this.#lines.values()].flat();
  }

  #add(nodeId: Id, connection: CarrierConnection, maker: Line["maker"]): void {
    const index = this.#members.get(nodeId);
    if (index === undefined) return connection.close();
    const stream = new PacketStream((bytes) => {
      if (connection.unwrittenBytes > MAX_UNWRITTEN_BYTES) connection.close();
      else connection.write(bytes);
    }, this.#nowMs);
    const line = { host: { index, nodeId }, maker, connection, stream, openedAtMs: this.#nowMs };
    const earlier = this.#lines.get(index) ?? [];
    this.#lines.set(index, [line, ...earlier]);
    for (const other of earlier) if (other.maker === maker) this.#end(other);
    try {
      // An answer to a ping promises that packets pass.
      this.#openFrames();
      this.#select();
    } catch (error) {
      this.#options.logger.warn("Cannot send packets over TCP", { reason: messageOf(error) });
      return this.#end(line);
    }
    this.#options.onChange(index, { isOpen: true });
    connection.start({
      onData: (bytes) => this.#receive(line, bytes),
      onClose: () => this.#end(line),
    });
  }

  #receive(line: Line, bytes: Bytes): void {
    if (!this.#lines.get(line.host.index)?.includes(line)) return;
    if (!line.stream.receive(bytes, this.#nowMs)) return this.#end(line);
    if (line.stream.hasWaiting) this.#waiting.add(line);
    this.#handOn();
  }

  #handOn(): void {
    // A line that is added again comes up again in this loop, after all others.
    for (const line of this.#waiting) {
      if (!this.#budget.hasRoom) return;
      this.#budget.spend();
      this.#waiting.delete(line);
      const frames: Uint8Array[] = [];
      for (const { kind, bytes } of line.stream.handOn(BATCH_PACKETS)) {
        if (kind === "frame") frames.push(bytes);
        else this.#options.onDatagram(bytes, line.host.index);
      }
      this.#frames?.deliver(frames);
      if (line.stream.hasWaiting) this.#waiting.add(line);
    }
  }

  #end(line: Line): void {
    const { index, nodeId } = line.host;
    const lines = this.#lines.get(index) ?? [];
    if (!lines.includes(line)) return;
    const others = lines.filter((other) => other !== line);
    if (others.length > 0) this.#lines.set(index, others);
    else this.#lines.delete(index);
    this.#waiting.delete(line);
    line.connection.close();
    if (this.#nowMs - line.openedAtMs > PAUSES.longestMs) this.#tries.get(nodeId)?.pauses.reset();
    if (others.length === 0) this.#options.onChange(index, { isOpen: false });
  }

  #openFrames(): void {
    if (this.#frames !== null) return;
    this.#frames = this.#options.divert((index, frames) =>
      this.#lines.get(index)?.[0]?.stream.send("frame", frames, this.#nowMs)
    );
    this.#select();
  }

  #select(): void {
    this.#frames?.select([...this.#carried].filter((index) => this.#lines.has(index)));
  }

  #closeFrames(): void {
    this.#frames?.close();
    this.#frames = null;
  }
}
