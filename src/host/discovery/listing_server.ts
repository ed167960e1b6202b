import { type Clock, keepServing, type LastingServer, pause } from "../../base/mod.ts";
import { dockerApi } from "./docker_api.ts";
import { ListingEvents } from "./events.ts";
import type { Listing } from "./listing.ts";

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

/** Serves one network's listing. */
export class ListingServer {
  readonly #clock: Clock;
  readonly #events: ListingEvents;
  readonly #server: LastingServer;
  readonly #aborting = new AbortController();
  #listing: Listing;
  #isClosing = false;
  /** The number of containers that clients have listed, and may still inspect. */
  #uninspected = 0;
  #askedAtMs = -Infinity;

  /** @throws if the socket cannot be opened */
  constructor(clock: Clock, listing: Listing, listen: Listen) {
    this.#clock = clock;
    this.#listing = listing;
    this.#events = new ListingEvents(clock, listing);
    const handler = dockerApi({
      clock,
      events: this.#events,
      listing: () => this.#listing,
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

  /** Takes the next version of the listing. */
  update(listing: Listing): void {
    this.#listing = listing;
    this.#events.update(listing);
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
