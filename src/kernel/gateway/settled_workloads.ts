import { type Id, isSameJson } from "../../base/mod.ts";
import { decodeNotifications, MAX_SINGLE_LINKS } from "../../lib/netlink/mod.ts";
import type { GatewayWorkload } from "./desired.ts";
import type { ObservedGateway, Settled, SettledWorkload } from "./observed.ts";
import { LINK_INDEX, TUNNELS } from "./names.ts";
import type { GatewayPlan } from "./steps.ts";
import { hasOtherWayOut } from "./plan_workload_routes.ts";

/** The links that any plan may make. */
const OWN_LINKS = [LINK_INDEX, ...Object.values(TUNNELS).map(({ index }) => index)];

interface Kept extends SettledWorkload {
  readonly desired: GatewayWorkload;
  /** Id that its namespace has in the gateway's. */
  readonly namespaceId: number;
}

/** What may have changed since the last reading began. */
class Changes {
  isAll = false;
  /** Whether the gateway may have links that no notification has named. */
  hasOtherLinks = false;
  readonly namespaceIds = new Set<number>();
  /** Of the gateway's links. */
  readonly indexes = new Set<number>();
  /** Of the gateway's routes. The kernel does not report the route that a new one has replaced. */
  readonly destinations = new Set<string>();

  concern({ namespaceId, index, desired: { addresses } }: Kept): boolean {
    return this.isAll || this.namespaceIds.has(namespaceId) || this.indexes.has(index) ||
      addresses.some((address) => this.destinations.has(address));
  }
}

/**
 * Workloads that were right when they were last read, at both ends of their links. They are neither read nor planned until
 * the kernel reports a change of them, or they are to change. So one more workload costs little more among hundreds.
 */
export class SettledWorkloads {
  readonly #kept = new Map<Id, Kept>();
  #changes = new Changes();
  /** The gateway at the last reading. */
  #gateway: object | null = null;
  #hasEnded = true;

  /**
   * To be called before the kernel is read. Unless {@linkcode end} follows, the next reading is of everything.
   *
   * @param gateway the same object as long as it is the same namespace; null: there is none
   */
  begin(gateway: object | null, desired: readonly GatewayWorkload[]): Settled {
    const changes = this.#changes;
    this.#changes = new Changes();
    changes.isAll ||= gateway !== this.#gateway || !this.#hasEnded;
    this.#hasEnded = false;
    this.#gateway = gateway;
    const workloads = new Map<Id, SettledWorkload>();
    for (const workload of desired) {
      const kept = this.#kept.get(workload.id);
      if (kept === undefined || changes.concern(kept)) continue;
      if (isSameJson(kept.desired, workload)) workloads.set(workload.id, kept);
    }
    const { indexes, isAll } = changes;
    for (const { desired: { id }, index } of this.#kept.values()) {
      if (workloads.has(id)) continue;
      this.#kept.delete(id);
      indexes.add(index);
    }
    const isFew = !isAll && !changes.hasOtherLinks && indexes.size <= MAX_SINGLE_LINKS;
    return { workloads, otherLinks: isFew ? [...indexes] : null };
  }

  /** Keeps the workloads for which nothing is to do, and notes the other links that exist or are about to. */
  end(observed: ObservedGateway, { ports, workloads }: GatewayPlan): void {
    const others = new Set([
      ...observed.gateway?.links.keys() ?? [],
      ...ports.values(),
      ...OWN_LINKS,
    ]);
    for (const [desired, index] of ports) {
      const peer = observed.workloads.get(desired.id);
      if (peer === undefined || peer.namespaceId === null || workloads.has(desired.id)) continue;
      const { namespaceId } = peer;
      const kept = { desired, index, namespaceId, hasOtherWayOut: hasOtherWayOut(peer) };
      this.#kept.set(desired.id, kept);
      others.delete(index);
    }
    for (const index of others) this.#changes.indexes.add(index);
    this.#hasEnded = true;
  }

  /** A change was reported from a workload's namespace. */
  hearOfWorkload(namespaceId: number): void {
    this.#changes.namespaceIds.add(namespaceId);
  }

  /** These links of the gateway may just have been made, and the kernel's report is still to come. */
  hearOfLinks(indexes: Iterable<number>): void {
    for (const index of indexes) this.#changes.indexes.add(index);
  }

  /** A change was reported from the gateway's namespace. */
  hearOfGateway(datagram: Uint8Array): void {
    const { indexes, destinations } = this.#changes;
    try {
      for (const one of decodeNotifications(datagram)) {
        if (one.kind === "link") indexes.add(one.link.index);
        if (one.kind === "address") indexes.add(one.address.index);
        if (one.kind !== "route") continue;
        const { destination, nextHops, type } = one.route;
        destinations.add(`${destination.address}`);
        for (const { index } of nextHops) indexes.add(index);
        // Of the routes without a link, only those of the gateway's own type are always read.
        if (nextHops.length === 0 && type !== "unreachable") this.readAllAgain();
      }
    } catch {
      // A notification that cannot be decoded may be about anything.
      this.readAllAgain();
    }
  }

  /** Has these workloads read again, and the gateway's links that lead to none. */
  readAgain(isMeant: (workload: Id) => boolean): void {
    this.#changes.hasOtherLinks = true;
    for (const [id, { index }] of this.#kept) if (isMeant(id)) this.#changes.indexes.add(index);
  }

  /** Has everything read again. */
  readAllAgain(): void {
    this.#changes.isAll = true;
  }
}
