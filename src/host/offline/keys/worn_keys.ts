/** What a host does about keys that wear out while no new epoch comes. Pure: time is a port. */
import type { Clock, Id } from "../../../base/mod.ts";
import type { KnownFault, Projection, WornKey } from "../../../model/mod.ts";
import { siteHostsById, TRANSIT_NAME } from "../../../protocol/mod.ts";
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

  /** Whether a new boot key may become due. */
  get hasEndedKeys(): boolean {
    return this.#keys.values().some(({ key }) => key.state === "ended" && key.cause !== "peer");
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
   * made only for a pair that is closed already, and that it will open. It is never made for what a spoke can cause, or for a
   * peer that goes back to an earlier key: a new boot key of that peer opens the pair, too.
   *
   * @param wouldOpen whether a peer has shown since then that it would take a new boot key, while no leader gives both hosts a new epoch
   */
  takeRenewal(
    { sites }: Pick<Projection, "sites">,
    wouldOpen: (peer: Id, sinceMs: number) => boolean,
  ): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#renewedAtMs < RENEWAL_PAUSE_MS) return false;
    const isOfOtherSpoke = (nodeId: Id): boolean => {
      const host = sites && siteHostsById(sites).get(nodeId);
      return host?.isSpoke === true && host.site !== sites?.own;
    };
    const isDue = this.#keys.values().some(({ key: { nodeId, cause }, sinceMs }) =>
      (cause === "flush" || (cause === "limit" && !isOfOtherSpoke(nodeId))) &&
      wouldOpen(nodeId, sinceMs)
    );
    if (!isDue) return false;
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
