import type { Clock, Id, Logger } from "../../../base/mod.ts";
import type { UnlistedHost } from "../../../model/mod.ts";

/** Maximum number of hosts in the list. The one that has been silent for longest makes room. */
const MAX_UNLISTED = 10_000;
/** How long a host stays in the list after its last call. It calls about twice a minute. */
const LISTED_MS = 120_000;

/** The unlisted hosts that keep calling. They cost no entry of the log: a new leader learns them from their next calls. */
export class UnlistedHosts {
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** The one that has called last comes last. */
  readonly #calls = new Map<Id, { readonly host: UnlistedHost; readonly atMs: number }>();

  constructor({ clock, logger }: { readonly clock: Clock; readonly logger: Logger }) {
    this.#clock = clock;
    this.#logger = logger;
  }

  heard(host: UnlistedHost): void {
    const { nodeId, address } = host;
    const before = this.#calls.get(nodeId)?.host;
    if (before === undefined && this.#calls.size < MAX_UNLISTED) {
      this.#logger.warn("A host that this cluster has no record of is still running", {
        node: nodeId,
        peer: address,
      });
    }
    this.#calls.delete(nodeId);
    // A restarted agent sends its name only from its second call on.
    this.#calls.set(nodeId, { host: { ...before, ...host }, atMs: this.#clock.monotonicMs() });
    this.#expire();
  }

  /** Ordered by ID. */
  list(): UnlistedHost[] {
    this.#expire();
    return [...this.#calls.values()].map(({ host }) => host)
      .sort((one, other) => one.nodeId < other.nodeId ? -1 : 1);
  }

  /** The host is about to rejoin. */
  forget(nodeId: Id): void {
    this.#calls.delete(nodeId);
  }

  #expire(): void {
    const oldestMs = this.#clock.monotonicMs() - LISTED_MS;
    for (const [nodeId, { atMs }] of this.#calls) {
      if (atMs > oldestMs && this.#calls.size <= MAX_UNLISTED) return;
      this.#calls.delete(nodeId);
    }
  }
}
