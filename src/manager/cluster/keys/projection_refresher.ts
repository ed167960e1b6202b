import { type Clock, type Id, RepeatingTask } from "../../../base/mod.ts";

/** How long reports are collected before they are sent out together, on a small network. */
const BATCH_MS = 20;
/** Maximum number of holders of a small network. */
const SMALL = 50;
/** How much longer they are collected for each further holder, while they keep coming. */
const HOLDER_MS = 10;
/** How long they are collected at most. */
const LONGEST_BATCH_MS = 10_000;
/** A batch ends early when no report has come for its time divided by this. */
const LULL = 10;
/** Maximum share of the time that goes into new projections, as a divisor: one fifth. */
const SHARE = 5;

/** What {@linkcode ProjectionRefresher} needs to know of networks, and to do. */
export interface RefreshedNetworks {
  /** Number of the holders of its keys. */
  holders(networkId: Id): number;
  /** Whether all members have reported the same, so that there is nothing to wait for. */
  isAgreed(networkId: Id): boolean;
  /** Makes new projections for the members of these networks. Resolves when that is done. */
  refresh(networkIds: ReadonlySet<Id>): Promise<void>;
}

/** Reports about one network that its members have not been sent. Times are monotonic. */
interface Batch {
  readonly latestAtMs: number;
  readonly lullAtMs: number;
}

/**
 * Sends nodes what their peers have reported. In a rotation every member of a network reports, and each
 * report concerns all others. Sent one by one, 1,000 reports would make a million projections. So they are sent when
 * the last member has reported, or when waiting for it takes too long.
 */
export class ProjectionRefresher {
  readonly #clock: Clock;
  readonly #networks: RefreshedNetworks;
  readonly #batches = new Map<Id, Batch>();
  readonly #looks: RepeatingTask;
  /** Monotonic time before which the next refresh must not begin; `Infinity` during a refresh. */
  #notBeforeMs = 0;

  constructor(clock: Clock, networks: RefreshedNetworks) {
    this.#clock = clock;
    this.#networks = networks;
    this.#looks = new RepeatingTask(clock, () => this.#look());
  }

  /** Members of these networks can receive more than before. Until peers know, they send as they did. */
  gained(networkIds: Iterable<Id>): void {
    for (const networkId of networkIds) {
      const beyond = Math.max(0, this.#networks.holders(networkId) - SMALL);
      this.#add(networkId, Math.min(BATCH_MS + beyond * HOLDER_MS, LONGEST_BATCH_MS));
      // A look walks over all holders, so a large network does not get one for each report.
      this.#lookIn(Math.min(beyond, BATCH_MS));
    }
  }

  /** Members of these networks can receive less than before. Until peers know, packets may be lost. */
  lost(networkIds: Iterable<Id>): void {
    for (const networkId of networkIds) {
      this.#add(networkId, BATCH_MS);
      this.#lookIn(BATCH_MS);
    }
  }

  close(): void {
    this.#looks.close();
  }

  #add(networkId: Id, longestMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#batches.set(networkId, {
      latestAtMs: Math.min(nowMs + longestMs, this.#batches.get(networkId)?.latestAtMs ?? Infinity),
      lullAtMs: nowMs + Math.max(BATCH_MS, longestMs / LULL),
    });
  }

  #lookIn(delayMs: number): void {
    this.#looks.later(Math.max(delayMs, this.#notBeforeMs - this.#clock.monotonicMs()));
  }

  async #look(): Promise<void> {
    const beganMs = this.#clock.monotonicMs();
    const due = new Set<Id>();
    for (const [networkId, batch] of this.#batches) {
      if (endOf(batch) > beganMs && !this.#networks.isAgreed(networkId)) continue;
      this.#batches.delete(networkId);
      due.add(networkId);
    }
    if (due.size > 0) {
      this.#notBeforeMs = Infinity;
      await this.#networks.refresh(due);
      const endedMs = this.#clock.monotonicMs();
      this.#notBeforeMs = endedMs + (endedMs - beganMs) * (SHARE - 1);
    }
    for (const batch of this.#batches.values()) {
      // A network may have come to agree during the refresh.
      this.#lookIn(due.size > 0 ? 0 : Math.ceil(endOf(batch) - beganMs));
    }
  }
}

function endOf({ latestAtMs, lullAtMs }: Batch): number {
  return Math.min(latestAtMs, lullAtMs);
}
