import { PathTiming } from "./timing.ts";

/**
 * Tells when packets pass in both directions between this host and a new peer.
 *
 * A host sends only after it has had a pong, so the first pong that this host sends opens the way back. The peer has
 * handled that pong once it answers a later ping.
 */
export class PathSetup {
  #deadlineMs: number;
  #hasRelay = false;
  #firstPongAtMs: number | null = null;

  constructor(nowMs: number) {
    this.#deadlineMs = nowMs + PathTiming.setupMs;
  }

  /** Whether to stop waiting, because the peer or the relays may be down. */
  hasTimedOut(nowMs: number): boolean {
    return nowMs >= this.#deadlineMs;
  }

  /** This host reaches a relay. A peer behind a NAT could not answer before, so its time begins only now. */
  relayReached(nowMs: number): void {
    if (!this.#hasRelay) this.#deadlineMs = nowMs + PathTiming.setupMs;
    this.#hasRelay = true;
  }

  /** This host has answered a ping. @returns whether it was the first */
  pongSent(nowMs: number): boolean {
    const isFirst = this.#firstPongAtMs === null;
    this.#firstPongAtMs ??= nowMs;
    return isFirst;
  }

  /** Whether the answer to a ping of this time completes the setup. */
  isCompletedBy(pingedAtMs: number): boolean {
    return this.#firstPongAtMs !== null && pingedAtMs >= this.#firstPongAtMs;
  }
}
