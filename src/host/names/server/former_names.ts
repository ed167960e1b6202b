import { type Clock, type Id, isContainerId } from "../../../base/mod.ts";
import type { EndpointNames } from "../../../model/mod.ts";

interface NetworkNames {
  readonly id: Id;
  readonly endpoints: readonly (EndpointNames & { readonly id: Id })[];
}

/** How long a name stays the cluster's after its workload has ended. */
const KEPT_MS = 24 * 60 * 60 * 1000;
/** Maximum number of such names on a host. The oldest go first. */
const MAX_NAMES = 4096;

/** A name with its network, and the time at which its workload has ended, in milliseconds since 1970. */
export type FormerName = readonly [key: string, endedAtMs: number];

/**
 * The names of workloads that have ended. While `db` restarts, its clients must not get the address of a different
 * machine called `db`, and send there in the clear.
 */
export class FormerNames {
  readonly #clock: Clock;
  /** The oldest first. */
  #endedAtMs = new Map<string, number>();
  #networks: readonly NetworkNames[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes the names of the endpoints that the last call had and this one lacks. A renamed endpoint leaves none. */
  update(networks: readonly NetworkNames[]): void {
    const present = new Map(networks.map(({ id, endpoints }) => [id, endpoints]));
    for (const { id: networkId, endpoints: before } of this.#networks) {
      const now = present.get(networkId) ?? [];
      let place = 0;
      for (const { id, name, aliases } of before) {
        // Both lists are ordered by id.
        while ((now[place]?.id ?? id) < id) place++;
        if (now[place]?.id === id) continue;
        for (const one of name === null ? aliases : [name, ...aliases]) this.#add(networkId, one);
      }
    }
    this.#networks = networks;
  }

  /** How long ago a workload with this name has ended; null when none is remembered. */
  goneForMs(networkId: Id, name: string): number | null {
    const endedAtMs = this.#endedAtMs.get(keyOf(networkId, name));
    if (endedAtMs === undefined) return null;
    const goneForMs = this.#clock.nowMs() - endedAtMs;
    return goneForMs < KEPT_MS ? goneForMs : null;
  }

  /** All of them, for the next process. */
  save(): readonly FormerName[] {
    return [...this.#endedAtMs];
  }

  /** Continues with those of the last process. */
  restore(names: readonly FormerName[]): void {
    this.#endedAtMs = new Map(names);
  }

  #add(networkId: Id, name: string): void {
    // An id never comes back.
    if (isContainerId(name)) return;
    const key = keyOf(networkId, name);
    this.#endedAtMs.delete(key);
    this.#endedAtMs.set(key, this.#clock.nowMs());
    if (this.#endedAtMs.size <= MAX_NAMES) return;
    const [oldest = key] = this.#endedAtMs.keys();
    this.#endedAtMs.delete(oldest);
  }
}

function keyOf(networkId: Id, name: string): string {
  return `${networkId} ${name}`;
}
