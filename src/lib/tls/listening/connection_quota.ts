/**
 * Keeps strangers from crowding others out. A connection passes three stages, and each has its own places:
 *
 * 1. It waits for its first byte, for the turn of its source, and for the thread. Until then it costs no work of TLS.
 * 2. It shakes hands.
 * 3. If it is not a member's, it makes its one request.
 *
 * A source has turns for only the next few seconds. Its further connections stay in a backlog, which moves each time the source
 * proves to be a member or an operator. So a program's burst is served, and that of a stranger times out.
 *
 * The first two stages have a further place for each member of the cluster, because all members may come at once.
 *
 * Places and turns are shared fairly among sources. A source is an IPv4 address or an IPv6 /64, because one host can
 * use all addresses of a /64. The address of a member is a source of its own: strangers may be on its link.
 */
import type { Socket } from "node:net";
import {
  type Cancel,
  Cidr,
  type Clock,
  IpAddress,
  Pace,
  socketAddress,
} from "../../../base/mod.ts";
import { FairPlaces } from "./fair_places.ts";
import { HandshakeTurns, type Priority } from "./handshake_turns.ts";
import type { ListenerLimits } from "./limits.ts";
import { SourceBacklog } from "./source_backlog.ts";
import { WaitTimeouts } from "./wait_timeouts.ts";

/** How long a source waits for each handshake beyond a burst. One takes about 2 ms with its request. */
const HANDSHAKE_MS = 100;
/** Maximum number of a source's handshakes with normal priority that prove nothing, and how long each one counts. */
const UNPROVEN = { burst: 16, ms: 1_000 } as const;
/** How long a sender waits for each body of its maximum size beyond a burst. To check 1 MiB takes about 50 ms. */
const FULL_BODY_MS = 500;
/** Maximum number of such bodies that are handled without waiting. */
const BODY_BURST = 4;

/** What a {@linkcode ConnectionQuota} needs. */
export interface ConnectionQuotaOptions {
  readonly limits: ListenerLimits;
  readonly clock: Clock;
  /** Whether a member has this IPv6 address, in canonical text. */
  readonly isMemberAddress: (address: string) => boolean;
  /** Whether a manager has this address. Its handshakes never wait behind those of others: an election may need them. */
  readonly isManagerAddress: (address: string) => boolean;
  /** The number of members of the cluster. */
  readonly memberCount: () => number;
}

/** The places and turns of one listener. */
export class ConnectionQuota {
  readonly #options: ConnectionQuotaOptions;
  readonly #waiting: FairPlaces;
  readonly #handshakes: FairPlaces;
  readonly #strangers: FairPlaces;
  readonly #handshakePace: Pace;
  readonly #bodyPace: Pace;
  readonly #turns = new HandshakeTurns();
  /** The TCP sockets under TLS sockets that shake hands, by the address and port of the other end. */
  readonly #underneath = new Map<string, Socket>();

  /** For each source, oldest first: functions that begin a handshake before its turn. */
  readonly #queued = new Map<string, Set<() => void>>();

  readonly #priorityPace: Pace;
  readonly #timeouts: WaitTimeouts;
  readonly #backlog: SourceBacklog;

  constructor(options: ConnectionQuotaOptions) {
    const { limits, clock, memberCount } = options;
    this.#options = options;
    this.#waiting = new FairPlaces(() => limits.waiting + memberCount());
    this.#handshakes = new FairPlaces(() => limits.handshakes + memberCount());
    this.#strangers = new FairPlaces(() => limits.strangers);
    this.#timeouts = new WaitTimeouts(clock, limits.handshakeTimeoutMs);
    this.#backlog = new SourceBacklog(this.#timeouts);
    this.#handshakePace = new Pace(clock, (limits.handshakeBurst - 1) * HANDSHAKE_MS);
    this.#priorityPace = new Pace(clock, (UNPROVEN.burst - 1) * UNPROVEN.ms);
    this.#bodyPace = new Pace(clock, (BODY_BURST - 1) * FULL_BODY_MS);
  }

