import { hostOf } from "../../base/mod.ts";
import { isRemote, type UdpPlace } from "./datagram.ts";
import { isSameLeg, type UdpFlow } from "./flow.ts";
import { PathTiming } from "./timing.ts";

/** Maximum number of flows, and of addresses, that are remembered. */
const MAX_HINTS = 4;

/**
 * Where datagrams say that a host is. Hints are only asked.
 *
 * A relay can name its own port to both ends, and pass their datagrams on as a NAT does. That path looks direct. So when a
 * relay departs, each address is doubted until a remaining relay names it.
 */
export class Hints {
  #flows: UdpFlow[] = [];
  #named: string[] = [];
  #doubtsUntilMs = -Infinity;

  /** Newest first. */
  get flows(): readonly UdpFlow[] {
    return this.#flows;
  }

  /** A datagram has come directly. @returns whether the flow is new */
  heard(flow: UdpFlow): boolean {
    if (!isRemote(flow.place)) return false;
    const others = this.#flows.filter((hint) => !isSameLeg(hint, flow));
    const isNew = others.length === this.#flows.length;
    this.#flows = [flow, ...others].slice(0, MAX_HINTS);
    return isNew;
  }

  /** A relay has seen the host there. @returns whether the flow is new */
  named(flow: UdpFlow): boolean {
    this.#named = [...new Set([hostOf(flow.place), ...this.#named])].slice(0, MAX_HINTS);
    return this.heard(flow);
  }

  /** A relay has departed. */
  forget(nowMs: number): void {
    [this.#flows, this.#named] = [[], []];
    this.goOnDoubting(nowMs);
  }

  /** The doubt lasts until the other end has left such a place, too. Its pings would lead this one back. */
  goOnDoubting(nowMs: number): void {
    this.#doubtsUntilMs = nowMs + PathTiming.doubtMs;
  }

  /** @param known the host's places as the cluster has them */
  doubts(place: UdpPlace, known: readonly UdpPlace[], nowMs: number): boolean {
    if (nowMs >= this.#doubtsUntilMs) return false;
    return ![...this.#named, ...known.map(hostOf)].includes(hostOf(place));
  }
}
