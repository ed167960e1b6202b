/**
 * The return from a backup uplink. A router with two uplinks keeps each flow on the one where it began, and keepalives never let
 * a flow end. So after its public address has changed, a host sometimes pings a relay from a new port, to see which uplink new flows
 * take. If that is a different one, the address in use is stale, and each pair that uses it looks for a new flow.
 *
 * The primary uplink is not recognized by its old address, because DSL often comes back with a new one.
 */
import { Backoff, hostOf } from "../../base/mod.ts";
import type { UdpPlace } from "./datagram.ts";
import { PathTiming } from "./timing.ts";

/** How many probes in a row must agree. Each disagreement doubles it: a router that balances its uplinks agrees only by chance. */
const QUORUM = { first: 3, highest: 24 } as const;

/** Decides when a host probes, and which of its public addresses is stale. */
export class Failback {
  readonly #pauses = new Backoff({
    firstMs: PathTiming.firstFailbackMs,
    longestMs: PathTiming.longestFailbackMs,
  });
  /** The public address in use; null until it has changed once. */
  #address: string | null = null;
  #probeAtMs = Infinity;
  #quorum: number = QUORUM.first;
  #candidate: { readonly address: string; votes: number } | null = null;
  #stale: { readonly address: string; readonly sinceMs: number } | null = null;

  /** A relay sees this host at a new address. */
  addressChanged(address: string, nowMs: number): void {
    this.#address = address;
    this.#candidate = null;
    this.#pauses.reset();
    this.#probeAtMs = nowMs + this.#pauses.next();
  }

  /** Whether to probe now, at a relay that sees this host at `seen`. If so, the next probe is scheduled. */
  takeProbe(seen: UdpPlace | null, nowMs: number): boolean {
    if (nowMs < this.#probeAtMs || seen === null || hostOf(seen) !== this.#address) return false;
    this.#probeAtMs = nowMs +
      (this.#candidate === null ? this.#pauses.next() : PathTiming.firstFailbackMs);
    return true;
  }

  /** The relay saw a probe come from `seen`. */
  answered(seen: UdpPlace, nowMs: number): void {
    const address = hostOf(seen);
    if (this.#candidate !== null && this.#candidate.address !== address) {
      this.#quorum = Math.min(2 * this.#quorum, QUORUM.highest);
      this.#candidate = null;
      return;
    }
    if (this.#address === null || address === this.#address) return;
    this.#candidate ??= { address, votes: 0 };
    if (++this.#candidate.votes < this.#quorum) {
      this.#probeAtMs = nowMs + PathTiming.trialPortMs;
      return;
    }
    this.#stale = { address: this.#address, sinceMs: nowMs };
    this.#candidate = null;
  }

  /** Whether a flow that the peer sees at `seen` takes the uplink that the router has left. It is still better than no flow. */
  isStale(seen: UdpPlace | null): boolean {
    return this.#stale !== null && seen !== null && hostOf(seen) === this.#stale.address;
  }

  /** Whether pairs with a stale flow search for another. That ends, because the router may have a rule for their peer. */
  isUnderWay(nowMs: number): boolean {
    return this.#stale !== null && nowMs - this.#stale.sinceMs < PathTiming.failbackSearchMs;
  }
}
