/**
 * The HTTP framework that the managers' API and the host's socket share. A route is data: a method, a path, schemas, an
 * access rule and a handler. Validation, the OpenAPI 3.1 document at `/openapi.json` and the tests all derive from it.
 * Start with `route.ts`.
 *
 * Every error response is an RFC 9457 problem document with a {@linkcode ProblemCode}. Code behind a route rejects a
 * request by throwing any `Error` with such a `code` (see {@linkcode PortError}). Any other error is a bug: the
 * response is 500, and only the log gets the error's text.
 *
 * Custom headers:
 * - `Agent-Leader`, in a 421 response, is the leader's address.
 * - `Agent-Request: <id>;from=<ms>` is sent by a node that forwards a request without an `Idempotency-Key`, so that it
 *   can retry if the response is lost. The node generates the ID, and `from` is the latest cluster time that it knows.
 * - `Agent-Incarnation: <generation>.<id>` says which life of the cluster the calling node belongs to; each recovery or
 *   restore starts a new one. A manager that leads an earlier one responds with 503.
 * - `Agent-User` is the login name of the person acting as root on the calling host. Only events use it.
 * - `Agent-Boot` is the calling machine's boot ID. A clone of the node's machine gets 409.
 *
 * ```ts
 * import { ApiProblem, problemResponse } from "./mod.ts";
 *
 * problemResponse(new ApiProblem("not-found", "There is no network shop")).status; // 404
 * ```
 *
 * @module
 */
export {
  ACCESS,
  assertNoOperator,
  assertOwn,
  callerOf,
  denialOf,
  hasAccess,
  refusalOfPage,
  type RouteScope,
} from "./access.ts";
export type { Described } from "./document.ts";
export { documentRoute, jsonSchemaOf } from "./document_route.ts";
export { isMarked, parseRequestMark } from "./idempotency.ts";
export {
  bodyLimitBytesAt,
  checkBody,
  isBounded,
  MAX_BODY_BYTES,
  MAX_RULES_BODY_BYTES,
  readBody,
  readJson,
} from "./input.ts";
export { metricsRoute } from "./metrics_route.ts";
export {
  ApiProblem,
  isPortError,
  problemOfRejection,
  problemResponse,
  PROBLEMS,
} from "./problem.ts";
export type { ProblemDocument } from "./problem_schema.ts";
export { type Answer, type Call, defineRoute, type Route, type RouteSpec } from "./route.ts";
export { type AppCounters, type AppOptions, RouteApp } from "./route_app.ts";
export type { ApiCode, PortError, ProblemCode } from "./problem.ts";
