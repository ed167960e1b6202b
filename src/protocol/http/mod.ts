/**
 * The frame of the HTTP API, for the app of managers and that of a host's socket. A route is data: method, path, schemas,
 * access rule and handler. Validation, the OpenAPI 3.1 document at `/openapi.json` and the checks in the tests all use
 * this description.
 *
 * Every refusal is an RFC 9457 problem document with a {@linkcode ProblemCode}. A port refuses by throwing any
 * `Error` that has such a `code` (see {@linkcode PortError}). Every other error is a defect: the answer is 500,
 * and only the log has the error's text.
 *
 * Headers of our own:
 * - `Agent-Leader` in a 421 is the leader's address.
 * - `Agent-Request: <id>;from=<ms>` comes from a node that forwards a request without an `Idempotency-Key`. The
 *   node drew the id, and `from` is the state time that it knows. With it, the node may retry when an answer is lost.
 * - `Agent-Incarnation: <generation>.<id>` is the calling node's incarnation of the cluster. A manager that leads an
 *   earlier one answers 503.
 * - `Agent-User` is the login name of the person who is root on the calling host. Only events use it.
 * - `Agent-Boot` is the boot id of the calling machine. A copy of the node's machine gets 409.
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
