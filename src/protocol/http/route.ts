import * as z from "zod";
import type { AccessRule, RouteScope } from "./access.ts";
import { formatEtag, parseIfMatch } from "./conditional.ts";
import { parseRequestMark, type RequestMark } from "./idempotency.ts";
import { checkBody, checkQuery, MAX_BODY_BYTES, readJson } from "./input.ts";
import { jsonResponse } from "./json_response.ts";
import type { ProblemCode } from "./problem.ts";

/** Methods of the routes; HEAD and OPTIONS work for all of them. */
export type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";

/** A request that has passed all checks that need no state. */
export interface Call<Context, Body, Query> {
  readonly context: Context;
  /** The only parameter of the path; empty when it has none. */
  readonly param: string;
  readonly body: Body;
  readonly query: Query;
  readonly request: Request;
  readonly mark: RequestMark;
  /** The revision that `If-Match` demands. */
  readonly ifRevision: number | null;
}

/** The answer of a handler. Its body follows the schema of the reply. */
export interface Answer<Reply> {
  readonly body: Reply;
  /** The object's revision, sent as `ETag`. */
  readonly revision?: number;
  /** Path of the new object. */
  readonly location?: string;
}

/** Description of a route, without its handler. All of it is in the OpenAPI document. */
export interface RouteFacts {
  readonly method: Method;
  /** `/v1/networks/{network}`: at most one parameter. */
  readonly path: string;
  readonly operationId: string;
  readonly summary: string;
  readonly access: AccessRule | "local-root";
  /** Every route of the control port has a scope. A host's own routes have none, because operators cannot call them. */
  readonly scope?: RouteScope;
  /** Whether `dryRun=true` turns the write into a read, which a viewer may make. */
  readonly hasDryRun?: true;
  readonly status: 200 | 201 | 204;
  /** Whether the route uses `If-Match`. Any other write refuses that header. */
  readonly conditional?: "if-match";
  /** Its answer has an `ETag`, although it is no object with an id and a revision. */
  readonly isTagged?: true;
  /**
   * How a retry of a write is recognized: by the id of the request, or with `by-content` by its content
   * alone.
   */
  readonly repeats?: "by-content";
  /** Whether requests are logged with their caller; by default all except `GET`. */
  readonly audit?: "never";
  /** Its requests have places of their own, so they never wait behind those of other routes. Its path has no parameter. */
  readonly isPrompt?: true;
  /** Media type of an answer that is a stream, or is not JSON. Such a route refuses HEAD. */
  readonly streamType?: string;
  readonly bodyLimitBytes?: number;
  /** Problems of this route, in addition to those of every route. */
  readonly problems: readonly ProblemCode[];
}

/** A route's description with its types. */
export interface RouteSpec<Context, Body, Query, Reply> extends RouteFacts {
  readonly body: z.ZodType<Body>;
  readonly query: z.ZodType<Query>;
  readonly reply: z.ZodType<Reply>;
  handle(
    call: Call<Context, Body, Query>,
  ): Answer<Reply> | Response | Promise<Answer<Reply> | Response>;
}

/** A route without its type parameters, for the apps, the document and the tests. */
export interface Route<Context> extends RouteFacts {
  readonly body: z.ZodType;
  readonly query: z.ZodType;
  readonly reply: z.ZodType;
  /** Reads, checks, handles and answers. @throws {PortError} */
  run(input: RouteInput<Context>): Promise<Response>;
}

/** A request from the router. */
export interface RouteInput<Context> {
  readonly context: Context;
  readonly request: Request;
  readonly url: URL;
  readonly param: string;
}

/** Makes a route from its description. */
export function defineRoute<Context, Body, Query, Reply>(
  spec: RouteSpec<Context, Body, Query, Reply>,
): Route<Context> {
  return {
    ...spec,
    run: async ({ context, request, url, param }) => {
      const ifRevision = spec.conditional === undefined ? null : parseIfMatch(request.headers);
      const query = checkQuery(spec.query, url.searchParams);
      // A route without a body schema does not read the body.
      const json = spec.body instanceof z.ZodUndefined
        ? null
        : await readJson(request, spec.bodyLimitBytes ?? MAX_BODY_BYTES);
      const body = checkBody(spec.body, json ?? undefined);
      const mark = parseRequestMark(request, url, spec.repeats === "by-content" ? undefined : json);
      const answer = await spec.handle({ context, param, body, query, request, mark, ifRevision });
      return answer instanceof Response ? answer : answerResponse(spec.status, answer);
    },
  };
}

function answerResponse<Reply>(status: number, answer: Answer<Reply>): Response {
  const headers = new Headers({ "cache-control": "no-store" });
  if (answer.revision !== undefined) headers.set("etag", formatEtag(answer.revision));
  if (answer.location !== undefined) headers.set("location", answer.location);
  if (status === 204) return new Response(null, { status, headers });
  headers.set("content-type", "application/json");
  return jsonResponse(answer.body, status, headers);
}
