import type { Socket } from "node:net";
import type { Cancel } from "../../../base/mod.ts";
import type { WaitTimeouts } from "./wait_timeouts.ts";

interface Line {
  /** Oldest first, each with the function that lets it continue. */
  readonly waiting: Map<Socket, () => void>;
  cancelTimeout: Cancel;
}

/** Connections that wait for their source to prove itself. They cost no work, and the caller limits their number. */
export class SourceBacklog {
  readonly #timeouts: WaitTimeouts;
  readonly #lines = new Map<string, Line>();

  /** @param timeouts limit how long a source's connections are kept while none of them advances */
  constructor(timeouts: WaitTimeouts) {
    this.#timeouts = timeouts;
  }

  /** Holds a connection until {@linkcode advance} calls `proceed`, or closes it when its source times out. */
  add(source: string, socket: Socket, proceed: () => void): void {
    const line = this.#lines.get(source) ??
      { waiting: new Map(), cancelTimeout: this.#startTimeout(source) };
    this.#lines.set(source, line);
    line.waiting.set(socket, proceed);
    socket.once("close", () => this.#remove(source, socket));
  }

  /** Lets the oldest connection of a source continue, and gives the others more time. */
  advance(source: string): void {
    const line = this.#lines.get(source);
    const [oldest] = line?.waiting ?? [];
    if (line === undefined || oldest === undefined) return;
    const [socket, proceed] = oldest;
    line.cancelTimeout();
    line.cancelTimeout = this.#startTimeout(source);
    this.#remove(source, socket);
    proceed();
  }

  #remove(source: string, socket: Socket): void {
    const line = this.#lines.get(source);
    if (line === undefined || !line.waiting.delete(socket) || line.waiting.size > 0) return;
    line.cancelTimeout();
    this.#lines.delete(source);
  }

  #startTimeout(source: string): Cancel {
    return this.#timeouts.start(source, () => {
      const sockets = this.#lines.get(source)?.waiting.keys() ?? [];
      this.#lines.delete(source);
      for (const socket of sockets) socket.destroy();
    });
  }
}
