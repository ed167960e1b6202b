import { Backoff, type Id, isNamedAddress } from "../../../base/mod.ts";
import { Deadline } from "../deadline.ts";
import { type FoundAddress, searchAddresses, type SearchPorts } from "./address_search.ts";
import { closedError, TlsDialError } from "./dial_error.ts";
import type { DialerOptions, DialRequest, DialRoute } from "./dial_types.ts";

/** Maximum time for one search. It leaves a request of 4 s the time to tell what each address did. */
const SEARCH_MS = 3_500;
/** The same on a slow link. The time doubles while the manager accepts the connection and answers too late. */
const LONGEST_SEARCH_MS = 14_000;
/** Minimum time between the beginnings of two searches for one manager, while the first is under way. */
const OVERLAP_MS = 500;
/** Maximum number of managers whose address is remembered. */
const MAX_PLACES = 32;

type LocatorOptions = SearchPorts & Pick<DialerOptions, "routeOf" | "memory" | "slackMs">;
type Target = Pick<DialRequest, "address" | "route" | "signal" | "timeoutMs">;

/** What is known of the whereabouts of one manager. */
interface Place {
  /** The IP address and port at which it has last answered. */
  address: string | null;
  /** Whether the next dial searches first: one there has failed, or a different manager has answered. */
  isDoubted: boolean;
  readonly searchTimes: Backoff;
  /** The connections of searches that were accepted, and have had no answer yet. */
  readonly accepted: Set<object>;
  search: { readonly beganMs: number; readonly found: Promise<string> } | null;
}

/** Remembers at which of its addresses each manager answers, and searches again when it no longer does. */
export class Locator {
  readonly #ports: LocatorOptions;
  readonly #places = new Map<string, Place>();
  #closing = new AbortController();

  constructor(ports: LocatorOptions) {
    this.#ports = ports;
  }

  /** The IP address at which the manager of this address has last answered; null if there was no search for it. */
  lastAddress(address: string): string | null {
    const route = this.#routeOf({ address });
    return route === null ? null : this.#places.get(keyOf(route))?.address ?? null;
  }

  /**
   * Calls `dial` with the IP address at which the request's manager answers.
   *
   * @throws {TlsDialError} when it answers at none; otherwise what `dial` throws
   */
  async dial<Request extends Target, Answer extends { readonly peer: { readonly id: Id } }>(
    request: Request,
    dial: (request: Request) => Promise<Answer>,
  ): Promise<Answer> {
    const route = this.#routeOf(request);
    if (route === null) return await dial(request);
    const place = this.#placeOf(route);
    const { signal } = this.#closing;
    const address = (place.isDoubted ? null : place.address) ??
      await this.#awaitSearch(request, route, place);
    try {
      const answer = await dial({ ...request, address });
      if (route.id !== null && answer.peer.id !== route.id) place.isDoubted = true;
      return answer;
    } catch (error) {
      if (!(error instanceof TlsDialError) || signal.aborted) throw error;
      // A manager that restarts is back at this address, and must not wait for a search that tries dead ones.
      const isQuick = error.code === "connection-refused" ||
        (error.code === "closed" && !request.signal?.aborted);
      if (isQuick) this.#search(route, place).catch(() => {});
      else place.isDoubted = true;
      throw error;
    }
  }

  /** A search that neither uses nor changes what is remembered. */
  searchOnce(route: DialRoute, timeoutMs: number): Promise<FoundAddress> {
    return searchAddresses(route, this.#ports, { timeoutMs, signal: this.#closing.signal });
  }

  /** Ends all searches. The next dials search again: this host may be on a different network now. */
  closeAll(): void {
    this.#closing.abort();
    this.#closing = new AbortController();
    for (const place of this.#places.values()) {
      Object.assign(place, { isDoubted: true, search: null });
    }
  }

  #routeOf({ address, route }: Target): DialRoute | null {
    const known = route === undefined ? this.#ports.routeOf?.(address) : route;
    return known ?? (isNamedAddress(address) ? { id: null, addresses: [address] } : null);
  }

  #awaitSearch(request: Target, route: DialRoute, place: Place): Promise<string> {
    const { address, signal, timeoutMs = Infinity } = request;
    const deadline = new Deadline({
      clock: this.#ports.clock,
      address,
      timeoutMs: Math.min(timeoutMs, 2 * this.#searchMs(place)),
      // The search goes on, and the next request may find its result.
      stage: () =>
        place.accepted.size > 0 || place.searchTimes.ms > SEARCH_MS ? "handshake" : "connecting",
      ...(signal && { signal }),
    });
    return new Promise<string>((resolve, reject) => {
      deadline.onEnd(reject);
      this.#search(route, place).then(resolve, reject);
    }).finally(() => deadline.cancel());
  }

  #searchMs({ searchTimes }: Place): number {
    return Math.max(searchTimes.ms, SEARCH_MS + (this.#ports.slackMs?.() ?? 0));
  }

  #placeOf(route: DialRoute): Place {
    const key = keyOf(route);
    const place = this.#places.get(key) ??
      {
        address: null,
        isDoubted: false,
        searchTimes: new Backoff({ firstMs: SEARCH_MS, longestMs: LONGEST_SEARCH_MS }),
        accepted: new Set<object>(),
        search: null,
      };
    this.#places.delete(key);
    this.#places.set(key, place);
    const [oldest = key] = this.#places.keys();
    if (this.#places.size > MAX_PLACES) this.#places.delete(oldest);
    return place;
  }

  #search(route: DialRoute, place: Place): Promise<string> {
    const { clock, memory } = this.#ports;
    const beganMs = clock.monotonicMs();
    if (place.search !== null && beganMs - place.search.beganMs < OVERLAP_MS) {
      return place.search.found;
    }
    // The last address stays a candidate: a name server may be what has failed.
    const last = place.address ?? memory?.recall(keyOf(route)) ?? [];
    const { signal } = this.#closing;
    const sight: SearchPorts["sight"] = (address, ended, onConnected) =>
      this.#ports.sight(address, ended, () => {
        place.accepted.add(onConnected);
        onConnected();
      }).finally(() => place.accepted.delete(onConnected));
    const found: Promise<string> = searchAddresses(
      { ...route, addresses: route.addresses.concat(last) },
      { ...this.#ports, sight },
      { timeoutMs: this.#searchMs(place), signal },
    ).then(({ address, isCertain }) => {
      Object.assign(place, { address, isDoubted: !isCertain });
      if (clock.monotonicMs() - beganMs < SEARCH_MS / 2) place.searchTimes.reset();
      if (isCertain && !route.addresses.includes(address)) memory?.keep(keyOf(route), address);
      return address;
    }, (error: unknown) => {
      if (error instanceof TlsDialError && error.isLate) place.searchTimes.next();
      else place.searchTimes.reset();
      throw error;
    }).finally(() => {
      if (place.search?.found === found) place.search = null;
      if (signal.aborted) throw closedError(route.addresses[0] ?? "");
    });
    place.search = { beganMs, found };
    return found;
  }
}

function keyOf({ id, addresses }: DialRoute): string {
  return id ?? addresses.join();
}
