/** The read-only subset of the Docker Engine API that proxies and monitoring systems use. */
import { type Context, Hono } from "hono";
import { type Clock, quote } from "../../../base/mod.ts";
import { type ContainerIndex, dockerIdFrom } from "../containers/container_index.ts";
import type { ShownContainer } from "../containers/states.ts";
import { containerDetails, containerSummary, networkDetails } from "./docker_views.ts";
import type { ListingEvents } from "./events.ts";
import {
  CONTAINER_FILTERS,
  decodeFilters,
  EVENT_FILTERS,
  hasImage,
  NETWORK_FILTERS,
  parseFilters,
} from "./filters.ts";

/** The oldest version that Docker 29's client accepts. These routes are the same in all versions, so any prefix is accepted. */
const API_VERSION = "1.44";
const HEADERS = { "api-version": API_VERSION, "ostype": "linux", "cache-control": "no-store" };
/** Maximum delay that a timer can have. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** What the routes answer from. */
export interface ListingSource {
  readonly clock: Pick<Clock, "nowMs">;
  readonly events: Pick<ListingEvents, "subscribe">;
  /** The name of the socket's directory. */
  readonly name: string;
  readonly containers: Omit<ContainerIndex, "update">;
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
      const all = source.containers.all();
      const count = (wanted: ShownContainer["status"]): number =>
        all.filter(({ status }) => status === wanted).length;
      return json({
        Name: source.name,
        OSType: "linux",
        Containers: all.length,
        ContainersRunning: count("running"),
        ContainersPaused: count("paused"),
        ContainersStopped: count("exited") + count("created"),
        Swarm: { LocalNodeState: "inactive" },
      });
    })
    .get("/containers/json", (context) => listContainers(source, context))
    .get(
      "/containers/:reference/json",
      ({ req }) => inspectContainer(source, req.param("reference")),
    )
    .get("/images/:reference{.+}/json", ({ req }) => inspectImage(source, req.param("reference")))
    .get("/events", (context) => streamEvents(source, context))
    .get("/networks", ({ req }) => {
      const matches = parseFilters(req.query("filters"), NETWORK_FILTERS);
      return json(source.containers.networks.filter(matches).map((one) => networkDetails(one, [])));
    })
    .get("/networks/:reference", ({ req }) => inspectNetwork(source, req.param("reference")));
}

/** As in Docker, a filter for a status other than `running` also finds the containers that are not in the default list. */
function listContainers(
  { containers: networks, isClosing, onList }: ListingSource,
  { req }: Context,
): Response {
  if (isClosing()) return restarting();
  const matches = parseFilters(req.query("filters"), CONTAINER_FILTERS);
  const hasStatus = decodeFilters(req.query("filters")).status !== undefined;
  const isAll = !["", "0", "no", "false", "none"].includes(
    req.query("all")?.trim().toLowerCase() ?? "",
  );
  const limit = Number(req.query("limit"));
  const found = networks.all()
    .filter(({ visibility, status }) =>
      isAll || visibility === "default" || (hasStatus && status !== "running")
    )
    .filter((container) => matches({ networks, container }))
    .sort((one, other) => other.metadata.createdAtMs - one.metadata.createdAtMs)
    .slice(0, limit > 0 ? limit : undefined);
  onList(found.length);
  return json(found.map((container) => containerSummary(networks, container)));
}

function inspectContainer({ containers, onInspect }: ListingSource, reference: string): Response {
  onInspect();
  const [container, ...others] = containers.find(reference);
  // Docker's clients recognize these words.
  if (container === undefined) return refusal(404, `No such container: ${reference}`);
  if (others.length === 0) return json(containerDetails(containers, container));
  return refusal(409, `${quote(reference)} matches ${others.length + 1} containers. Use an ID`);
}

/** Client libraries look an image up to show its name. */
function inspectImage({ containers }: ListingSource, reference: string): Response {
  const { image, details } = containers.all().find((one) => hasImage(one, reference))?.metadata ??
    {};
  if (image === undefined) return refusal(404, `No such image: ${reference}`);
  const tag = /:[^/]*$/.test(image) ? image : `${image}:latest`;
  return json({ Id: details?.imageId ?? "", RepoTags: image.includes("sha256:") ? [] : [tag] });
}

function inspectNetwork({ containers }: ListingSource, reference: string): Response {
  const network = containers.networks.find(({ name }) => name === reference) ??
    containers.networks.find(({ id }) => dockerIdFrom(id).startsWith(reference));
  if (network === undefined) return refusal(404, `network ${reference} not found`);
  return json(
    networkDetails(network, containers.all().filter(({ visibility }) => visibility === "default")),
  );
}

function streamEvents(source: ListingSource, { req }: Context): Response {
  if (source.isClosing()) return restarting();
  const headers = { ...HEADERS, "content-type": "application/json" };
  const wants = parseFilters(req.query("filters"), EVENT_FILTERS);
  const [sinceMs, untilMs] = ["since", "until"].map((name) => parseTime(name, req.query(name)));
  // Nothing would ever read or cancel the stream.
  if (req.raw.method === "HEAD") return new Response(null, { headers });
  const stream = source.events.subscribe({
    wants,
    listsAgain: req.header("user-agent")?.startsWith("Traefik") === true,
    sinceMs,
    untilMs: untilMs !== undefined && untilMs - source.clock.nowMs() <= MAX_TIMER_MS
      ? untilMs
      : undefined,
  });
  return stream === null
    ? refusal(429, "This socket has too many event streams")
    : new Response(stream, { headers });
}

/** @throws {SyntaxError} with a message for the client */
function parseTime(parameter: string, text: string = ""): number | undefined {
  if (text === "") return undefined;
  if (/^\d+(\.\d+)?$/.test(text)) return 1000 * Number(text);
  throw new SyntaxError(`The parameter ${parameter} must be a Unix timestamp`);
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
