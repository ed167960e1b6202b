import {
  type Bytes,
  type Cancel,
  type Clock,
  encodeUtf8,
  RepeatingTask,
} from "../../../base/mod.ts";
import { actionsOf, type ContainerChange } from "../containers/states.ts";
import type { ListingEvent } from "./filters.ts";

/** Minimum time between two signals to Traefik, and what each listed container adds to it, up to the maximum. */
const SIGNAL_GAP_MS = { least: 100, perContainer: 1, most: 1_000 } as const;
/** How long after its list Traefik may subscribe, and still hear of a change in between. */
const CATCH_UP_MS = 30_000;
/** Maximum number of past events that `since` can ask for, as in Docker. */
const MAX_PAST_EVENTS = 256;
/** Maximum number of streams of one socket. */
const MAX_STREAMS = 256;
/** Maximum size of the events that a client may leave unread, before its stream ends. */
const MAX_UNREAD_BYTES = 512 * 1024;

/** What a client asks for. */
export interface Subscription {
  readonly wants: (event: ListingEvent) => boolean;
  /** Whether the client lists and inspects all containers after each event, as Traefik does. It gets one event for each batch. */
  readonly listsAgain: boolean;
  /** It also gets the past events from this time on. */
  readonly sinceMs?: number | undefined;
  /** When its stream ends; absent: never. */
  readonly untilMs?: number | undefined;
}

interface Subscriber extends Subscription {
  readonly controller: ReadableStreamDefaultController<Bytes>;
  readonly cancelEnd: Cancel | undefined;
  /** The event that stands for the batch that it has yet to get. */
  signal?: ListingEvent | undefined;
}

/** The event streams of one socket. */
export class ListingEvents {
  readonly #clock: Clock;
  readonly #signals: RepeatingTask;
  readonly #subscribers = new Set<Subscriber>();
  #past: readonly ListingEvent[] = [];
  #containerCount = 0;
  #nextSignalAtMs = -Infinity;
  #listedAtMs = -Infinity;
  /** The last signal that followed a request for the list, and when that request was. */
  #missed: { readonly event: ListingEvent; readonly listedAtMs: number } | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#signals = new RepeatingTask(clock, () => this.#sendSignals());
  }

  /** Tells the clients of these changes. @param containerCount how many containers the socket has now */
  announce(changes: readonly ContainerChange[], containerCount: number): void {
    const atMs = this.#clock.nowMs();
    const events = changes.flatMap((change) => {
      const container = change.after ?? change.before;
      return container === null
        ? []
        : actionsOf(change).map((action) => ({ container, action, atMs }));
    });
    if (events.length === 0) return;
    this.#containerCount = containerCount;
    this.#past = [...this.#past, ...events].slice(-MAX_PAST_EVENTS);
    const signals = events.filter(isSignal);
    if (signals[0] !== undefined) {
      this.#missed = { event: signals[0], listedAtMs: this.#listedAtMs };
    }
    for (const subscriber of this.#subscribers) {
      if (subscriber.listsAgain) subscriber.signal ??= signals.find(subscriber.wants);
      else this.#send(subscriber, events.filter(subscriber.wants));
    }
    if (!this.#subscribers.values().some(({ signal }) => signal !== undefined)) return;
    const waitMs = this.#nextSignalAtMs - this.#clock.monotonicMs();
    if (waitMs > 0) this.#signals.later(waitMs);
    else void this.#signals.want();
  }

  /** A client has fetched the list. Traefik subscribes only after its inspections, and would miss what changes until then. */
  noteList(): void {
    this.#listedAtMs = this.#clock.monotonicMs();
  }

  /** Opens a stream of JSON lines; null: there are too many. */
  subscribe(subscription: Subscription): ReadableStream<Bytes> | null {
    if (this.#subscribers.size >= MAX_STREAMS) return null;
    const { untilMs } = subscription;
    let subscriber: Subscriber;
    return new ReadableStream<Bytes>({
      start: (controller) => {
        const cancelEnd = untilMs === undefined
          ? undefined
          : this.#clock.schedule(Math.max(0, untilMs - this.#clock.nowMs()), () =>
            this.#end(subscriber));
        this.#subscribers.add(subscriber = { ...subscription, controller, cancelEnd });
        this.#send(subscriber, this.#backlogOf(subscription).filter(subscription.wants));
      },
      cancel: () => this.#forget(subscriber),
    }, { highWaterMark: MAX_UNREAD_BYTES, size: ({ length }) => length });
  }

  /** Ends all streams. */
  close(): void {
    this.#signals.close();
    for (const subscriber of this.#subscribers) this.#end(subscriber);
  }

  #backlogOf({ listsAgain, sinceMs, untilMs }: Subscription): readonly ListingEvent[] {
    if (listsAgain) {
      const missed = this.#missed;
      return missed && this.#clock.monotonicMs() - missed.listedAtMs < CATCH_UP_MS
        ? [missed.event]
        : [];
    }
    if (sinceMs === undefined && untilMs === undefined) return [];
    return this.#past.filter(({ atMs }) => atMs >= (sinceMs ?? 0) && atMs <= (untilMs ?? Infinity));
  }

  #sendSignals(): void {
    const { least, perContainer, most } = SIGNAL_GAP_MS;
    const gapMs = Math.min(least + perContainer * this.#containerCount, most);
    this.#nextSignalAtMs = this.#clock.monotonicMs() + gapMs;
    for (const subscriber of this.#subscribers) {
      if (subscriber.signal !== undefined) this.#send(subscriber, [subscriber.signal]);
      subscriber.signal = undefined;
    }
  }

  #send(subscriber: Subscriber, events: readonly ListingEvent[]): void {
    if (events.length === 0) return;
    if ((subscriber.controller.desiredSize ?? 0) <= 0) return this.#end(subscriber);
    subscriber.controller.enqueue(encodeUtf8(events.map(formatEvent).join("")));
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

/** Whether the event makes Traefik read the containers again. */
function isSignal({ action }: ListingEvent): boolean {
  return action === "start" || action === "die" || action.startsWith("health_status");
}

/** Unlike Docker's events, these have no labels: people paste events into bug reports. */
function formatEvent(
  { container: { id, metadata: { name, image } }, action, atMs }: ListingEvent,
): string {
  const event = {
    status: action,
    id,
    from: image,
    Type: "container",
    Action: action,
    Actor: { ID: id, Attributes: { image, name } },
    scope: "local",
    time: Math.floor(atMs / 1000),
    timeNano: Math.floor(atMs) * 1e6,
  };
  return `${JSON.stringify(event)}\n`;
}
