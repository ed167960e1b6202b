import type { Id } from "../../../base/mod.ts";
import { type Check, integer, object } from "../check.ts";
import { id } from "../validate.ts";

/** Maximum number of abandoned addresses per network. The oldest is forgotten first. */
const MAX_PER_NETWORK = 4096;

/** An unassigned address that belonged to an evicted node. If that host was only disconnected, it still uses the address. */
export interface AbandonedAddress {
  readonly networkId: Id;
  /** IPv4, as a number. */
  readonly ip: number;
}

/** An abandoned address in a snapshot. */
export const abandonedAddress: Check<AbandonedAddress> = object({
  networkId: id,
  ip: integer(0, 2 ** 32 - 1),
}, {});

/** Kept apart from revoked places: no host will ever confirm these, so a busy scaling group would push those out. */
export class AbandonedAddresses {
  readonly #byNetwork = new Map<Id, Set<number>>();
  readonly #onExpired: (address: AbandonedAddress) => void;

  /** @param onExpired called for each address that makes room for a newer one */
  constructor(onExpired: (address: AbandonedAddress) => void) {
    this.#onExpired = onExpired;
  }

  all(): AbandonedAddress[] {
    return [...this.#byNetwork].flatMap(([networkId, ips]) =>
      [...ips].map((ip) => ({ networkId, ip }))
    );
  }

  /** The addresses of one network, oldest first. */
  of(networkId: Id): ReadonlySet<number> {
    return this.#byNetwork.get(networkId) ?? new Set();
  }

  add({ networkId, ip }: AbandonedAddress): void {
    const ips = this.#byNetwork.get(networkId) ?? new Set();
    this.#byNetwork.set(networkId, ips.add(ip));
    if (ips.size <= MAX_PER_NETWORK) return;
    const [oldest = ip] = ips;
    ips.delete(oldest);
    this.#onExpired({ networkId, ip: oldest });
  }

  /** Call it when an endpoint takes the address. */
  forget({ networkId, ip }: AbandonedAddress): void {
    const ips = this.#byNetwork.get(networkId);
    if (ips?.delete(ip) && ips.size === 0) this.forgetNetwork(networkId);
  }

  forgetNetwork(networkId: Id): void {
    this.#byNetwork.delete(networkId);
  }
}
