/**
 * The HTTP API: two Hono apps with the same kind of route table. A route is data: method, path, schemas,
 * access rule and handler. Validation, the OpenAPI 3.1 document at `/openapi.json` and the checks in the
 * tests all use this description.
 *
 * - {@linkcode loadClusterApp} makes the app that managers serve on the control port. It needs a
 *   {@linkcode Control}. The caller's identity comes from the connection, and is passed in beside the request.
 * - {@linkcode createHostApp} makes the app that every host serves on its unix socket, to its own root. It
 *   needs a {@linkcode HostControl}, which also forwards requests to the leader that the host does not answer
 *   itself.
 *
 * Every refusal is an RFC 9457 problem document with a {@linkcode ProblemCode}. A port refuses by throwing any
 * `Error` that has such a `code` (see {@linkcode PortError}). Every other error is a defect: the answer is 500,
 * and only the log has the error's text.
 *
 * Secrets of networks are in no answer except a backup, where they are sealed. The same holds for secrets of
 * tokens, except that the answer to the creation of a token has its secret.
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
 * The command line imports only types from here, because the schemas take time to load.
 *
 * ```ts
 * import { type Control, loadClusterApp } from "./mod.ts";
 * import type { Logger, Principal } from "../base/mod.ts";
 *
 * async function serve(control: Control, logger: Logger, principal: Principal): Promise<Response> {
 *   const app = await loadClusterApp(control, { logger, agentVersion: "0.1.0" });
 *   const request = new Request("https://manager/v1/networks", {
 *     method: "POST",
 *     headers: { "content-type": "application/json", "idempotency-key": "shop-1" },
 *     body: JSON.stringify({ name: "shop" }),
 *   });
 *   return app.fetch(request, { principal, address: "192.0.2.7:50000" });
 * }
 * ```
 *
 * @module
 */
export type { ClusterApp, Peer } from "./cluster_app.ts";
export { createHostApp, type HostApp } from "./host_app.ts";
export { loadClusterApp } from "./load_cluster_app.ts";
export type * from "./authority_types.ts";
export { createLockedApp, type LockedControl } from "./locked_app.ts";
export type * from "./control.ts";
export type { ApiCode, PortError, ProblemCode, ProblemDocument } from "./problem.ts";
export type { AppCounters, AppOptions } from "./route_app.ts";
export type * from "./event_types.ts";
export type * from "./operator_types.ts";
export type * from "./types.ts";
export type * from "./host_types.ts";
