import type { TLSSocket } from "node:tls";
import { type Cancel, type Clock, untilBeatMs } from "../../../base/mod.ts";

/** An open connection, in either direction. */
export interface OpenConnection {
  readonly socket: TLSSocket;
  /** When it has to end at the latest, as wall-clock time; `Infinity` without a certificate. */
  readonly notAfterMs: number;
}

/** How often expiry is checked at least, because wall clocks jump. */
const MAX_SWEEP_INTERVAL_MS = 5_000;

/**
 * The open connections, each until its socket closes. A single timer ends those whose certificate has
 * expired, because a certificate lives up to 90 days and timers wrap after 25.
 */
export class ConnectionTable<T extends OpenConnection> {
  readonly #connections = new Map<TLSSocket, T>();
  readonly #clock: Clock;
  readonly #onSweep: () => void;
  #sweepAtMs = Infinity;
  #cancelSweep: Cancel = () => {};

  /** @param onSweep called after each check, at least every five seconds while there are connections */
  constructor(clock: Clock, onSweep: () => void = () => {}) {
    this.#clock = clock;
    this.#onSweep = onSweep;
  }

  /** Adds a connection, unless its socket is closed already. */
  add(connection: T): void {
    const { socket } = connection;
    if (socket.destroyed) return;
    this.#connections.set(socket, connection);
    socket.once("close", () => {
      this.#connections.delete(socket);
      if (this.#connections.size === 0) this.#stop();
    });
    this.#plan(connection.notAfterMs);
  }

  get(socket: TLSSocket): T | undefined {
    return this.#connections.get(socket);
  }

  get size(): number {
    return this.#connections.size;
  }

  /** A copy of the list, so that connections may be closed while it is read. */
  values(): T[] {
    return [...this.#connections.values()];
  }

  closeAll(): void {
    for (const { socket } of this.values()) socket.destroy();
  }

  #sweep(): void {
    this.#sweepAtMs = Infinity;
    const nowMs = this.#clock.nowMs();
    let earliestMs = Infinity;
    for (const { socket, notAfterMs } of this.values()) {
      if (notAfterMs <= nowMs) socket.destroy();
      else earliestMs = Math.min(earliestMs, notAfterMs);
    }
    this.#onSweep();
    if (this.#connections.size > 0) this.#plan(earliestMs);
  }

  #plan(notAfterMs: number): void {
    const nowMs = this.#clock.nowMs();
    const atMs = Math.min(notAfterMs, nowMs + untilBeatMs(this.#clock, MAX_SWEEP_INTERVAL_MS));
    if (atMs >= this.#sweepAtMs) return;
    this.#cancelSweep();
    this.#sweepAtMs = atMs;
    this.#cancelSweep = this.#clock.schedule(Math.max(0, atMs - nowMs), () => this.#sweep());
  }

  #stop(): void {
    this.#cancelSweep();
    this.#sweepAtMs = Infinity;
  }
}
