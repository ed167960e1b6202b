import { type Context as HonoContext, Hono } from "hono";
import { type LogFields, type Logger, type RefusalLog, shortageOf } from "../../base/mod.ts";
import {
  ApiProblem,
  isPortError,
  type PortError,
  type ProblemCode,
  problemResponse,
  PROBLEMS,
} from "./problem.ts";
import { RequestPlaces } from "./request_places.ts";
import type { Route, RouteFacts, RouteInput } from "./route.ts";

/** Options of both apps. */
export interface AppOptions {
  /** Gets a line for each write, each denial and each defect. */
  readonly logger: Logger;
  /** Gets the denials and the refused requests of strangers instead, so that they cannot flood the log. */
  readonly denials?: RefusalLog;
  /** Version of this agent, for the OpenAPI document. */
  readonly agentVersion: string;
  /** The answer of `GET /metrics`; by default it is empty. */
  readonly metrics?: (() => Promise<string>) | undefined;
  /** Maximum number of requests that one caller has at work, by default 256. Four times as many may wait; further ones get 429. */
  readonly maxInFlight?: number;
}

/** Counters of an app since its start. */
export interface AppCounters {
  /** Requests that are at work or wait, without open streams and leases. */
  readonly inFlight: number;
  /** Requests that were answered 429 because there were too many. */
  readonly busy: number;
  /** Requests that were answered 401 or 403. */
  readonly denied: number;
  /** Requests that met a defect of the agent. */
  readonly failed: number;
}

/** The differences between the two apps. */
export interface AppSpec<Context> {
  readonly routes: readonly Route<Context>[];
  /** Refusal of a request that does not depend on its path; null when it is accepted. */
  screen(request: Request): PortError | null;
  /** Checks whether the caller may call the route. @throws {PortError} when not */
  admit(route: Route<Context>, context: Context, request: Request): void | Promise<void>;
  /** The caller, for log lines. */
  callerOf(context: Context): { readonly principal: string; readonly peer: string };
  /** Answers requests for paths without a route. */
  otherwise(request: Request, context: Context): Promise<Response>;
}

const DEFAULT_MAX_IN_FLIGHT = 256;
const MAX_LOGGED_TARGET = 64;

/** The Hono app of a {@linkcode AppSpec}, with its limit, log lines and counters. */
export class RouteApp<Context extends object> {
  readonly #spec: AppSpec<Context>;
  readonly #options: AppOptions;
  readonly #places: RequestPlaces;
  /** The places of the routes that never wait behind others, and their paths. */
  readonly #prompt: { readonly places: RequestPlaces; readonly paths: ReadonlySet<string> };
  readonly #hono: Hono<{ Bindings: { context: Context } }>;
  #denied = 0;
  #failed = 0;

