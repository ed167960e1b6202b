import type { Id } from "../../../base/mod.ts";
import { type Check, flag, integer, object } from "../check.ts";
import { id } from "../validate.ts";

/** Maximum number of revoked places in the cluster. The oldest is forgotten first. */
const MAX_REVOKED = 4096;

/** A deleted endpoint whose host has not confirmed the deletion. Offline, that host may still use the address. */
export interface RevokedPlace {
  readonly id: Id;
  readonly networkId: Id;
  readonly nodeId: Id;
  /** IPv4, as a number. */
  readonly ip: number;
  /** It routed the network's devices, so its host may still run their tunnel. */
  readonly isDevices?: boolean;
}

/** A revoked place in a snapshot. */
export const revokedPlace: Check<RevokedPlace> = object({
  id,
  networkId: id,
  nodeId: id,
  ip: integer(0, 2 ** 32 - 1),
}, { isDevices: flag });

/** The revoked places of the cluster. All lists are oldest first. */
export class RevokedPlaces {
  readonly #byId = new Map<Id, RevokedPlace>();
  readonly #onForgotten: (place: RevokedPlace) => void;
  #byNode: ReadonlyMap<Id, readonly RevokedPlace[]> | null = null;

  /** @param onForgotten called for each address that is no longer held back */
  constructor(onForgotten: (place: RevokedPlace) => void) {
    this.#onForgotten = onForgotten;
  }

  all(): RevokedPlace[] {
    return [...this.#byId.values()];
  }

  ofNode(nodeId: Id): readonly RevokedPlace[] {
    this.#byNode ??= Map.groupBy(this.#byId.values(), (one) => one.nodeId);
    return this.#byNode.get(nodeId) ?? [];
  }

  ofNetwork(networkId: Id): readonly RevokedPlace[] {
    return this.all().filter((one) => one.networkId === networkId);
  }

  add(place: RevokedPlace): void {
    const earlier = this.#byId.get(place.id);
    if (earlier !== undefined) this.forget([earlier]);
    this.#byId.set(place.id, place);
    this.#byNode = null;
    if (this.#byId.size > MAX_REVOKED) this.forget([...this.#byId.values().take(1)]);
  }

  forget(places: readonly RevokedPlace[]): void {
    for (const place of places) {
      this.#byId.delete(place.id);
      this.#byNode = null;
      this.#onForgotten(place);
    }
  }
}
