import type { Period, Tally } from "./counters.ts";
import type { LocalScene } from "./local_workloads.ts";

type Bridge = Pick<LocalScene, "onBridge" | "awaitsDocker">;

/**
 * A period on Docker's bridge can end between a container's first packet and dockerd's answer about its address. The counts of
 * unknown addresses then move to the next period. They must never reach the next container at that address.
 */
export class UnclaimedTallies {
  #bridge: Bridge = { onBridge: new Map(), awaitsDocker: false };
  /** The addresses of the containers that are ending; an empty list for one whose addresses were never known. */
  #ending: readonly (readonly string[])[] = [];
  #tallies: readonly Tally[] = [];

  /** @returns whether a container has ended, or has lost an address. The period must then end before {@linkcode commit}. */
  follow(bridge: Bridge): boolean {
    this.#ending = [...this.#bridge.onBridge].flatMap(([id, addresses]) => {
      const now = bridge.onBridge.get(id);
      return now !== undefined && addresses.every((one) => now.includes(one)) ? [] : [addresses];
    });
    this.#bridge = bridge;
    return this.#ending.length > 0;
  }

  commit(): void {
    if (this.#ending.some(({ length }) => length === 0)) this.#tallies = [];
    this.#ending = [];
  }

  /** The period, with the counts that the one before could not place. */
  addTo(period: Period): Period {
    const tallies = [...this.#tallies, ...period.tallies];
    const known = new Set([...this.#ending, ...this.#bridge.onBridge.values()].flat());
    this.#tallies = this.#bridge.awaitsDocker
      ? period.tallies.filter(({ client, server }) => !known.has(client) && !known.has(server))
      : [];
    return { ...period, tallies };
  }
}
