import type { Random } from "../../base/mod.ts";
import { COUNT_ROUNDS, TRACE_LIMITS } from "./limits.ts";

/** Above the ports that Linux gives to clients. */
const FIRST_PORT = 61_024;
const BLOCK = (1 + COUNT_ROUNDS.length) * TRACE_LIMITS.ports;
const BLOCKS = Math.floor((0x10000 - FIRST_PORT) / BLOCK);

/** Gives out source ports in turn. A server that still waits for the handshake of an earlier probe sends no SYN-ACK to that port. */
export class ProbePorts {
  #block: number | null = null;

  /** The first port of a trace. */
  take(random: Random): number {
    this.#block = ((this.#block ?? random.below(BLOCKS)) + 1) % BLOCKS;
    return FIRST_PORT + this.#block * BLOCK;
  }
}