  constructor(spec: AppSpec<Context>, options: AppOptions) {
    this.#spec = spec;
    this.#options = options;
    const { maxInFlight = DEFAULT_MAX_IN_FLIGHT } = options;
    this.#places = new RequestPlaces(maxInFlight);
    this.#prompt = {
      places: new RequestPlaces(maxInFlight),
      paths: new Set(spec.routes.filter(({ isPrompt }) => isPrompt).map(({ path }) => path)),
    };
    this.#hono = this.#assemble();
  }

  /** Current values. */
  get counters(): AppCounters {
    return {
      inFlight: this.#places.count + this.#prompt.places.count,
      busy: this.#places.refused + this.#prompt.places.refused,
      denied: this.#denied,
      failed: this.#failed,
    };
  }

  /** Answers a request; never rejects. */
  async fetch(request: Request, context: Context): Promise<Response> {
    const refusal = this.#spec.screen(request);
    if (refusal !== null) {
      const { method, url } = request;
      const route = `${method} ${new URL(url).pathname.slice(0, MAX_LOGGED_TARGET)}`;
      this.#logDenial({ ...this.#spec.callerOf(context), route, reason: refusal.message });
      return problemResponse(refusal);
    }
    const places = this.#prompt.paths.has(pathOf(request)) ? this.#prompt.places : this.#places;
    const { principal } = this.#spec.callerOf(context);
    const turn = places.enter(principal);
    if (turn === false) return busy();
    try {
      if (turn !== true) {
        await turn;
        // Its client has given up, and may have sent it again.
        if (request.signal.aborted) return busy();
      }
      return await this.#hono.fetch(request, { context });
    } finally {
      places.leave(principal);
    }
  }

  #assemble(): Hono<{ Bindings: { context: Context } }> {
    const hono = new Hono<{ Bindings: { context: Context } }>();
    const byPath = Map.groupBy(this.#spec.routes, (route) => route.path);
    for (const [path, routes] of byPath) {
      const pattern = path.replace(/\{(\w+)\}/, ":$1");
      const [, parameter] = /\{(\w+)\}/.exec(path) ?? [];
      for (const route of routes) {
        hono.on(route.method, pattern, (c) =>
          this.#serve(route, {
            context: c.env.context,
            request: c.req.raw,
            url: new URL(c.req.url),
            param: parameter === undefined ? "" : c.req.param(parameter) ?? "",
          }));
      }
      hono.all(pattern, (c) => otherMethod(c.req.raw, path, routes));
    }
    hono.notFound(async (c: HonoContext<{ Bindings: { context: Context } }>) => {
      try {
        return await this.#spec.otherwise(c.req.raw, c.env.context);
      } catch (error) {
        return problemResponse(this.#problemOf(error, "A request without a route"));
      }
    });
    return hono;
  }

  async #serve(route: Route<Context>, input: RouteInput<Context>): Promise<Response> {
    try {
      if (input.request.method === "HEAD" && route.streamType !== undefined) {
        throw methodNotAllowed(route.path, [route], "HEAD would open a stream");
      }
      await this.#spec.admit(route, input.context, input.request);
      const response = await route.run(input);
      this.#log(route, input, { status: response.status });
      return response;
    } catch (error) {
      const problem = this.#problemOf(error, operationOf(route));
      this.#log(route, input, { status: PROBLEMS[problem.code].status, code: problem.code });
      return problemResponse(problem);
    }
  }

  #log(
    route: Route<Context>,
    input: RouteInput<Context>,
    answer: { readonly status: number; readonly code?: ProblemCode },
  ): void {
    const fields = {
      ...this.#spec.callerOf(input.context),
      route: operationOf(route),
      target: input.param.slice(0, MAX_LOGGED_TARGET),
      ...answer,
    };
    if (answer.status === 401 || answer.status === 403) {
      this.#logDenial(fields);
    } else if (route.method !== "GET" && route.audit !== "never") {
      // A host asks for as long as it waits, which may be days.
      if (answer.code === "approval-needed") return;
      if (route.access === "anyone" && answer.code !== undefined) return this.#logRefusal(fields);
      this.#options.logger.info("A request for a change was answered", fields);
    }
  }

  #logDenial(fields: LogFields): void {
    this.#denied++;
    this.#logRefusal(fields);
  }

  #logRefusal(fields: LogFields): void {
    const { denials, logger } = this.#options;
    if (denials === undefined) logger.warn("A request was refused", fields);
    else denials.note("A request was refused", fields);
  }

  #problemOf(error: unknown, operation: string): PortError {
    if (isPortError(error)) return error;
    const shortage = shortageOf(error);
    if (shortage !== null) return new ApiProblem("host-exhausted", shortage);
    this.#failed++;
    this.#options.logger.error("A request failed with an internal error", {
      operation,
      error: error instanceof Error ? error.stack ?? error.message : String(error),
    });
    return new ApiProblem(
      "internal",
      `${operation} failed with an internal error. ` +
        "Check whether the change was applied. See the agent's log for details",
    );
  }
}

function busy(): Response {
  const detail = "This caller has too many requests in flight. Try again in a second";
  return problemResponse(new ApiProblem("busy", detail));
}

/** The path of a request, without the cost of a `URL`. */
function pathOf({ url }: Request): string {
  return /^[^/]*\/\/[^/]*([^?]*)/.exec(url)?.[1] ?? "";
}

function operationOf(route: RouteFacts): string {
  return `${route.method} ${route.path}`;
}

/** Answers OPTIONS, and refuses methods that no route of this path has. */
function otherMethod(request: Request, path: string, routes: readonly RouteFacts[]): Response {
  if (request.method === "OPTIONS") {
    return new Response(null, { status: 204, headers: { allow: allowedOf(routes) } });
  }
  return problemResponse(methodNotAllowed(path, routes, "No other methods are supported"));
}

function methodNotAllowed(
  path: string,
  routes: readonly RouteFacts[],
  why: string,
): ApiProblem {
  const allow = allowedOf(routes);
  return new ApiProblem("method-not-allowed", `${path} accepts ${allow}. ${why}`, {
    headers: { allow },
  });
}

function allowedOf(routes: readonly RouteFacts[]): string {
  const methods: string[] = routes.map(({ method }) => method);
  if (routes.some(({ method, streamType }) => method === "GET" && streamType === undefined)) {
    methods.push("HEAD");
  }
  return [...methods, "OPTIONS"].join(", ");
}
