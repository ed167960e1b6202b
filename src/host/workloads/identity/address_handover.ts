import { type Clock, pause } from "../../../base/mod.ts";
import { type HostPlace, identityOf } from "../kept_places.ts";

/** How long a proxy may go on sending to a container that has stopped. Traefik applies changes up to 2 seconds late. */
const PROXY_LAG_MS = 3_000;

/**
 * Keeps a workload from getting the requests for the one that has just left its address. That matters on a network that shares
 * labels, mostly without a leader: containers that start together then take each other's addresses.
 */
export class AddressHandover {
  readonly #clock: Clock;
  /** The addresses that were left recently, oldest first. */
  readonly #left = new Map<string, { readonly owner: string | null; readonly untilMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The workload on these places has stopped. */
  note(places: readonly HostPlace[]): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [ip, { untilMs }] of this.#left) {
      if (untilMs > nowMs) break;
      this.#left.delete(ip);
    }
    for (const { record, network, own } of places) {
      if (network.shareLabels === undefined) continue;
      this.#left.delete(own.ip);
      this.#left.set(own.ip, { owner: identityOf(record), untilMs: nowMs + PROXY_LAG_MS });
    }
  }

  /** Resolves when a new workload may answer on these places. One with the name of the last does not wait. */
  async wait(places: readonly HostPlace[], signal: AbortSignal): Promise<void> {
    const ends = places.flatMap(({ record, own }) => {
      const last = this.#left.get(own.ip);
      return last === undefined || last.owner === identityOf(record) ? [] : last.untilMs;
    });
    const waitMs = Math.max(...ends) - this.#clock.monotonicMs();
    if (waitMs > 0) await pause(this.#clock, waitMs, signal);
  }
}
