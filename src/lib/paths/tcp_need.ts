import type { Bytes } from "../../base/mod.ts";
import type { PathHost } from "./members.ts";
import { PathTiming } from "./timing.ts";

/** The TCP connections between hosts and relays. */
export interface TcpEffects {
  /** Tries to connect to a relay, unless that is under way or has just failed. */
  connect(relay: PathHost): void;
  /** Ends the connection that this host has made to the one with this index. */
  disconnect(index: number): void;
  /** Sends a datagram to the host with this index. It may be lost. */
  send(datagram: Bytes, index: number): void;
}

/** What a pair's need of TCP follows from. */
export interface TcpCondition {
  /** Whether the pair's own flow is TCP. */
  readonly isUsed: boolean;
  /** For how long that flow has not answered. */
  readonly silentForMs: number;
  readonly searchedAtMs: number;
}

/** Says when a pair opens and closes its TCP connection. */
export class TcpNeed {
  isOpen = false;
  /** The search after which it has last connected. */
  #triedAfterMs = -Infinity;
  #neededAtMs = -Infinity;
  /** When the first ping has come by TCP since the last answer by UDP. */
  #pingedAtMs: number | null = null;

  /**
   * Whether to answer a ping by TCP, at an end that still sends by UDP. The silence may have been that of its own agent, so UDP has
   * one more turn. A detour would lose packets: no change of carrier is atomic, and TCP ends with the agent.
   */
  mayAnswer(nowMs: number): boolean {
    this.#pingedAtMs ??= nowMs;
    return nowMs - this.#pingedAtMs >= PathTiming.deadMs;
  }

  udpHasAnswered(): void {
    this.#pingedAtMs = null;
  }

  /** Null: nothing is to be done. */
  step(
    { isUsed, silentForMs, searchedAtMs }: TcpCondition,
    nowMs: number,
  ): "connect" | "disconnect" | null {
    if (isUsed || silentForMs > 0 || !this.isOpen) this.#neededAtMs = nowMs;
    if (this.isOpen) return nowMs - this.#neededAtMs > PathTiming.tcpLingerMs ? "disconnect" : null;
    if (searchedAtMs === this.#triedAfterMs) return null;
    // UDP has its turn first. Otherwise a relay that comes back would get a handshake from every host.
    const hasUdpFailed = silentForMs >= PathTiming.tcpAfterMs &&
      nowMs - searchedAtMs >= PathTiming.lateMs;
    if (!isUsed && !hasUdpFailed) return null;
    this.#triedAfterMs = searchedAtMs;
    return "connect";
  }
}