  /** Takes a new TCP connection. Calls `startTls` when its turn has come, unless it has ended before. */
  accept(socket: Socket, startTls: () => void): void {
    const { handshakeTimeoutMs } = this.#options.limits;
    const source = this.#sourceOf(socket);
    let cancel = this.#timeouts.start(source, () => socket.destroy());
    socket.on("error", () => {}).once("close", () => cancel());
    this.#waiting.take(socket, source);
    const shakeHands = () => {
      cancel();
      if (socket.destroyed) return false;
      this.#handshakeStarts(socket, source);
      startTls();
      return true;
    };
    const begin = () => {
      if (this.#options.isManagerAddress(source)) return void shakeHands();
      cancel = this.#timeouts.start(source, () => socket.destroy());
      socket.once("close", () => this.#turns.remove(shakeHands));
      this.#turns.add(shakeHands, this.#takePriority(source));
    };
    const takeTurn = () => {
      const waitMs = this.#handshakePace.waitMs(source);
      this.#handshakePace.charge(source, HANDSHAKE_MS);
      if (waitMs === 0) begin();
      else cancel = this.#queue(source, waitMs, begin);
    };
    socket.once("readable", () => {
      cancel();
      if (socket.readableLength === 0) socket.destroy();
      else if (this.#handshakePace.waitMs(source) <= handshakeTimeoutMs) takeTurn();
      else this.#backlog.add(source, socket, takeTurn);
    });
  }

  /** Notes that the handshake of a TLS socket is over, however it ended. */
  handshakeDone(socket: Socket): void {
    const underneath = this.#underneath.get(addressOf(socket));
    if (underneath !== undefined) this.#handshakes.leave(underneath);
  }

  /**
   * A member has made this handshake, so it does not count against its source, and the next one need not wait. All
   * hosts behind a router are one source, and they all come at once after an election.
   */
  noteMember(socket: Socket): void {
    const source = this.#sourceOf(socket);
    this.#handshakePace.charge(source, -HANDSHAKE_MS);
    this.#priorityPace.charge(source, -UNPROVEN.ms);
    const [next] = this.#queued.get(source) ?? [];
    next?.();
    this.#backlog.advance(source);
  }

  /** An operator has made this handshake, so the other connections of its source may wait longer. */
  noteOperator(socket: Socket): void {
    this.#timeouts.noteOperator(this.#sourceOf(socket));
  }

  /** Ends every connection that has not finished its handshake. */
  closeHandshakes(): void {
    this.#waiting.closeAll();
    this.#handshakes.closeAll();
  }

  /**
   * Takes one of the places for strangers until the socket closes; false if none is due to it.
   *
   * @param sender a key that the peer has proved and that the cluster knows; by default the connection's source
   */
  takeStranger(socket: Socket, sender: string = this.#sourceOf(socket)): boolean {
    if (!this.#strangers.isDueTo(sender)) return false;
    this.#strangers.take(socket, sender);
    return true;
  }

  /**
   * Resolves when a body may be handled, or when its connection has closed. So no sender can hold the thread.
   *
   * @param share size of the body as a share of its limit, 0 … 1
   * @param sender id of a member; by default the connection's source
   */
  async awaitTurn(
    socket: Socket,
    share: number,
    sender: string = this.#sourceOf(socket),
  ): Promise<void> {
    const waitMs = this.#bodyPace.waitMs(sender);
    this.#bodyPace.charge(sender, share * FULL_BODY_MS);
    if (waitMs > 0 && !socket.destroyed) {
      const { promise, resolve } = Promise.withResolvers<unknown>();
      const cancel = this.#options.clock.schedule(waitMs, () => resolve(null));
      socket.once("close", resolve);
      await promise;
      cancel();
      socket.off("close", resolve);
    }
    // Otherwise a sender's debt would outlast its flood.
    if (socket.destroyed) this.#bodyPace.charge(sender, -share * FULL_BODY_MS);
  }

  #queue(source: string, waitMs: number, begin: () => void): Cancel {
    const queue = this.#queued.get(source) ?? new Set();
    const leave = () => {
      cancel();
      if (queue.delete(go) && queue.size === 0) this.#queued.delete(source);
    };
    const go = () => {
      leave();
      begin();
    };
    const cancel = this.#options.clock.schedule(waitMs, go);
    this.#queued.set(source, queue.add(go));
    return leave;
  }

  #takePriority(source: string): Priority {
    if (this.#priorityPace.waitMs(source) > 0) return "low";
    this.#priorityPace.charge(source, UNPROVEN.ms);
    return "normal";
  }

  #handshakeStarts(socket: Socket, source: string): void {
    const key = addressOf(socket);
    this.#waiting.leave(socket);
    this.#handshakes.take(socket, source);
    this.#underneath.set(key, socket);
    socket.once("close", () => {
      if (this.#underneath.get(key) === socket) this.#underneath.delete(key);
    });
  }

  #sourceOf(socket: Socket): string {
    const [ip = ""] = ipOf(socket).split("%");
    if (!ip.includes(":") || this.#options.isMemberAddress(ip)) return ip;
    return `${Cidr.containing(IpAddress.parse(ip), 64)}`;
  }
}

/** IP address of the other end. For an IPv4 client on an IPv6 socket it is the IPv4 address. */
function ipOf(socket: Socket): string {
  return (socket.remoteAddress ?? "").replace(/^::ffff:(?=\d+\.\d+\.\d+\.\d+$)/, "");
}

/** IP address and port of the other end, `192.0.2.1:40000` or `[2001:db8::1]:40000`. */
export function addressOf(socket: Socket): string {
  return socketAddress(ipOf(socket), socket.remotePort ?? 0).address;
}
