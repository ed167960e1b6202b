import type { Socket } from "node:net";

/** A limited number of places for connections. When they run out, the source that has most of them loses its oldest. */
export class FairPlaces {
  readonly #limit: () => number;
  /** The connections of each source, oldest first. */
  readonly #bySource = new Map<string, Set<Socket>>();
  readonly #sources = new Map<Socket, string>();

  /** `limit` gives the present number of places. */
  constructor(limit: () => number) {
    this.#limit = limit;
  }

  /** Whether a place is free, or a different source would still have as many as this one after losing a place. */
  isDueTo(source: string): boolean {
    return this.#sources.size < this.#limit() ||
      this.#largest().size > (this.#bySource.get(source)?.size ?? 0) + 1;
  }

  /** Gives a connection a place until it leaves or closes. This may end a different connection. */
  take(socket: Socket, source: string): void {
    this.#sources.set(socket, source);
    this.#bySource.set(source, (this.#bySource.get(source) ?? new Set<Socket>()).add(socket));
    socket.once("close", () => this.leave(socket));
    if (this.#sources.size <= this.#limit()) return;
    const [oldest = socket] = this.#largest();
    this.leave(oldest);
    oldest.destroy();
  }

  /** Frees the place of a connection, if it has one. */
  leave(socket: Socket): void {
    const source = this.#sources.get(socket);
    if (source === undefined) return;
    this.#sources.delete(socket);
    const sockets = this.#bySource.get(source);
    sockets?.delete(socket);
    if (sockets?.size === 0) this.#bySource.delete(source);
  }

  /** Ends all connections that have a place. */
  closeAll(): void {
    for (const socket of this.#sources.keys()) socket.destroy();
  }

  #largest(): ReadonlySet<Socket> {
    let largest = new Set<Socket>();
    for (const sockets of this.#bySource.values()) {
      if (sockets.size > largest.size) largest = sockets;
    }
    return largest;
  }
}
