import { type Clock, keepServing, type LastingServer, pause } from "../../../base/mod.ts";
import type { KnownFault } from "../../../model/mod.ts";
import { ContainerIndex } from "../containers/container_index.ts";
import { LabelConflicts } from "../containers/label_conflicts.ts";
import { dockerApi } from "./docker_api.ts";
import { ListingEvents } from "./events.ts";
import type { Listing } from "../listing.ts";

/** How long a client that has listed containers may take to ask for the next one. */
const INSPECTION_GAP_MS = 1_000;
/** Maximum time that a stop waits for inspections. */
const MAX_DRAIN_MS = 5_000;
/** How often a stop checks whether they are done. */
const DRAIN_STEP_MS = 20;

/** Opens a socket that answers with this handler, until the signal aborts. */
export type Listen = (
  handler: (request: Request) => Promise<Response> | Response,
  signal: AbortSignal,
) => Deno.HttpServer;

/** Serves the listings of one or more networks on one socket. */
export class ListingServer {
  readonly #clock: Clock;
  readonly #events: ListingEvents;
  readonly #server: LastingServer;
  readonly #aborting = new AbortController();
  readonly #containers = new ContainerIndex();
  readonly #conflicts: LabelConflicts;
  #isClosing = false;
  /** The number of containers that clients have listed, and may still inspect. */
  #uninspected = 0;
  #askedAtMs = -Infinity;

  /** @throws if the socket cannot be opened */
  constructor(clock: Clock, name: string, listings: readonly Listing[], listen: Listen) {
    this.#clock = clock;
    this.#events = new ListingEvents(clock);
    this.#conflicts = new LabelConflicts(clock);
    this.#conflicts.take(this.#containers.update(listings));
    const handler = dockerApi({
      clock,
      events: this.#events,
      name,
      containers: this.#containers,
      isClosing: () => this.#isClosing,
      onList: (count) => {
        this.#events.noteList();
        this.#expect(count);
      },
      onInspect: () => this.#expect(-1),
    });
    this.#server = keepServing(clock, () => {
      const { finished } = listen(handler, this.#aborting.signal);
      return { finished, shutdown: () => finished };
    });
  }

  /** Takes the next version of the listings. */
  update(listings: readonly Listing[]): void {
    const changes = this.#containers.update(listings);
    this.#conflicts.take(changes);
    this.#events.announce(
      changes,
      listings.reduce((sum, { published }) => sum + published.length, 0),
    );
  }

  /** The containers whose labels disagree. */
  faults(): readonly KnownFault[] {
    return this.#conflicts.faults();
  }

  /**
   * Stops after the clients' inspections. Traefik drops the route of each container that it has listed and cannot inspect,
   * but keeps all routes if the list itself fails.
   */
  async drain(): Promise<void> {
    this.#isClosing = true;
    this.#events.close();
    const endMs = this.#clock.monotonicMs() + MAX_DRAIN_MS;
    while (this.#awaitsInspections && this.#clock.monotonicMs() < endMs) {
      await pause(this.#clock, DRAIN_STEP_MS);
    }
    // The last answer has yet to leave.
    await pause(this.#clock, DRAIN_STEP_MS);
    await this.close();
  }

  /** Stops at once. It does not wait for clients, so one that never reads cannot hold up the agent. */
  async close(): Promise<void> {
    this.#isClosing = true;
    this.#events.close();
    this.#aborting.abort();
    await this.#server.shutdown();
  }

  get #awaitsInspections(): boolean {
    return this.#uninspected > 0 && this.#clock.monotonicMs() - this.#askedAtMs < INSPECTION_GAP_MS;
  }

  #expect(count: number): void {
    this.#uninspected = Math.max(0, (this.#awaitsInspections ? this.#uninspected : 0) + count);
    this.#askedAtMs = this.#clock.monotonicMs();
  }
}
