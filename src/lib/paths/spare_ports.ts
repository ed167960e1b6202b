import { PathTiming } from "./timing.ts";

/** The sockets beside the carrier's. */
export interface SparePortEffects {
  /** Opens a free port for datagrams. Null: it cannot. */
  open(): number | null;
  /** The carrier must take packets at this open port from now on. */
  admit(port: number): void;
  /** Ends both. */
  close(port: number): void;
}

/**
 * The ports from which a host tries when the carrier's port gets no answer. A router may keep a bad flow: one without a
 * translation, or one that leads to a neighbour. Each retry on that flow would keep it alive.
 */
export class SparePorts {
  readonly #effects: SparePortEffects;
  /** When each open port was last needed. */
  readonly #neededAtMs = new Map<number, number>();
  readonly #admitted = new Set<number>();
  #trial: { readonly port: number | null; readonly atMs: number } = { port: null, atMs: -Infinity };

  constructor(effects: SparePortEffects) {
    this.#effects = effects;
  }

  /** Takes over a port that is open and admitted. */
  adopt(port: number, nowMs: number): void {
    this.#neededAtMs.set(port, nowMs);
    this.#admitted.add(port);
  }

  /** The port for tries. It changes, because its flows may be bad as well. Null: there is none. */
  trial(nowMs: number): number | null {
    if (nowMs - this.#trial.atMs >= PathTiming.trialPortMs) {
      const port = this.#effects.open();
      this.#trial = { port, atMs: nowMs };
      if (port !== null) this.#neededAtMs.set(port, nowMs);
    }
    return this.#trial.port;
  }

  /** An authentic datagram has come to the port. Its sender may send packets there as soon as it gets an answer. */
  heardAt(port: number, nowMs: number): void {
    this.#neededAtMs.set(port, nowMs);
    if (this.#admitted.has(port)) return;
    this.#admitted.add(port);
    this.#effects.admit(port);
  }

  /** Closes the ports that neither end of any pair needs. */
  sweep(isUsed: (port: number) => boolean, nowMs: number): void {
    for (const [port, atMs] of this.#neededAtMs) {
      if (nowMs - atMs < PathTiming.sparePortMs || isUsed(port)) continue;
      this.#neededAtMs.delete(port);
      this.#admitted.delete(port);
      this.#effects.close(port);
    }
  }
}
