/** What a host does about keys that wear out while no new epoch comes. Pure: time is a port. */
import type { Clock, Id } from "../../../base/mod.ts";
import type { KnownFault, Projection, WornKey } from "../../../model/mod.ts";
import { TRANSIT_NAME } from "../../../protocol/mod.ts";
import { encryptionIn, holderIn } from "./peers.ts";

/** How long a leader has for the next epoch before a key counts as a fault. */
const PATIENCE_MS = 15_000;
/** Minimum time between two new boot keys: each one interrupts all pairs of this host. */
const RENEWAL_PAUSE_MS = 30_000;

/** The worn and the ended keys of a host, and since when each is so. */
export class WornKeys {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #keys = new Map<string, { readonly key: WornKey; readonly sinceMs: number }>();
  #renewedAtMs = -Infinity;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** The peers to which this host sends nothing on some network, because its key has ended. */
  get closedPeers(): readonly Id[] {
    return [...this.#keys.values()].flatMap(({ key }) => key.state === "ended" ? key.nodeId : []);
  }

  /** Takes what the kernel has now. */
  set(keys: readonly WornKey[]): void {
    const nowMs = this.#clock.monotonicMs();
    this.#keys = new Map(keys.map((key) => {
      const name = `${key.networkId} ${key.nodeId} ${key.state}`;
      return [name, { key, sinceMs: this.#keys.get(name)?.sinceMs ?? nowMs }];
    }));
  }

  /**
   * Whether the host has to make a new boot key now. That closes its other pairs until each peer has answered. So it is
   * made only for a pair that is closed already, and that it will open.
   *
   * @param wouldOpen whether a peer would take a new boot key, while no leader gives both hosts a new epoch
   */
  takeRenewal(wouldOpen: (peer: Id) => boolean): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#renewedAtMs < RENEWAL_PAUSE_MS) return false;
    if (!this.closedPeers.some(wouldOpen)) return false;
    this.#renewedAtMs = nowMs;
    return true;
  }

  /** One fault for each network and state, with the first peer. */
  faults(projection: Projection, { isOffline }: { readonly isOffline: boolean }): KnownFault[] {
    const faults = new Map<string, KnownFault>();
    for (const { key: { networkId, nodeId, state }, sinceMs } of this.#keys.values()) {
      if (!isOffline && this.#clock.monotonicMs() - sinceMs < PATIENCE_MS) continue;
      const encryption = encryptionIn(projection, networkId);
      const peer = encryption && holderIn(encryption, nodeId);
      if (peer === null || faults.has(`${networkId} ${state}`)) continue;
      faults.set(`${networkId} ${state}`, {
        code: `key-${state}`,
        subject: projection.networks.find(({ id }) => id === networkId)?.name ?? TRANSIT_NAME,
        arguments: { peer: peer.vtepAddress },
      });
    }
    return [...faults.values()];
  }
}
