import {
  type Bytes,
  type Cancel,
  changesBetween,
  type Clock,
  encodeUtf8,
  isSameJson,
  itemOf,
  RepeatingTask,
} from "../../base/mod.ts";
import { dockerIdOf } from "./docker_views.ts";
import type { ListingChange } from "./filters.ts";
import type { Listing } from "./listing.ts";

/** Minimum time between two batches, and what each listed container adds to it, up to the maximum. */
const BATCH_GAP_MS = { least: 100, perContainer: 1, most: 1_000 } as const;
/** How long after its list a client may subscribe, and still hear of a change in between. */
const CATCH_UP_MS = 30_000;
/** Maximum number of streams of one socket. */
const MAX_STREAMS = 256;
/** Maximum number of events that a client may leave unread, before its stream ends. */
const MAX_UNREAD = 1024;

interface Subscriber {
  readonly controller: ReadableStreamDefaultController<Bytes>;
  readonly wants: (change: ListingChange) => boolean;
  readonly cancelEnd: Cancel | undefined;
}

/**
 * The event streams of one listing. A client gets one event for each batch of changes, because a proxy inspects every container
 * after each event.
 */
export class ListingEvents {
  readonly #clock: Clock;
  readonly #batches: RepeatingTask;
  readonly #subscribers = new Set<Subscriber>();
  #announced: Listing;
  #newest: Listing;
  #nextBatchAtMs = -Infinity;
  #listedAtMs = -Infinity;
  /** The last batch that followed a request for the list, and when that request was. */
  #missed: { readonly changes: readonly ListingChange[]; readonly listedAtMs: number } | null =
    null;

  constructor(clock: Clock, listing: Listing) {
    this.#clock = clock;
    this.#announced = this.#newest = listing;
    this.#batches = new RepeatingTask(clock, () => this.#announce());
  }

  /** Takes the next version of the listing. */
  update(listing: Listing): void {
    this.#newest = listing;
    if (listing.containers === this.#announced.containers) return;
    const waitMs = this.#nextBatchAtMs - this.#clock.monotonicMs();
    if (waitMs > 0) this.#batches.later(waitMs);
    else void this.#batches.want();
  }

  /** A client has fetched the list. Traefik subscribes only after its inspections, and would miss what changes until then. */
  noteList(): void {
    this.#listedAtMs = this.#clock.monotonicMs();
  }

  /** Opens a stream of JSON lines; null: there are too many. @param forMs when it ends; absent: never */
  subscribe(wants: Subscriber["wants"], forMs?: number): ReadableStream<Bytes> | null {
    if (this.#subscribers.size >= MAX_STREAMS) return null;
    let subscriber: Subscriber;
    return new ReadableStream<Bytes>({
      start: (controller) => {
        const cancelEnd = forMs === undefined
          ? undefined
          : this.#clock.schedule(forMs, () => this.#end(subscriber));
        this.#subscribers.add(subscriber = { controller, wants, cancelEnd });
        const { changes = [], listedAtMs = -Infinity } = this.#missed ?? {};
        if (this.#clock.monotonicMs() - listedAtMs < CATCH_UP_MS) this.#send(subscriber, changes);
      },
      cancel: () => this.#forget(subscriber),
    }, { highWaterMark: MAX_UNREAD });
  }

  /** Ends all streams. */
  close(): void {
    this.#batches.close();
    for (const subscriber of this.#subscribers) this.#end(subscriber);
  }

  #announce(): void {
    const changes = changesOf(this.#announced, this.#newest);
    this.#announced = this.#newest;
    if (changes.length === 0) return;
    const [nowMs, { least, perContainer, most }] = [this.#clock.monotonicMs(), BATCH_GAP_MS];
    this.#nextBatchAtMs = nowMs +
      Math.min(least + perContainer * this.#newest.containers.length, most);
    const listedAtMs = this.#listedAtMs;
    this.#missed = nowMs - listedAtMs < CATCH_UP_MS ? { changes, listedAtMs } : null;
    for (const subscriber of this.#subscribers) this.#send(subscriber, changes);
  }

  #send(subscriber: Subscriber, changes: readonly ListingChange[]): void {
    const change = changes.find(subscriber.wants);
    if (change === undefined) return;
    if ((subscriber.controller.desiredSize ?? 0) <= 0) return this.#end(subscriber);
    subscriber.controller.enqueue(encodeEvent(change, this.#clock.nowMs()));
  }

  #end(subscriber: Subscriber): void {
    this.#forget(subscriber);
    subscriber.controller.close();
  }

  #forget(subscriber: Subscriber): void {
    this.#subscribers.delete(subscriber);
    subscriber.cancelEnd?.();
  }
}

/** New labels count as a start, which is what makes a proxy read them. */
function changesOf(before: Listing, after: Listing): readonly ListingChange[] {
  const { removed, added } = changesBetween(before.containers, after.containers);
  const changed = added.flatMap((container): ListingChange[] => {
    const old = itemOf(before.containers, container.id);
    const isNew = !isSameJson(old?.metadata, container.metadata) ||
      old?.hostname !== container.hostname;
    if (isNew) return [{ listing: after, container, action: "start" }];
    if (old.isUnhealthy === container.isUnhealthy) return [];
    const health = container.isUnhealthy ? "unhealthy" : "healthy";
    return [{ listing: after, container, action: `health_status: ${health}` }];
  });
  const gone = removed.filter(({ id }) => itemOf(after.containers, id) === null)
    .map((container): ListingChange => ({ listing: before, container, action: "die" }));
  return [...changed, ...gone];
}

/** Unlike Docker's events, these have no labels: people paste events into bug reports. */
function encodeEvent({ listing, container, action }: ListingChange, nowMs: number): Bytes {
  const [ID, { name, image }] = [dockerIdOf(listing, container), container.metadata];
  const event = {
    Type: "container",
    Action: action,
    Actor: { ID, Attributes: { image, name } },
    scope: "local",
    time: Math.floor(nowMs / 1000),
    timeNano: Math.floor(nowMs) * 1e6,
  };
  return encodeUtf8(`${JSON.stringify(event)}\n`);
}
