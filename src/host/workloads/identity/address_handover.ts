import { type Clock, type Id, pause } from "../../../base/mod.ts";
import type { Projection } from "../../../model/mod.ts";
import { BY_NODE, hostsOf } from "../../../protocol/mod.ts";
import type { AttachmentRecord } from "../attachment_store.ts";
import { type HostPlace, identityOf, isHandedOver, mayBeSame } from "../kept_places.ts";

/** How long a proxy may go on sending to a container that has stopped. Traefik applies changes up to 2 seconds late. */
const PROXY_LAG_MS = 3_000;
/** How long to remember when an address was left. By then, a peer that has missed the news counts as silent. */
const MEMORY_MS = 10_000;

/** Whether a peer's agent is responding to this host, and has done so since that moment of the monotonic clock. */
type PeerCheck = (nodeId: Id, sinceMs: number) => boolean;

/**
 * Keeps a workload from getting the requests for the one that has just left its address. That matters on a network that shares
 * labels, mostly without a leader: containers that start together then take each other's addresses.
 */
export class AddressHandover {
  readonly #clock: Clock;
  readonly #responds: PeerCheck;
  /** The addresses that were left recently, oldest first. */
  readonly #left = new Map<string, { readonly owner: string | null; readonly atMs: number }>();

  constructor(clock: Clock, responds: PeerCheck) {
    this.#clock = clock;
    this.#responds = responds;
  }

  /** The workload on these places has stopped. */
  note(places: readonly HostPlace[]): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [ip, { atMs }] of this.#left) {
      if (nowMs - atMs < MEMORY_MS) break;
      this.#left.delete(ip);
    }
    for (const { record, network, own } of places) {
      if (network.shareLabels === undefined) continue;
      this.#left.delete(own.ip);
      this.#left.set(own.ip, { owner: identityOf(record), atMs: nowMs });
    }
  }

  /**
   * The addresses of the hosts that keep a workload from taking this place without a leader. A proxy keeps its routes while its
   * agent is stopped or cut off, so it would send the last container's requests to this one. Only the leader knows which hosts
   * read the labels, so every hub host of the network counts.
   */
  unawareHosts(
    draft: AttachmentRecord,
    place: HostPlace,
    { node }: Pick<Projection, "node">,
  ): readonly string[] {
    const { record, network, own } = place;
    const isListed = network.shareLabels !== undefined && isHandedOver(record) && !node.isSpoke;
    if (!isListed || mayBeSame(draft, place)) return [];
    const leftAtMs = this.#left.get(own.ip)?.atMs ?? -Infinity;
    return hostsOf(network.endpoints)
      .filter(({ nodeId }) =>
        nodeId !== node.id && BY_NODE.of(network.endpoints, nodeId)[0]?.spoke === undefined &&
        !this.#responds(nodeId, leftAtMs)
      )
      .map(({ vtepAddress }) => vtepAddress);
  }

  /** Resolves when a new workload may answer on these places. One with the name of the last does not wait. */
  async wait(places: readonly HostPlace[], signal: AbortSignal): Promise<void> {
    const ends = places.flatMap(({ record, own }) => {
      const last = this.#left.get(own.ip);
      return last === undefined || last.owner === identityOf(record)
        ? []
        : last.atMs + PROXY_LAG_MS;
    });
    const waitMs = Math.max(...ends) - this.#clock.monotonicMs();
    if (waitMs > 0) await pause(this.#clock, waitMs, signal);
  }
}
