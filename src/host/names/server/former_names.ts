import { BY_SPOKE, namesOf } from "../../../protocol/mod.ts";
import {
  changesBetween,
  type Clock,
  type Id,
  isContainerId,
  itemOf,
  type Table,
  tableOf,
} from "../../../base/mod.ts";
import type { EndpointNames } from "../../../model/mod.ts";

interface NetworkNames {
  readonly id: Id;
  readonly endpoints: Table<EndpointNames & { readonly id: Id }>;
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
  #names = new Map<string, FormerName>();
  #networks: readonly NetworkNames[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes the names of the endpoints that the last call had and this one lacks. A renamed endpoint leaves none. */
  update(networks: readonly NetworkNames[]): void {
    const present = new Map(networks.map(({ id, endpoints }) => [id, endpoints]));
    for (const { id: networkId, endpoints: before } of this.#networks) {
      const now = present.get(networkId) ?? tableOf([]);
      for (const endpoint of changesBetween(before, now).removed) {
        const { spoke } = endpoint;
        if (spoke !== undefined && BY_SPOKE.of(now, spoke).length === 0) {
          this.#add(networkId, wildcardOf(spoke));
        }
        if (itemOf(now, endpoint.id) !== null) continue;
        for (const name of namesOf(endpoint)) this.#add(networkId, name);
      }
    }
    this.#networks = networks;
  }

  /** How long ago a workload with this name has ended; null when none is remembered. */
  goneForMs(networkId: Id, name: string): number | null {
    const endedAtMs = this.#names.get(keyOf(networkId, name))?.[1];
    if (endedAtMs === undefined) return null;
    const goneForMs = this.#clock.nowMs() - endedAtMs;
    return goneForMs < KEPT_MS ? goneForMs : null;
  }

  /** Whether a spoke's last endpoint left the network recently. */
  hadSpoke(networkId: Id, spoke: string): boolean {
    return this.goneForMs(networkId, wildcardOf(spoke)) !== null;
  }

  /** All of them, for the next process. */
  save(): readonly FormerName[] {
    return [...this.#names.values()];
  }

  /** Continues with those of the last process. */
  restore(names: readonly FormerName[]): void {
    this.#names = new Map(names.map((one) => [one[0], one]));
  }

  #add(networkId: Id, name: string): void {
    // An id never comes back.
    if (isContainerId(name)) return;
    const key = keyOf(networkId, name);
    this.#names.delete(key);
    this.#names.set(key, [key, this.#clock.nowMs()]);
    if (this.#names.size <= MAX_NAMES) return;
    const [oldest = key] = this.#names.keys();
    this.#names.delete(oldest);
  }
}

/** One entry covers all names in a spoke. No workload can have this name. */
function wildcardOf(spoke: string): string {
  return `*.${spoke}`;
}

function keyOf(networkId: Id, name: string): string {
  return `${networkId} ${name}`;
}
