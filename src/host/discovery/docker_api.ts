/** The read-only subset of the Docker Engine API that proxies and monitoring systems use. */
import { type Context, Hono } from "hono";
import { type Clock, quote, walk } from "../../base/mod.ts";
import {
  containerDetails,
  containerSummary,
  dockerIdFrom,
  findContainers,
  networkDetails,
} from "./docker_views.ts";
import type { ListingEvents } from "./events.ts";
import { CONTAINER_FILTERS, EVENT_FILTERS, NETWORK_FILTERS, parseFilters } from "./filters.ts";
import type { Listing } from "./listing.ts";

/** The oldest version that Docker 29's client accepts. These routes are the same in all versions, so any prefix is accepted. */
const API_VERSION = "1.44";
const HEADERS = { "api-version": API_VERSION, "ostype": "linux", "cache-control": "no-store" };
/** Maximum delay that a timer can have. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** What the routes answer from. */
export interface ListingSource {
  readonly clock: Pick<Clock, "nowMs">;
  readonly events: Pick<ListingEvents, "subscribe">;
  /** The listing as it is now. */
  listing(): Listing;
  /** Whether the socket is about to close, so that a client could not inspect what it has listed. */
  isClosing(): boolean;
  /** A client has listed this many containers. */
  onList(count: number): void;
  /** A client has inspected one. */
  onInspect(): void;
}

/** Makes the handler of one socket. */
export function dockerApi(
  source: ListingSource,
): (request: Request) => Promise<Response> | Response {
  const app = new Hono();
  app.use((context, next) =>
    ["GET", "HEAD"].includes(context.req.method)
      ? next()
      : Promise.resolve(refusal(403, "This socket is read-only"))
  );
  const routes = routesOf(source);
  app.route("/", routes).route("/:version{v[0-9]+\\.[0-9]+}", routes);
  app.notFound(() => refusal(404, "This socket serves only a list of containers and its events"));
  app.onError((error) =>
    error instanceof SyntaxError ? refusal(400, error.message) : refusal(500, "Internal error")
  );
  return (request) => app.fetch(request);
}

function routesOf(source: ListingSource): Hono {
  return new Hono()
    .get("/_ping", () => new Response("OK", { headers: HEADERS }))
    .get(
      "/version",
      () => json({ Version: "agent", ApiVersion: API_VERSION, MinAPIVersion: "1.24", Os: "linux" }),
    )
    .get("/info", () => {
      const { network: { name }, containers: { length } } = source.listing();
      const counts = { Containers: length, ContainersRunning: length };
      return json({
        Name: name,
        OSType: "linux",
        ...counts,
        Swarm: { LocalNodeState: "inactive" },
      });
    })
    .get("/containers/json", (context) => listContainers(source, context))
    .get(
      "/containers/:reference/json",
      ({ req }) => inspectContainer(source, req.param("reference")),
    )
    .get("/events", (context) => streamEvents(source, context))
    .get("/networks", ({ req }) => {
      const matches = parseFilters(req.query("filters"), NETWORK_FILTERS);
      return json([source.listing().network].filter(matches).map(networkDetails));
    })
    .get("/networks/:reference", ({ req }) => {
      const [{ network }, reference] = [source.listing(), req.param("reference")];
      return network.name === reference || dockerIdFrom(network.id).startsWith(reference)
        ? json(networkDetails(network))
        : refusal(404, `network ${reference} not found`);
    });
}

function listContainers(source: ListingSource, { req }: Context): Response {
  if (source.isClosing()) return restarting();
  const [listing, matches] = [
    source.listing(),
    parseFilters(req.query("filters"), CONTAINER_FILTERS),
  ];
  const limit = Number(req.query("limit"));
  const found = walk(listing.containers).filter((container) => matches({ listing, container }))
    .sort((one, other) => other.metadata.createdAtMs - one.metadata.createdAtMs)
    .slice(0, limit > 0 ? limit : undefined);
  source.onList(found.length);
  return json(found.map((container) => containerSummary(listing, container)));
}

function inspectContainer(source: ListingSource, reference: string): Response {
  source.onInspect();
  const listing = source.listing();
  const [container, ...others] = findContainers(listing, reference);
  // Docker's clients recognize these words.
  if (container === undefined) return refusal(404, `No such container: ${reference}`);
  if (others.length === 0) return json(containerDetails(listing, container));
  return refusal(409, `${quote(reference)} matches ${others.length + 1} containers. Use an ID`);
}

/** No past events are kept, so `since` has no effect. */
function streamEvents(source: ListingSource, { req }: Context): Response {
  if (source.isClosing()) return restarting();
  const headers = { ...HEADERS, "content-type": "application/json" };
  const wants = parseFilters(req.query("filters"), EVENT_FILTERS);
  const until = req.query("until") || undefined;
  if (until !== undefined && !/^\d+(\.\d+)?$/.test(until)) {
    throw new SyntaxError("The parameter until must be a Unix timestamp");
  }
  // Nothing would ever read or cancel the stream.
  if (req.raw.method === "HEAD") return new Response(null, { headers });
  const forMs = Math.max(0, 1000 * Number(until ?? Infinity) - source.clock.nowMs());
  const stream = source.events.subscribe(wants, forMs > MAX_TIMER_MS ? undefined : forMs);
  return stream === null
    ? refusal(429, "This socket has too many event streams")
    : new Response(stream, { headers });
}

function restarting(): Response {
  return refusal(503, "The agent is stopping. Try again");
}

function refusal(status: number, message: string): Response {
  return json({ message }, status);
}

function json(body: unknown, status: number = 200): Response {
  return Response.json(body, { status, headers: HEADERS });
}
